import type { ArrayObject, Tx } from '@daos/client';
import { DaosError, type ObjectId, type Recx } from '@daos/common';

import type { FakeContainer, FakeData } from './fake_container.js';
import { FakeTx } from './fake_tx.js';

export function refuse(): never {
  throw new DaosError('NOSYS', 'not in the fake container');
}

interface InTx {
  readonly tx?: Tx;
  readonly unlessDestroyed?: boolean;
}

export class FakeArray implements ArrayObject {
  private closed = false;

  constructor(
    private readonly container: FakeContainer,
    readonly oid: ObjectId,
    readonly cellSize: number,
    readonly chunkSize: number,
  ) {}

  async read(range: readonly Recx[] | Recx, into: Uint8Array, options?: InTx): Promise<{ bytesRead: number }> {
    const { idx } = only(range);
    const part = await this.look('arrayRead', options, ({ file }) => Buffer.from(file.subarray(Number(idx), Number(idx) + into.length)));
    into.set(part);
    return { bytesRead: part.length };
  }

  write(range: readonly Recx[] | Recx, bytes: Uint8Array, options?: InTx): Promise<void> {
    const start = Number(only(range).idx);
    return this.change('arrayWrite', options, (data) => {
      if (start + bytes.length > data.file.length) this.resize(data, start + bytes.length);
      data.file.set(bytes, start);
    });
  }

  punch(range: readonly Recx[] | Recx, options?: InTx): Promise<void> {
    const { idx, nr } = only(range);
    return this.change('arrayPunch', options, ({ file }) => file.subarray(Number(idx), Number(idx + nr)).fill(0));
  }

  clear({ idx, nr }: Recx): Promise<void> {
    return this.change('arrayClear', undefined, ({ file }) => file.subarray(Number(idx), Number(idx + nr)).fill(0));
  }

  grow(size: bigint): Promise<void> {
    return this.change('arrayGrow', undefined, (data) => this.resize(data, Math.max(data.file.length, Number(size))));
  }

  getSize(options?: InTx): Promise<bigint> {
    return this.look('arraySize', options, ({ file }) => BigInt(file.length));
  }

  stat(options?: InTx): Promise<{ size: bigint; maxEpoch: bigint; isWhole: boolean }> {
    return this.look('arrayStat', options, ({ file, maxEpoch }) => ({ size: BigInt(file.length), maxEpoch, isWhole: true }));
  }

  /** It has no holes. */
  countStored(size: bigint): Promise<bigint> {
    return Promise.resolve(size);
  }

  setSize(size: bigint, options?: InTx): Promise<void> {
    return this.change('arraySetSize', options, (data) => this.resize(data, Number(size)));
  }

  private async look<T>(name: string, options: InTx | undefined, look: (data: FakeData) => T): Promise<T> {
    const now = (): T => {
      const data = this.container.data(this.oid);
      if (options?.unlessDestroyed && data.punched) throw new DaosError('EP_OLD', 'the array was punched');
      return look(data);
    };
    if (options?.tx instanceof FakeTx) return options.tx.read(name, now);
    await this.container.call(name);
    return now();
  }

  private async change(name: string, options: InTx | undefined, apply: (data: FakeData) => void): Promise<void> {
    const run = (): void => {
      const data = this.container.data(this.oid);
      apply(data);
      this.container.changed(data);
    };
    if (options?.tx instanceof FakeTx) return options.tx.change(run);
    await this.container.call(name);
    run();
  }

  toGlobal(): never {
    throw new Error('not part of the fake');
  }

  async close(): Promise<void> {
    if (this.closed) throw new DaosError('NO_HDL', 'the array is closed');
    this.closed = true;
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
  destroy = refuse;

  /** It keeps the last punch, and no data from before it. */
  life(): Promise<{ born: bigint; punched: bigint }> {
    return Promise.resolve({ born: 0n, punched: this.container.data(this.oid).punched ?? 0n });
  }
  seek = refuse;
  statOf = refuse;

  private resize(data: FakeData, size: number): void {
    const file = Buffer.alloc(size);
    data.file.copy(file, 0, 0, size);
    data.file = file;
  }
}

function only(range: readonly Recx[] | Recx): Recx {
  const [first] = [range].flat();
  if (!first) throw new DaosError('INVAL', 'no range');
  return first;
}
