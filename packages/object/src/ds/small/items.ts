import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, Retry, isDaosError, type Epoch } from '@daos/common';
import { andThen, type Maybe } from '@daos/gurt';

import { soleGroupOf } from '../../sole_group.js';
import { FIRST_BOUND, isBounded } from '../../bound.js';
import type { ObjFetchOut, ObjHead, ObjIod } from '../../rpc.js';
import { SMALL_BYTES_MAX, SMALL_ITEMS_MAX, type ObjItem, type ObjItemsOut } from '../../rpc/small.js';
import { readBound } from '../bound.js';
import { serveFetch } from '../fetch/fetch.js';
import type { AdmittedRead, ObjTarget } from '../target.js';

/** Items that wait for the device at the same time. */
const READS_MAX = 16;
/** Items after this much data are skipped. */
const REPLY_BYTES_MAX = SMALL_ITEMS_MAX * SMALL_BYTES_MAX;

export type ItemsRequest = RpcRequest<{ readonly head: ObjHead; readonly items: readonly ObjItem[] }>;

/** The reads of one item. Each is admitted as a request of its own would be. */
export class ItemReader {
  readonly data: Uint8Array[] = [];
  bytes = 0;
  /** A copy of its own, which changes between its reads. */
  readonly head: { -readonly [Field in keyof ObjHead]: ObjHead[Field] };
  private hlc: Epoch;
  private readonly fetches: RpcReply<ObjFetchOut>[] = [];

  constructor(
    readonly target: ObjTarget,
    private readonly whole: ItemsRequest,
    readonly item: ObjItem,
  ) {
    this.head = { ...whole.input.head, oid: item.oid, shard: item.shard };
    this.hlc = whole.hlc;
  }

  request<T extends object>(input: T): { hlc: Epoch; peer: string; input: T & { head: ObjHead } } {
    return { hlc: this.hlc, peer: this.whole.peer, input: Object.assign(input, { head: this.head }) };
  }

  /** The data becomes part of the reply. */
  async fetch(dkey: Uint8Array, iods: readonly ObjIod[]): Promise<ObjFetchOut['iods']> {
    const reply = await serveFetch(this.target, this.request({ dkey, checksumType: 0, checksumChunk: 0, iods }));
    this.fetches.push(reply);
    for (const piece of reply.data ?? []) {
      this.data.push(piece);
      this.bytes += piece.length;
    }
    this.keepEpoch(reply.output.epoch);
    return reply.output.iods;
  }

  /** The first read of a transaction chooses the epoch of all others. */
  keepEpoch(epoch: Epoch): void {
    if (this.head.dtiHlc === 0n || this.head.epoch !== 0n) return;
    this.head.epoch = epoch;
    // Until this reply, the transaction's start is by the client's clock, which tells nothing about this epoch.
    this.hlc = this.head.dtiHlc;
  }

  release(): void {
    for (const reply of this.fetches) reply.onSent?.();
  }
}

/** Replies with what `read` returns for each item. DER_INVAL for too many items, and for several in a transaction. */
export async function serveItems<T>(
  target: ObjTarget,
  request: ItemsRequest,
  read: (reader: ItemReader) => Promise<T | undefined>,
): Promise<RpcReply<ObjItemsOut<T>>> {
  const { head, items: asked } = request.input;
  if (asked.length === 0 || asked.length > (head.dtiHlc === 0n ? SMALL_ITEMS_MAX : 1)) {
    throw new DaosError('INVAL', `a request can have 1 to ${SMALL_ITEMS_MAX} items, and only one in a transaction`);
  }
  const { poolMapVersion: mapVersion } = await target.handleOf(head);
  const readers = asked.map((item) => new ItemReader(target, request, item));
  const onSent = (): void => readers.forEach((reader) => reader.release());
  const items: (T | undefined)[] = [];
  const lengths: number[] = [];
  const data: Uint8Array[] = [];
  for (let bytes = 0; items.length < readers.length && bytes < REPLY_BYTES_MAX;) {
    const wave = readers.slice(items.length, items.length + READS_MAX).map(read);
    if (wave.length > 1) await Promise.allSettled(wave);
    for (const reading of wave) {
      const reader = readers[items.length] as ItemReader;
      let item: T | undefined;
      try {
        item = await reading;
      } catch (error) {
        // A transaction needs its epoch from a read that has succeeded.
        if (head.dtiHlc !== 0n || !isSkipped(error)) {
          onSent();
          throw error;
        }
      }
      if ((bytes += reader.bytes) > REPLY_BYTES_MAX) item = undefined;
      items.push(item);
      lengths.push(item === undefined ? 0 : reader.bytes);
      if (item !== undefined) data.push(...reader.data);
    }
  }
  return { output: { mapVersion, epoch: (readers[0] as ItemReader).head.epoch, enqueueId: 0, lengths, items }, data, onSent };
}

/** An error that concerns one item, and that an ordinary read either overcomes or reports. */
export function isSkipped(error: unknown): boolean {
  return isDaosError(error, 'INPROGRESS', 'INVAL', 'REC2BIG', 'OVERFLOW', 'NOTSUPPORTED') || Retry.isDamaged(error);
}

/** Whether a shard holds all of its object. */
export function holdsAll(admitted: AdmittedRead): Maybe<boolean> {
  const { handle, unit, epoch, dtx } = admitted;
  if (!soleGroupOf(handle.containerUuid, unit.oid)?.shards.includes(unit.shard)) return false;
  if (!isBounded(handle.containerUuid, unit.oid)) return true;
  return andThen(readBound(handle.container, admitted, epoch, dtx), (bound) => bound === FIRST_BOUND);
}
