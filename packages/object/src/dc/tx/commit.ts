import { targetTag } from '@daos/cart';
import { DaosError, Retry, isDaosError, type Epoch } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { checksummerOf } from '../../checksum.js';
import { OBJ_CPD, ObjFlag, type ObjAnswer, type ObjCpdIn, type ObjHead } from '../../rpc.js';
import type { BoundGuard } from '../bound/guard.js';
import type { ReplicaRoute } from '../replicas.js';
import { watchLeader } from '../hedge/liveness.js';
import { clientIdOf, requestHead, type HeadParts } from '../head.js';
import {
  OPERATION_TIMEOUT_MS,
  callRetrying,
  isIdRefused,
  type CallingTx,
  type ObjOptions,
  type ShardAddress,
  type ShardCall,
  type ShardTarget,
} from '../retry.js';
import type { Reliance } from '../lease/reliance.js';
import { Scratch } from '../ec/scratch.js';
import { spreadOperations } from '../ec/spread.js';
import { UndecidedAttempts } from '../undecided_attempts.js';
import { depositValues, isWorthDepositing } from './deposit.js';
import { encodeOperations, isReading, type EncodedOperation, type TxOperation } from './operation.js';
import { participantsOf, placedData, placedOperations, planTx, type TxPlan } from './plan.js';

/** A head names an object; a transaction is of many. */
const NO_OBJECT = { hi: 0n, lo: 0n };
/**
 * Refusals that can only follow the look whether the transaction has happened already. Others, as of a handle or an old pool map, may come
 * before it and say nothing of an earlier try.
 */
const DECIDED = ['TX_RESTART', 'NOSPACE', 'EP_RO'] as const;

/**
 * The read epoch for reads under an earlier pool map. Only the targets that served them know of them, and an excluded one may have aborted
 * what the others have committed since. The leader replies DER_TX_RESTART, unless an earlier try has committed.
 */
const UNVERIFIABLE = 1n;

/** As of when a transaction has read. */
export interface ReadPoint {
  readonly epoch: Epoch;
  readonly mapVersion: number | undefined;
  readonly generation?: Epoch | undefined;
}

/** Sends a transaction to its leader, again and again under the same id, until that says what became of it. */
export class TxCommit implements ReplicaRoute, ShardTarget {
  private readonly operations: readonly TxOperation[];
  /** Of operations on objects with erasure code: needed as long as they may be sent again. */
  private readonly scratch: Scratch | undefined;
  private readonly data: Uint8Array[] = [];
  private readonly encoded: readonly EncodedOperation[];
  private readonly hasRead: boolean;
  private plan: TxPlan | undefined;
  private readonly undecided = new UndecidedAttempts();
  private isUndecided = false;
  /** Each try deposits its values: they are erasure-coded or staged, and large enough, and no deposit has failed. */
  private isDirect: boolean;
  /** Under which `stage` has deposited the values for the first try. */
  private stagedHead: ObjHead | undefined;
  /** Leases end with their pool map: a shard may have moved to a target that has never heard of them. */
  private readonly leasedMapVersion: number | undefined;

  constructor(
    readonly cont: DcCont,
    private readonly reads: ReadPoint,
    given: readonly TxOperation[],
    private readonly reliance: Reliance,
    private readonly sessionFlags = 0,
    readonly guard?: BoundGuard,
    private id = cont.pool.system.hlc.get(),
    private readonly intentFlag = 0,
  ) {
    this.scratch = given.some(({ obj }) => obj.erasure) ? new Scratch() : undefined;
    const operations = (this.operations = this.scratch ? spreadOperations(given, this.scratch) : given);
    this.leasedMapVersion = sessionFlags & ObjFlag.LEASED ? cont.pool.map.version : undefined;
    this.encoded = encodeOperations(cont, operations, this.data);
    this.hasRead = operations.some(isReading);
    this.isDirect = this.scratch !== undefined && isWorthDepositing(this.data);
  }

  get subject(): string {
    return `a transaction of container ${this.cont.label ?? this.cont.uuid}`;
  }

  head(parts: HeadParts): ObjHead {
    const { cont } = this;
    return requestHead(cont, clientIdOf(cont), NO_OBJECT, cont.pool.map.version, parts);
  }

  /** A try was not answered, and nobody could say since what became of it. */
  get mayHaveHappened(): boolean {
    return this.isUndecided;
  }

  /** Before `send`: deposits large values, and waits for its turn. DER_CANCELED if that is false. */
  async stage(turn: Promise<boolean>, { timeoutMs = OPERATION_TIMEOUT_MS, signal }: ObjOptions): Promise<void> {
    try {
      if (isWorthDepositing(this.data)) {
        const head = this.head({ shard: this.address().shard, flags: this.sessionFlags, apiFlags: 0, dtiHlc: this.id });
        await this.deposit(head, timeoutMs, signal);
        this.stagedHead = head;
      }
      if (!(await turn)) throw new DaosError('CANCELED', `${this.subject} was cancelled before it was sent`);
    } catch (error) {
      throw this.failed(error);
    }
  }

  /**
   * Returns the epoch of the modifications. Throws DER_TX_RESTART when something that was read has changed, else what is against the
   * modifications: then none was made, unless it `mayHaveHappened`.
   */
  async send({ timeoutMs, signal }: ObjOptions): Promise<Epoch> {
    const { reliance } = this;
    const options = { timeoutMs, signal, epoch: reliance.until };
    const always = this.sessionFlags | this.intentFlag | (this.operations.some(({ obj }) => obj.isBounded) ? ObjFlag.KEEPS_BOUNDS : 0);
    for (let isRenamed = false; ; isRenamed = true) {
      const flags = always | (this.isUndecided ? ObjFlag.RESEND : 0) | (options.epoch === undefined ? 0 : ObjFlag.NOT_AFTER);
      const tx = { id: this.id, hasRead: this.hasRead, undecided: this.undecided, generation: this.reads.generation };
      try {
        const { output } = await callRetrying(new CommitCall(this, this, options, flags, tx));
        for (const operation of this.operations) if (operation.obj.isRedundant && !isReading(operation)) operation.obj.written();
        this.scratch?.release();
        reliance.end();
        return output.epoch;
      } catch (error) {
        this.judge(error);
        if (isRenamed || this.isUndecided || !isIdRefused(error)) throw this.failed(error);
      }
      // A new ID would pass the fence of a session that has replaced this transaction's.
      if (this.sessionFlags !== 0) throw this.failed(new DaosError('EP_RO', 'the transaction is older than its session can be'));
      // nobody has made it under the old id
      this.id = this.cont.pool.system.hlc.get();
    }
  }

  get participants(): readonly number[] {
    const plan = this.plan as TxPlan;
    return participantsOf(plan).slice(0, 3 * plan.writers);
  }

  address(): ShardAddress {
    this.plan = planTx(this.operations);
    const { rank, target } = this.plan.leader;
    return { shard: 0, endpoint: { rank, tag: targetTag(target) } };
  }

  watch(cancel: (error: DaosError) => void): (() => void) | undefined {
    const { leader, targets } = this.plan as TxPlan;
    return targets.length > 1 ? watchLeader(this.cont.pool, { rank: leader.rank, tag: targetTag(leader.target) }, cancel) : undefined;
  }

  /** There is only one leader to ask. */
  turnsFrom(error: unknown): boolean {
    this.judge(error);
    return false;
  }

  get isDepositing(): boolean {
    return this.isDirect;
  }

  /** Sends the values of this try straight to their targets. */
  async deposit(head: ObjHead, leftMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { cont, encoded, data, stagedHead } = this;
    this.stagedHead = undefined;
    if (stagedHead?.mapVersion === head.mapVersion && stagedHead.handle === head.handle) return;
    this.isDirect = await depositValues(cont, head, { plan: this.plan as TxPlan, encoded, data }, leftMs, signal);
  }

  /** The request, as the plan of this try has it. */
  requestFor(head: ObjHead): ObjCpdIn {
    const plan = this.plan as TxPlan;
    const checksummer = checksummerOf(this.cont);
    const isLeaseLost = head.mapVersion !== (this.leasedMapVersion ?? head.mapVersion);
    const flags = head.flags | (isLeaseLost ? ObjFlag.LEASE_LOST : 0) | (this.isDirect ? ObjFlag.BULK_BIND : 0);
    return {
      head: flags === head.flags ? head : { ...head, flags },
      participants: participantsOf(plan),
      readEpoch: head.mapVersion === this.reads.mapVersion ? this.reads.epoch : UNVERIFIABLE,
      checksumType: checksummer?.type ?? 0,
      checksumChunk: checksummer?.chunkBytes ?? 0,
      ops: placedOperations(plan, this.encoded),
    };
  }

  /** What goes with it. */
  get presentData(): readonly Uint8Array[] {
    return this.isDirect ? [] : placedData(this.plan as TxPlan, this.encoded, this.data);
  }

  private judge(error: unknown): void {
    if (Retry.isUpdateUndecided(error)) {
      this.isUndecided = true;
    } else if (isDaosError(error, ...DECIDED)) {
      this.isUndecided = false;
      this.undecided.clear();
    }
  }

  /** What the caller is told. */
  private failed(error: unknown): unknown {
    if (this.reliance.failed(error, !this.isUndecided)) return new DaosError('TX_RESTART', 'a lease has expired', { cause: error });
    if (!this.isUndecided) return error;
    const { der, detail } = error instanceof DaosError ? error : new DaosError('MISC', String(error));
    const what = isIdRefused(error) ? 'its outcome can no longer be determined' : 'it may have been committed anyway';
    return new DaosError(der, `${detail}; ${what}`, { cause: error });
  }
}

/** One round of tries. A class, because each object literal with a getter is of a shape of its own, which makes all slow that it passes. */
class CommitCall implements ShardCall<ObjCpdIn, ObjAnswer> {
  readonly group = 0;
  readonly write = true;
  readonly rpc = OBJ_CPD.lead;
  readonly apiFlags = 0;

  constructor(
    readonly route: TxCommit,
    readonly obj: ShardTarget,
    readonly options: ObjOptions,
    readonly flags: number,
    readonly tx: CallingTx,
  ) {}

  get guard(): BoundGuard | undefined {
    return this.route.guard;
  }

  /** Known when the request is made. */
  get data(): readonly Uint8Array[] {
    return this.route.presentData;
  }

  precede(head: ObjHead, leftMs: number): Promise<void> | undefined {
    return this.route.isDepositing ? this.route.deposit(head, leftMs, this.options.signal) : undefined;
  }

  make(head: ObjHead): ObjCpdIn {
    return this.route.requestFor(head);
  }
}
