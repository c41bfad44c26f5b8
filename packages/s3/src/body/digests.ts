import { createHash } from 'node:crypto';

import { assert } from '@daos/gurt';

import { createHasher, type Algorithm, type Checksum } from './checksums.js';

export interface Digests {
  /** The MD5, in hexadecimal. */
  readonly etag: string;
  readonly checksum: Checksum | undefined;
}

/** Data on its way to the store, and its digests once it has passed. */
export class DigestedData {
  /** A chunk is valid until the next one is requested. */
  readonly data: AsyncGenerator<Buffer>;
  private result: Digests | undefined;

  /** `verify` runs before `data` ends, so its exception keeps the data from being published. */
  constructor(
    /** Undefined: it is not known in advance. */
    readonly size: number | undefined,
    source: AsyncIterable<Buffer> | Iterable<Buffer>,
    algorithm: Algorithm | undefined,
    verify?: (digests: Digests) => void,
  ) {
    this.data = this.pass(source, algorithm, verify);
  }

  get digests(): Digests {
    assert(this.result, 'digests are read after the data');
    return this.result;
  }

  private async *pass(
    source: AsyncIterable<Buffer> | Iterable<Buffer>,
    algorithm: Algorithm | undefined,
    verify: ((digests: Digests) => void) | undefined,
  ): AsyncGenerator<Buffer> {
    const md5 = createHash('md5');
    const hasher = algorithm && (await createHasher(algorithm));
    for await (const chunk of source) {
      md5.update(chunk);
      hasher?.update(chunk);
      yield chunk;
    }
    this.result = { etag: md5.digest('hex'), checksum: algorithm && hasher && { algorithm, value: hasher.digest().toString('base64') } };
    verify?.(this.result);
  }
}
