import { assert } from '@daos/gurt';

import type { Algorithm, Checksum, HashName } from './checksums.js';
import { DigestPool } from './digest_pool.js';

/** For all gateways of the process. */
let pool: DigestPool | undefined;

export interface Digests {
  /** The MD5, in hexadecimal. */
  readonly etag: string;
  readonly checksum: Checksum | undefined;
}

/** What the sender of the data has claimed about it. */
export interface Claims {
  readonly hasSha256: boolean;
  /** Runs before the data ends, so its exception keeps the data from being published. `sha256` is in hexadecimal. */
  verify(digests: Digests, sha256: string | undefined): void;
}

/** The data of a new object. */
export interface Content {
  readonly size: number | undefined;
  readonly data: AsyncIterable<Buffer> | Buffer;
  /** Valid after the data. */
  readonly digests: Digests;
}

/** Data on its way to the store, and its digests once it has passed. */
export class DigestedData {
  /** A chunk is valid until the next one is requested. */
  readonly data: AsyncGenerator<Buffer>;
  private result: Digests | undefined;

  constructor(
    /** Undefined: it is not known in advance. */
    readonly size: number | undefined,
    source: AsyncIterable<Buffer> | Iterable<Buffer>,
    algorithm: Algorithm | undefined,
    claims?: Claims,
  ) {
    this.data = this.pass(source, algorithm, claims);
  }

  get digests(): Digests {
    assert(this.result, 'digests are read after the data');
    return this.result;
  }

  private async *pass(
    source: AsyncIterable<Buffer> | Iterable<Buffer>,
    algorithm: Algorithm | undefined,
    claims: Claims | undefined,
  ): AsyncGenerator<Buffer> {
    const names = [...new Set<HashName>(['MD5', ...(algorithm ? [algorithm] : []), ...(claims?.hasSha256 ? (['SHA256'] as const) : [])])];
    const digester = await (pool ??= new DigestPool()).begin(names, this.size);
    let values: Buffer[];
    try {
      for await (const chunk of source) {
        await digester.update(chunk);
        yield chunk;
      }
    } finally {
      values = await digester.end();
    }
    const textOf = (name: HashName, encoding: BufferEncoding): string => values[names.indexOf(name)]?.toString(encoding) ?? '';
    this.result = { etag: textOf('MD5', 'hex'), checksum: algorithm && { algorithm, value: textOf(algorithm, 'base64') } };
    claims?.verify(this.result, claims.hasSha256 ? textOf('SHA256', 'hex') : undefined);
  }
}
