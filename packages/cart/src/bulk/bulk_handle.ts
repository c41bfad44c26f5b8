import { randomBytes } from 'node:crypto';

import { DaosError } from '@daos/common';

import { struct, f, type MessageOf } from '../wire/field.js';
import { sliceBlocks, totalLength } from '../wire/frame_writer.js';
import type { NetMetrics } from '../net_metrics.js';

/** What others may do with the bytes of a handle: read, write, both. */
export type BulkPermission = 'ro' | 'wo' | 'rw';

const REF_FIELDS = { rank: f.u32, tag: f.u32, id: f.u64, length: f.int };

/** Names bytes of an engine, wherever the name gets to: whoever holds it can transfer them. */
export type BulkRef = MessageOf<typeof REF_FIELDS>;

/**
 * Field of a message that carries such a name.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export const BULK_REF = struct(REF_FIELDS);

/** Bytes that an engine offers to others until it frees them. */
export class BulkHandle {
  readonly length: number;

  /** Use `CartContext.bulkCreate`. */
  constructor(
    private readonly table: BulkTable,
    private readonly at: Omit<BulkRef, 'length'>,
    readonly blocks: readonly Uint8Array[],
    readonly permission: BulkPermission,
  ) {
    this.length = totalLength(blocks);
  }

  /** What to send to those who shall transfer the bytes. */
  get ref(): BulkRef {
    return { ...this.at, length: this.length };
  }

  /** The memory behind the handle. Throws DER_TRUNC, which tells how many there are, for more than `blocksMax` blocks. */
  access(blocksMax: number): readonly Uint8Array[] {
    if (this.blocks.length <= blocksMax) return this.blocks;
    throw new DaosError('TRUNC', `the bulk handle has ${this.blocks.length} blocks, more than the maximum of ${blocksMax}`);
  }

  /** Nobody can transfer the bytes any more. */
  free(): void {
    this.table.remove(this.at.id);
  }
}

/** The handles of a context, by ids that cannot be guessed. */
export class BulkTable {
  private readonly handles = new Map<bigint, BulkHandle>();

  constructor(private readonly metrics: NetMetrics) {}

  get size(): number {
    return this.handles.size;
  }

  create(at: { readonly rank: number; readonly tag: number }, blocks: readonly Uint8Array[], permission: BulkPermission): BulkHandle {
    const id = randomBytes(8).readBigUInt64LE();
    const handle = new BulkHandle(this, { ...at, id }, blocks, permission);
    this.handles.set(id, handle);
    this.metrics.bulkCreated.increment();
    return handle;
  }

  remove(id: bigint): void {
    if (this.handles.delete(id)) this.metrics.bulkFreed.increment();
  }

  /**
   * Where a part of a handle's bytes is, to read or write it. Throws DER_NONEXIST for a handle that was freed, DER_NO_PERM
   * for one that does not permit that, DER_INVAL beyond its end.
   */
  part(id: bigint, use: 'ro' | 'wo', offset: number, length: number): readonly Uint8Array[] {
    const handle = this.handles.get(id);
    if (!handle) throw new DaosError('NONEXIST', 'the bulk handle does not exist or was freed');
    if (handle.permission !== 'rw' && handle.permission !== use) {
      throw new DaosError('NO_PERM', `the bulk handle does not permit ${use === 'ro' ? 'reading' : 'writing'}`);
    }
    return partOf(handle.blocks, offset, length);
  }
}

/** Views of [offset, offset + length) of blocks. Throws DER_INVAL beyond their end. */
export function partOf(blocks: readonly Uint8Array[], offset: number, length: number): readonly Uint8Array[] {
  const total = totalLength(blocks);
  if (!(offset >= 0 && length >= 0 && offset + length <= total)) {
    throw new DaosError('INVAL', `bytes ${offset} to ${offset + length} are outside the ${total} bytes of the bulk handle`);
  }
  return sliceBlocks(blocks, offset, length);
}

/** Copies bytes to blocks that have as much room. */
export function scatter(bytes: Uint8Array, blocks: readonly Uint8Array[]): void {
  let at = 0;
  for (const block of blocks) {
    if (bytes.buffer !== block.buffer || bytes.byteOffset !== block.byteOffset) block.set(bytes.subarray(at, at + block.length));
    at += block.length;
  }
}
