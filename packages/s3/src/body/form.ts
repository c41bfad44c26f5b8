import { Busboy, type BusboyInstance } from '@fastify/busboy';

import type { Fields } from '../access/form_policy.js';
import { S3Error } from '../errors.js';

/** Of the names and values before the file. */
export const FORM_FIELD_BYTES_MAX = 20 * 1024;
const FIELDS_MAX = 100;
/** Of the body apart from the file: fields, the headers of parts, and whatever follows the file. */
const FRAMING_BYTES_MAX = 256 * 1024;

/** A `multipart/form-data` body: fields, and then one part named `file`. As in S3, what follows that is ignored. */
export class Form {
  private readonly values = new Map<string, string>();
  private readonly queue: Buffer[] = [];
  private readonly parser: BusboyInstance;
  private readonly finished: Promise<void>;
  private name: string | undefined;
  private failure: S3Error | undefined;
  private isComplete = false;
  private fieldBytes = 0;
  private framingBytes = 0;

  /** A chunk of `body` is valid until the next one is requested. */
  private constructor(
    contentType: string,
    private readonly body: AsyncIterator<Buffer>,
  ) {
    const limits = { fieldSize: FORM_FIELD_BYTES_MAX + 1 };
    this.parser = new Busboy({ headers: { 'content-type': contentType }, limits, isPartAFile: (name) => name?.toLowerCase() === 'file' });
    this.parser.on('field', (name: string | undefined, value) => this.addField(name?.toLowerCase() ?? '', value));
    this.parser.on('file', (_, stream, name: string | undefined) => {
      stream.on('error', () => this.fail('it ends within its file'));
      if (this.name !== undefined) return void (this.fail('it has more than one file'), stream.resume());
      this.name = name ?? '';
      stream.on('data', (chunk: Buffer) => {
        this.queue.push(chunk);
        this.framingBytes -= chunk.length;
      });
    });
    this.finished = new Promise((resolve) => {
      this.parser.on('finish', resolve).on('error', () => resolve(this.fail('it is cut off or damaged')));
    });
  }

  /** Reads up to the start of the file. Close the result. */
  static async read(contentType: string, body: AsyncIterator<Buffer>): Promise<Form> {
    if (!/^multipart\/form-data\s*;.*\bboundary=/i.test(contentType)) throw malformed('it is not multipart/form-data with a boundary');
    let form: Form | undefined;
    try {
      form = new Form(contentType, body);
      while (form.name === undefined && !form.isComplete) await form.feed();
      if (form.name === undefined) throw new S3Error('InvalidArgument', 'The form has no field named "file".');
      return form;
    } catch (error) {
      await body.return?.();
      throw form ? error : malformed('its boundary is not valid');
    }
  }

  get fields(): Fields {
    return this.values;
  }

  /** Without a directory. */
  get fileName(): string {
    return this.name ?? '';
  }

  /** It ends only after the closing boundary of the form. */
  async *file(): AsyncGenerator<Buffer> {
    for (;;) {
      yield* this.queue.splice(0);
      if (this.isComplete && this.queue.length === 0) return;
      if (!this.isComplete) await this.feed();
    }
  }

  async close(): Promise<void> {
    await this.body.return?.();
  }

  private async feed(): Promise<void> {
    const next = await this.body.next();
    if (next.done) {
      this.parser.end();
      await this.finished;
      this.isComplete = true;
    } else {
      this.framingBytes += next.value.length;
      await new Promise((resolve) => this.parser.write(Buffer.from(next.value), resolve));
      // The parser passes data on through streams.
      await new Promise(setImmediate);
      if (this.framingBytes > FRAMING_BYTES_MAX) this.failure ??= tooLong(`${FRAMING_BYTES_MAX} bytes beside its file`);
    }
    if (this.failure) throw this.failure;
  }

  private addField(name: string, value: string): void {
    if (this.name !== undefined) return;
    if (this.values.has(name)) this.fail(`the field "${name}" occurs twice`);
    this.fieldBytes += Buffer.byteLength(name + value);
    if (this.fieldBytes <= FORM_FIELD_BYTES_MAX && this.values.size < FIELDS_MAX) this.values.set(name, value);
    else this.failure ??= tooLong(`${FIELDS_MAX} fields of ${FORM_FIELD_BYTES_MAX} bytes in all before its file`);
  }

  private fail(reason: string): void {
    this.failure ??= malformed(reason);
  }
}

function malformed(reason: string): S3Error {
  return new S3Error('MalformedPOSTRequest', `The form is not valid: ${reason}.`);
}

function tooLong(limit: string): S3Error {
  return new S3Error('MaxPostPreDataLengthExceededError', `A form can have at most ${limit}.`);
}
