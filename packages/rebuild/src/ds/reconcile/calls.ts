import { targetTag, type CallResult, type RpcDef } from '@daos/cart';
import { Retry, retrying, type UnitOid, type Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { forEachLimit, systemClock } from '@daos/gurt';
import type { VosExported, VosShardDigests, VosShardDigestsRequest, VosShardExport, VosShardPart } from '@daos/vos';

import {
  RECONCILE_CLOSE,
  RECONCILE_COPY,
  RECONCILE_DIGESTS,
  RECONCILE_DISCARD,
  RECONCILE_OPEN,
  RECONCILE_READ,
  RECONCILE_RENEW,
  RECONCILE_WRITE,
} from '../../reconcile_rpc.js';

/** The digests of a dkey with many versions take the longest. */
const TIMEOUT_MS = 180_000;
const PATIENCE_MS = 30_000;
const PAUSE_MS = 50;
const RENEW_MS = 60_000;
export const TARGETS_IN_FLIGHT = 32;

export interface TargetAddress {
  readonly rank: number;
  readonly target: number;
}

export interface ShardAddress extends TargetAddress {
  readonly shard: number;
}

export interface SessionId {
  readonly pool: Uuid;
  readonly session: Uuid;
}

/** The calls of one session. */
export class SessionCalls {
  constructor(
    private readonly xs: Xstream,
    readonly id: SessionId,
    private readonly signal: AbortSignal,
  ) {}

  call<Req, Rep>(
    { rank, target }: TargetAddress,
    rpc: RpcDef<Req, Rep>,
    input: Req,
    data?: readonly Uint8Array[],
  ): Promise<CallResult<Rep>> {
    const options = { timeoutMs: TIMEOUT_MS, signal: this.signal, ...(data && { data }) };
    return this.patiently(() => this.xs.cart.call({ rank, tag: targetTag(target) }, rpc, input, options));
  }

  /** Repeats work that meets an undecided transaction or a busy target. */
  patiently<T>(work: () => Promise<T>): Promise<T> {
    return retrying(
      { pauses: { nextMs: () => PAUSE_MS }, mayPass: Retry.canRetryRebuildStep, timeoutMs: PATIENCE_MS, signal: this.signal },
      work,
    );
  }

  /** Opens the session, and renews it while `work` runs. It stays open until `close`, or until it expires. */
  async open<T>(targets: readonly TargetAddress[], isExclusive: boolean, work: () => Promise<T>): Promise<T> {
    const renew = (): void => {
      // The next call to a target that has lost the session fails.
      for (const to of targets) this.call(to, RECONCILE_RENEW, this.id).catch(() => undefined);
      timer = systemClock.setTimer(RENEW_MS, renew);
    };
    let timer = systemClock.setTimer(RENEW_MS, renew);
    try {
      await forEachLimit(targets, TARGETS_IN_FLIGHT, (to) => this.call(to, RECONCILE_OPEN, { ...this.id, isExclusive }));
      return await work();
    } finally {
      timer.cancel();
    }
  }

  close(targets: readonly TargetAddress[]): Promise<void> {
    return forEachLimit(targets, TARGETS_IN_FLIGHT, (to) => this.call(to, RECONCILE_CLOSE, this.id));
  }
}

/** The calls of a session to the shards of one object. */
export class ObjectCalls {
  constructor(
    readonly calls: SessionCalls,
    private readonly container: Uuid,
    readonly unit: Omit<UnitOid, 'shard'>,
  ) {}

  async digests(
    at: ShardAddress,
    { epr: { hi }, from, to }: Pick<VosShardDigestsRequest, 'epr' | 'from' | 'to'>,
  ): Promise<VosShardDigests> {
    const { object, dkeys, next } = (await this.calls.call(at, RECONCILE_DIGESTS, { ...this.nameOf(at), hi, from, to })).output;
    return { dkeys, ...(object && { object }), ...(next && { next }) };
  }

  async read(at: ShardAddress, request: Pick<VosShardExport, 'epr' | 'withoutBytes' | 'dkeys' | 'anchor'>): Promise<VosExported> {
    const { epr, withoutBytes = false, dkeys, anchor } = request;
    const { output, data } = await this.calls.call(at, RECONCILE_READ, { ...this.nameOf(at), ...epr, withoutBytes, dkeys, anchor });
    return { ...partOf(output.sizes, data), records: 0, bytes: 0, ...(output.next && { next: output.next }) };
  }

  async write(at: ShardAddress, { rows, data }: VosShardPart): Promise<void> {
    const all = [rows, ...data];
    await this.calls.call(at, RECONCILE_WRITE, { ...this.nameOf(at), sizes: all.map(({ length }) => length) }, all);
  }

  /** See `RECONCILE_DISCARD`. */
  async discard(at: ShardAddress, lo = 0n, dkey?: Uint8Array, akey?: Uint8Array): Promise<void> {
    await this.calls.call(at, RECONCILE_DISCARD, { ...this.nameOf(at), lo, dkey, akey });
  }

  /** See `RECONCILE_COPY`. */
  async copy(source: ShardAddress, to: ShardAddress, keepsOwn: boolean): Promise<void> {
    for (let isDone = false; !isDone;)
      ({ isDone } = (await this.calls.call(to, RECONCILE_COPY, { ...this.nameOf(to), source, keepsOwn })).output);
  }

  private nameOf({ shard }: ShardAddress): SessionId & { readonly container: Uuid; readonly unit: UnitOid } {
    return { ...this.calls.id, container: this.container, unit: { ...this.unit, shard } };
  }
}

/** Splits the bytes that follow a message into the rows and the values of a part. */
export function partOf(sizes: readonly number[], bytes: Uint8Array): VosShardPart {
  let at = 0;
  const [rows = new Uint8Array(0), ...data] = sizes.map((size) => bytes.subarray(at, (at += size)));
  return { rows, data };
}
