import { createHmac } from 'node:crypto';

import type { Credentials } from '@daos/s3/testing';

/** The fields of a POST form, signed with version 4. Each of `fields` gets a condition that it is equal. */
export function signedFields({ id, secret }: Credentials, fields: Record<string, string>, conditions: unknown[], expiresMs = 60_000) {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `${date.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const all = { ...fields, 'x-amz-algorithm': 'AWS4-HMAC-SHA256', 'x-amz-credential': `${id}/${scope}`, 'x-amz-date': date };
  const document = {
    expiration: new Date(Date.now() + expiresMs).toISOString(),
    conditions: [...Object.entries(all).map(([name, value]) => ({ [name]: value })), ...conditions],
  };
  const policy = Buffer.from(JSON.stringify(document)).toString('base64');
  const signature = [...scope.split('/'), policy].reduce(
    (key, part) => createHmac('sha256', key).update(part).digest(),
    Buffer.from(`AWS4${secret}`),
  );
  return { ...all, policy, 'x-amz-signature': signature.toString('hex') };
}
