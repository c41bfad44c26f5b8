// A POST form is checked against its policy, and from then on handled as the PutObject that it stands for.
import type { IncomingHttpHeaders } from 'node:http';

import { checkFormPolicy, type LengthRange } from '../access/form_policy.js';
import { objectPayload } from '../body/payload.js';
import type { Form } from '../body/form.js';
import { S3Error } from '../errors.js';
import { headerValue, isHeaderName, type Exchange } from '../http/exchange.js';
import { formatQuery, normalizeKey, uriEncode } from '../http/target.js';
import { CONTENT_HEADERS, quoted } from '../object_record.js';
import { checksumHeaders, type BucketCall } from './call.js';
import { descriptionOf, store } from './put_object.js';
import { tagsOfDocument } from './tagging.js';
import { newVersionHeaders } from './versioning.js';

/** `x-amz-` fields that do not mean what the header of that name means. */
const NO_HEADER = /^x-amz-(content-sha256|copy-source.*|decoded-content-length|trailer)$/;

/** For a form whose signature was verified. */
export function adoptForm(exchange: Exchange, form: Form): void {
  const { bucket } = exchange.target;
  const key = form.fields.get('key')?.split('${filename}').join(form.fileName);
  if (!key) throw new S3Error('InvalidArgument', 'The form needs a field "key" before its file.');
  if ((form.fields.get('bucket') ?? bucket) !== bucket) throw new S3Error('AccessDenied', 'The field "bucket" differs from the URL.');
  const range = checkFormPolicy(new Map(form.fields).set('bucket', bucket).set('key', key), Date.now());
  const headers: IncomingHttpHeaders = { 'transfer-encoding': 'chunked' };
  for (const [field, value] of form.fields) {
    const name = field === 'acl' ? 'x-amz-acl' : field;
    if (!name.startsWith('x-amz-') && name !== 'content-md5' && !CONTENT_HEADERS.includes(name)) continue;
    if (!isHeaderName(name) || NO_HEADER.test(name)) throw new S3Error('InvalidArgument', `"${name}" is not a valid field name.`);
    headers[name] = headerValue(name, value);
  }
  const tagging = form.fields.get('tagging');
  if (tagging !== undefined) headers['x-amz-tagging'] = formatQuery(tagsOfDocument(Buffer.from(tagging)));
  // The form's policy is part of its signature, and spells the key as the form does.
  exchange.adopt({ key: normalizeKey(key), headers, fields: form.fields, body: withinRange(form.file(), range) });
}

export async function postObject(call: BucketCall): Promise<void> {
  const { exchange, key } = call;
  const { fields, target } = exchange;
  const { etag, checksum, versionId } = await store(call, await descriptionOf(call), objectPayload(call));
  const [Bucket, ETag] = [target.bucket, quoted(etag)];
  const Location = `${exchange.origin}${target.rawPath.replace(/\/?$/, '/')}${uriEncode(key, true)}`;
  const headers = { etag: ETag, location: Location, ...checksumHeaders(checksum), ...newVersionHeaders(versionId) };
  const redirect = fields.get('success_action_redirect') ?? fields.get('redirect') ?? '';
  const status = fields.get('success_action_status');
  if (/^https?:/i.test(redirect) && URL.canParse(redirect)) {
    const url = new URL(redirect);
    for (const [name, value] of Object.entries({ bucket: Bucket, key, etag: ETag })) url.searchParams.append(name, value);
    exchange.send(303, { ...headers, location: url.href });
  } else if (status === '201') exchange.sendXml('PostResponse', { Location, Bucket, Key: key, ETag }, headers, 201);
  else exchange.send(status === '200' ? 200 : 204, headers);
}

async function* withinRange(file: AsyncIterable<Buffer>, { min, max }: LengthRange): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of file) {
    if ((bytes += chunk.length) > max) throw new S3Error('EntityTooLarge', `The policy of the form allows at most ${max} bytes.`);
    yield chunk;
  }
  if (bytes < min) throw new S3Error('EntityTooSmall', `The policy of the form requires at least ${min} bytes.`);
}
