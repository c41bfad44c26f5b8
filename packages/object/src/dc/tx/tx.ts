import type { CallResult } from '@daos/cart';
import { DaosError, isDaosError, type Epoch } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { ShardPlace } from '@daos/placement';

import { ObjFlag, type ObjAnswer } from '../../rpc.js';
import type { BoundGuard } from '../bound/guard.js';
import { TxBounds } from '../bound/tx_bounds.js';
import { heldLeasesOf } from '../lease/held.js';
import type { DcLease } from '../lease/lease.js';
import { Reliance } from '../lease/reliance.js';
import type { DcObject } from '../object.js';
import type { ReadCall, ReadDependencies } from '../read.js';
import { OPERATION_TIMEOUT_MS, callRetrying, sleep, type ObjOptions, type ShardCall } from '../retry.js';
import { TxCommit } from './commit.js';
import { isReading, type TxOperation } from './operation.js';
import { restartPauseMs } from './pause.js';
import type { TxRead } from './read_set.js';
import { TxRecord } from './record.js';

/**
 * Life of a transaction: `open` while it reads and collects; `committing` until its outcome is known, then `committed` or, when it was refused,
 * `aborted`. It has `failed` when something that it has read is no longer so: it can begin anew (`restarting`).
 */
export type TxState = 'open' | 'committing' | 'committed' | 'aborted' | 'failed' | 'restarting';

const TICKS_PER_US = 16_000n;

export interface TxOptions {
  readonly readOnly?: boolean | undefined;
  /** Values are taken at the commit, not when they are written. */
  readonly zeroCopy?: boolean | undefined;
  /** With `readOnly`: the epoch as of which it reads. DER_EP_OLD where that may have been aggregated. */
  readonly at?: Epoch | undefined;
  /** `ObjFlag.IN_SESSION` or `ObjFlag.LEASED`, for the commit. */
  readonly sessionFlags?: number | undefined;
  /** @internal It is a single modification, which this keeps within the bound of its array. */
  readonly guard?: BoundGuard | undefined;
  /** @internal With a leased session: no write goes beyond the present bound of its array, so the commit does not read the bounds. */
  readonly isWithinBounds?: boolean | undefined;
  /** @internal The commit deposits large values at once, but takes effect only after this resolves. DER_CANCELED if it is false. */
  readonly turn?: Promise<boolean> | undefined;
}

/** When everything that belongs to a transaction has to be over, and what ends it earlier. */
export interface TxLimits {
  /** As `performance.now()` tells the time. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * A transaction on objects of one container. Its modifications are kept here; reads run at once, all as of one epoch, and do not see them.
 * The commit makes all modifications if nothing that was read has changed, else none.
 */
export class DcTx {
  /** `ObjFlag.FREES`, `ObjFlag.STORES` or 0, for the commit of this attempt. */
  intentFlag = 0;
  private current: TxState = 'open';
  /** When the transaction first began. A restart keeps it, because later writes need not be visible to it. */
  private readonly beganMs = performance.now();
  /** The same moment as a timestamp, and the ID of the reads. The first reply converts it from the host's clock to the servers'. */
  private began: bigint;
  /** As of when it reads; 0 until the target of the first read has chosen. */
  private readEpoch: Epoch;
  private commitEpoch: Epoch = 0n;
  /** A read is under way whose target chooses the epoch. */
  private isChoosing = false;
  private mapVersion: number | undefined;
  /** The container's generations at its first read, and for its first modification. A restart keeps the latter. */
  private readIn: Epoch | undefined;
  private decidedIn: Epoch | undefined;
  private restarts = 0;
  private triedFromMs = this.beganMs;
  private record = new TxRecord();
  private bounds: TxBounds | undefined;
  /** Reads, and whatever else a commit waits for. */
  private underWay = 0;
  /** Called when the next of those ends. */
  private readonly waiters: (() => void)[] = [];
  private sent: TxCommit | undefined;
  private isSending = false;
  private readonly leases: DcLease[] = [];
  private readonly expectations: (() => Promise<void>)[] = [];

  constructor(
    readonly cont: DcCont,
    private readonly options: TxOptions = {},
    private readonly limits?: TxLimits,
  ) {
    this.began = cont.pool.system.hlc.get();
    if (options.at !== undefined) checkPast(options, options.at, this.began, chosenEpochs.get(cont));
    this.readEpoch = options.at ?? 0n;
  }

  get state(): TxState {
    return this.current;
  }

  /** Of its reads; after the commit, of its modifications. DER_UNINIT before one is known. */
  get epoch(): Epoch {
    const epoch = this.commitEpoch || this.readEpoch;
    if (epoch === 0n) throw new DaosError('UNINIT', 'the transaction has no epoch before its first read or its commit');
    return epoch;
  }

  get isReadOnly(): boolean {
    return this.options.readOnly === true;
  }

  get hasReadEpoch(): boolean {
    return this.readEpoch !== 0n;
  }

  get isZeroCopy(): boolean {
    return this.options.zeroCopy === true;
  }

  /**
   * Reads as of the transaction's epoch. DER_TX_RESTART when that cannot be any more, DER_NO_PERM unless the transaction is open,
   * DER_OVERFLOW when it has read too much.
   */
  async read<Req, Rep extends ObjAnswer>(call: ReadCall<Req, Rep>, seen: ReadDependencies<Rep>): Promise<CallResult<Rep>> {
    this.check(call.obj);
    this.underWay++;
    try {
      // The first read has its target choose the epoch; others wait for that.
      while (this.isChoosing) {
        await this.nextEnd();
        if (this.current === 'failed') throw new DaosError('TX_RESTART', 'the transaction has failed in the meantime');
      }
      const first = this.readEpoch === 0n ? await this.chooseEpoch(call) : undefined;
      const result = first ?? (await callRetrying(this.callAtEpoch(call)));
      if (!first) this.checkMap();
      this.checkGeneration();
      if (!this.options.readOnly) this.note(seen(result.output));
      return result;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) {
        this.checkMap();
        this.checkGeneration();
      }
      if (isDaosError(error, 'TX_RESTART')) this.current = 'failed';
      else if (isDaosError(error, 'NONEXIST') && !this.options.readOnly) this.note(seen(undefined));
      throw error;
    } finally {
      this.ended();
    }
  }

  /** @deprecated Use `read`, and await its result. */
  async complete<Req, Rep extends ObjAnswer, T>(
    call: ReadCall<Req, Rep>,
    reading: { seen(reply: Rep | undefined): readonly TxRead[]; succeeded(result: CallResult<Rep>): T | Promise<T> },
  ): Promise<T> {
    return reading.succeeded(await this.read(call, (reply) => reading.seen(reply)));
  }

  /** Keeps an operation for the commit. DER_NO_PERM unless the transaction is open and may write, DER_OVERFLOW when it is too large. */
  add(operation: TxOperation): void {
    if (isReading(operation)) this.check(operation.obj);
    else this.checkWriting(operation.obj);
    if (!isReading(operation)) this.decidedIn ??= this.readIn ?? this.cont.generation?.id;
    if (!operation.obj.isBounded || isReading(operation) || this.options.guard) this.record.add(operation);
    else (this.bounds ??= new TxBounds(this.record, this.isWithinBounds)).add(operation);
  }

  /** What `add` would throw for a modification of this object. */
  checkWriting(obj: DcObject): void {
    this.check(obj);
    if (this.isSending) throw new DaosError('NO_PERM', 'the transaction is committing');
    if (this.options.readOnly) throw new DaosError('NO_PERM', 'the transaction was opened for reading only');
  }

  /** Whether it is known to modify something on the target of a place. */
  modifiesAt(place: ShardPlace | undefined): boolean {
    const isThere = (other: ShardPlace | undefined): boolean => other?.rank === place?.rank && other?.target === place?.target;
    return (
      place !== undefined && this.record.modifications.some(({ obj, groups }) => groups.some((group) => isThere(obj.solePlace(group))))
    );
  }

  /** Has something read when the transaction commits: DER_TX_RESTART when it is not as it has to be. */
  expect(look: () => Promise<void>): void {
    this.expectations.push(look);
  }

  /** Demands that the values of a lease are there when it commits. While the lease holds, their targets take no part. */
  rely(lease: DcLease): void {
    this.check(lease.obj);
    this.leases.push(lease);
  }

  /** Whether it reads only, and a lease tells what it would read. */
  isCoveredBy(lease: DcLease): boolean {
    return this.options.readOnly === true && lease.obj.cont === this.cont && lease.covers(this.readEpoch);
  }

  /** Runs something that belongs to the transaction: a commit waits for it. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.underWay++;
    try {
      return await work();
    } finally {
      this.ended();
    }
  }

  /**
   * Makes all modifications, or none. After an error other than DER_TX_RESTART the transaction is aborted; when nobody answered, it stays
   * `committing`, and another call asks what became of it.
   */
  async commit(options: ObjOptions = {}): Promise<void> {
    this.checkCommit();
    this.isSending = true;
    try {
      if (this.expectations.length > 0) for (const look of this.expectations.splice(0)) await look();
      let id: bigint | undefined;
      if (this.bounds?.isEmpty === false) {
        // A later ID would pass the fence of a session that is opened during these reads.
        id = this.cont.pool.system.hlc.get();
        await this.bounds.settle({ ...options, tx: this }, this.restarts === 0);
      }
      this.current = 'committing';
      while (this.underWay > 0) await this.nextEnd();
      // a read that was under way may have failed
      if ((this.current as TxState) === 'failed') throw new DaosError('TX_RESTART', 'transaction conflict: data that it read has changed');
      // what it has only read is true as of its epoch: nothing can be written before that any more
      if (!this.record.isReadOnly || this.leases.length > 0) {
        if (!this.sent) {
          const { modifications } = this.record;
          const givingWay = heldLeasesOf(this.cont).giveWayTo(modifications);
          if (givingWay) await givingWay;
          this.sent = this.newCommit(modifications, id);
          if (this.options.turn) await this.sent.stage(this.options.turn, this.limited(options));
        }
        this.commitEpoch = await this.sent.send(this.limited(options));
      }
      this.current = 'committed';
      this.forget();
    } catch (error) {
      if (isDaosError(error, 'TX_RESTART')) this.current = 'failed';
      else if (!this.sent?.mayHaveHappened) this.current = 'aborted';
      throw error;
    } finally {
      this.isSending = false;
    }
  }

  /** DER_ALREADY the second time, DER_NO_PERM unless it is open. */
  abort(): void {
    if (this.current === 'aborted') throw new DaosError('ALREADY', 'the transaction was already aborted');
    if (this.current !== 'open') throw new DaosError('NO_PERM', `a transaction that is ${this.current} cannot be aborted`);
    this.current = 'aborted';
    this.forget();
  }

  /** Begins anew after a pause that grows each time. DER_NO_PERM unless it has failed. */
  async restart(options: ObjOptions = {}): Promise<void> {
    if (this.current !== 'failed') throw new DaosError('NO_PERM', `a transaction that is ${this.current} cannot be restarted`);
    this.current = 'restarting';
    try {
      while (this.underWay > 0) await this.nextEnd();
      await sleep(restartPauseMs(this.restarts++, performance.now() - this.triedFromMs), options.signal ?? this.limits?.signal);
    } catch (error) {
      this.current = 'failed';
      throw error;
    }
    this.readIn = undefined;
    this.forget();
    this.readEpoch = this.options.at ?? 0n;
    this.mapVersion = undefined;
    this.triedFromMs = performance.now();
    this.current = 'open';
  }

  /** DER_BUSY while it commits. */
  close(): void {
    if (this.isSending) throw new DaosError('BUSY', 'the transaction is being committed');
    if (this.current !== 'committed' && this.current !== 'committing') this.current = 'aborted';
    this.forget();
  }

  /** Only a lease keeps other clients from lowering a bound. */
  private get isWithinBounds(): boolean {
    const { isWithinBounds = false, sessionFlags = 0 } = this.options;
    return isWithinBounds && (sessionFlags & ObjFlag.LEASED) !== 0;
  }

  private newCommit(modifications: readonly TxOperation[], id: bigint | undefined): TxCommit {
    const reliance = new Reliance();
    try {
      for (const lease of this.leases) {
        const mayRely = modifications.length > 0 && !modifications.some((operation) => lease.isChangedBy(operation));
        if (!mayRely || !reliance.add(lease)) this.record.add(lease.expectation);
      }
      const reads = { epoch: this.readEpoch, mapVersion: this.mapVersion, generation: this.decidedIn };
      const { sessionFlags, guard } = this.options;
      return new TxCommit(this.cont, reads, this.record.operations, reliance, sessionFlags, guard, id, this.intentFlag);
    } catch (error) {
      reliance.end();
      throw error;
    }
  }

  private forget(): void {
    this.intentFlag = 0;
    this.leases.length = 0;
    this.expectations.length = 0;
    this.record = new TxRecord();
    this.bounds = undefined;
    this.sent = undefined;
  }

  private note(reads: readonly TxRead[]): void {
    for (const read of reads) this.record.note(read);
  }

  private checkCommit(): void {
    const { current } = this;
    if (current === 'committed') throw new DaosError('ALREADY', 'the transaction has been committed');
    if (this.isSending) throw new DaosError('INPROGRESS', 'the transaction is being committed');
    if (current !== 'open' && current !== 'committing') {
      throw new DaosError('NO_PERM', `a transaction that is ${current} cannot be committed${current === 'failed' ? '; restart it' : ''}`);
    }
  }

  private check(obj: DcObject): void {
    if (obj.cont !== this.cont) throw new DaosError('INVAL', `${obj.subject} is not in the transaction's container`);
    if (this.current === 'failed') {
      throw new DaosError('NO_PERM', 'transaction conflict: data that it read has changed; call restart() and retry');
    }
    if (this.current !== 'open') throw new DaosError('NO_PERM', `the transaction is ${this.current}`);
    this.checkMap();
  }

  /** Also after a read, whose retry may have used a newer map: the shards of another map need not have the same past. */
  private checkMap(): void {
    const { version } = this.cont.pool.map;
    this.mapVersion ??= version;
    if (this.mapVersion === version) return;
    this.current = 'failed';
    throw new DaosError('TX_RESTART', `the pool map has changed since the transaction began (version ${this.mapVersion}, now ${version})`);
  }

  /** After a read. A transaction that has only read can restart in a new generation; the commit of any other fails with DER_STALE. */
  private checkGeneration(): void {
    const id = this.cont.generation?.id;
    this.readIn ??= id;
    if (this.readIn === id || this.options.at !== undefined) return;
    this.current = 'failed';
    throw new DaosError('TX_RESTART', 'the container was rolled back or restored since the transaction began');
  }

  /** Sends the first read, and takes the epoch from its reply. Undefined when the read has to be repeated at that epoch. */
  private async chooseEpoch<Req, Rep extends ObjAnswer>(call: ReadCall<Req, Rep>): Promise<CallResult<Rep> | undefined> {
    this.isChoosing = true;
    try {
      const result = await callRetrying(this.callAtEpoch(call));
      this.readAt(result.output.epoch);
      if (this.readEpoch > (chosenEpochs.get(this.cont) ?? 0n)) chosenEpochs.set(this.cont, this.readEpoch);
      return result;
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      // a refusal does not say as of when it is true, but its sender's clock came with it
      const { system } = this.cont.pool;
      this.readAt(system.serverTime?.() ?? system.hlc.get());
      return undefined;
    } finally {
      this.isChoosing = false;
    }
  }

  private nextEnd(): Promise<void> {
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  private ended(): void {
    this.underWay--;
    for (const wake of this.waiters.splice(0)) wake();
  }

  /** `epoch` is a server's present time. This host's clock may be far from it. */
  private readAt(epoch: Epoch): void {
    this.readEpoch = epoch;
    if (this.cont.pool.system.serverTime) this.began = epoch - BigInt(Math.floor(1000 * (this.triedFromMs - this.beganMs))) * TICKS_PER_US;
  }

  private callAtEpoch<Req, Rep>(call: ShardCall<Req, Rep>): ShardCall<Req, Rep> {
    const { obj, group, write, route, rpc, flags, apiFlags, data, sink } = call;
    const tx = { id: this.began, hasRead: true };
    return {
      obj,
      group,
      write,
      route,
      rpc,
      flags: this.options.at === undefined ? flags : flags | ObjFlag.OF_PAST,
      apiFlags,
      make: (head) => call.make(head),
      data,
      sink,
      via: call.via,
      tx,
      options: this.limited(call.options, this.readEpoch),
    };
  }

  /** Options of a call that ends with the transaction, at the latest. */
  limited({ timeoutMs = OPERATION_TIMEOUT_MS, signal }: ObjOptions, epoch?: Epoch): ObjOptions {
    const { limits } = this;
    if (!limits) return { timeoutMs, signal, epoch };
    const leftMs = Math.max(1, Math.min(timeoutMs, limits.deadlineMs - performance.now()));
    return { timeoutMs: leftMs, signal: signal ?? limits.signal, epoch };
  }
}

/** The highest read epoch that a target has chosen for each handle. It is in the past even if the client's clock is behind. */
const chosenEpochs = new WeakMap<DcCont, Epoch>();

/** Nothing could be written below an epoch to come that has been read. */
function checkPast({ readOnly }: TxOptions, at: Epoch, own: Epoch, chosen = 0n): void {
  const now = own > chosen ? own : chosen;
  if (!readOnly) throw new DaosError('INVAL', 'a transaction at a given epoch must be read-only: set readOnly');
  if (at <= 0n || at > now) throw new DaosError('INVAL', `epoch ${at} is not in the past: must be 1 to ${now}`);
}
