import type { CallResult, Endpoint, RpcCaller, RpcDef } from '@daos/cart';
import { DaosError, Retry, isDaosError, pause, type Epoch, type Uuid } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { RequestMeter } from '@daos/pool/dc';

import { ObjFlag, type ObjAnswer, type ObjHead } from '../rpc.js';
import type { BoundGuard } from './bound/guard.js';
import type { ReplicaRoute } from './replicas.js';
import { failedWritesOver, writeFailed, type UnansweredAttempt } from './failed_writes.js';
import type { HeadParts } from './head.js';
import { reportFailure } from './report_failure.js';
import type { DcTx } from './tx/tx.js';
import { UndecidedAttempts } from './undecided_attempts.js';

/** Options of every object operation. */
export interface ObjOptions {
  readonly signal?: AbortSignal | undefined;
  /** Deadline of the whole operation with its retries, in ms. */
  readonly timeoutMs?: number | undefined;
  /** Reads see what was there at this epoch: a snapshot's stays as it is. Without it they see the newest. */
  readonly epoch?: Epoch | undefined;
  /** Reads run as of the transaction's epoch, modifications are kept in it until it commits. */
  readonly tx?: DcTx | undefined;
  /** An update with this fails with DER_EP_RO where the client's lease session has expired. It is called with the update's epoch. */
  readonly inSession?: ((epoch: Epoch) => void) | undefined;
  /** With `inSession`: `ObjFlag.LEASED` and `ObjFlag.GRANTED`. For `dcTxRun`, see `TxOptions`. */
  readonly sessionFlags?: number | undefined;
  /** Precedes each commit of `dcTxRun`, which fails with its error. A commit that begins later would pass the fence of a new session. */
  readonly confirm?: (() => Promise<void> | undefined) | undefined;
  /** Of reads: see `ObjFlag.UNLESS_PUNCHED`. */
  readonly unlessPunched?: boolean | undefined;
}

export const OPERATION_TIMEOUT_MS = 60_000;
/** One attempt waits at least so long, so that a slow answer is not asked for again too early. */
const ATTEMPT_TIMEOUT_MS_MIN = 20_000;
/** A modification is resent while targets still remember its ID. The limit grows with each attempt, for the sake of slow links. */
const RESEND_MS_MAX = 60_000;
/** A map refresh that takes longer gives way to the next attempt: the target may be there although the service is not. */
const REFRESH_TIMEOUT_MS = 5000;
/** The management service may be electing a leader, which must not hold up I/O. */
const RANKS_WAIT_MS = 1000;
/** A modification that a target calls damaged is sent so many times more: then the damage is not on the way. */
const CSUM_RETRIES_MAX = 10;
/** An operation with a shorter deadline may miss it in a healthy system. */
const REPORTED_TIMEOUT_MS_MIN = 10_000;
const NO_DATA = Buffer.alloc(0);
const STARVING_AFTER = 10;
const DELAY_MS_MAX = 3000;
/** An engine that restarts is used this soon after it is back. A refused connection costs it nothing. */
const RECONNECT_DELAY_MS_MAX = 500;

/** Where one shard of an object is reached. */
export interface ShardAddress {
  readonly shard: number;
  readonly endpoint: Endpoint;
}

/** What requests go to: the groups of an object. Computed anew for each attempt, as the pool map may have changed. */
export interface ShardTarget {
  readonly cont: DcCont;
  /** For error messages. */
  readonly subject: string;
  address(group: number): ShardAddress;
  head(parts: HeadParts): ObjHead;
}

/** The transaction that a request belongs to. */
export interface CallingTx {
  readonly id: bigint;
  readonly hasRead: boolean;
  /** Of its commit, which may be called again. */
  readonly undecided?: UndecidedAttempts;
  /** The generation of the container in which its commit was decided. */
  readonly generation?: Epoch | undefined;
}

/** One request to one group of an object. `make` completes the request for a head. */
export interface ShardCall<Req, Rep> {
  readonly obj: ShardTarget;
  readonly group: number;
  readonly write: boolean;
  /** Where a group with replicas is asked; undefined for one without. */
  readonly route?: ReplicaRoute | undefined;
  readonly rpc: RpcDef<Req, Rep>;
  readonly flags: number;
  readonly apiFlags: number;
  /** Of a transaction, which names the request. When it has read something, DER_TX_RESTART is for its user; a refused id always is. */
  readonly tx?: CallingTx | undefined;
  /** Of a modification that the bound of its array has to cover. */
  readonly guard?: BoundGuard | undefined;
  /** What has to precede an attempt, if anything. It is finished before `make` is called and `data` is read. */
  readonly precede?: (head: ObjHead, leftMs: number) => Promise<void> | undefined;
  readonly make: (head: ObjHead) => Req;
  readonly data?: readonly Uint8Array[] | undefined;
  readonly sink?: Uint8Array | undefined;
  readonly options: ObjOptions;
  /** Sends the first attempt, in place of the client's context. */
  readonly via?: RpcCaller | undefined;
  /** The request as the present layout of the object wants it; asked before each attempt. Without it the request is always the same. */
  readonly present?: () => ShardCall<Req, Rep>;
}

/** Whether a target refused a modification for its id: it cannot tell what became of it, or another one has the id. */
export function isIdRefused(error: unknown): boolean {
  return isDaosError(error, 'EP_OLD', 'TX_ID_REUSED');
}

/**
 * Sends a request and returns its reply, trying again after failures that pass: with the same modification id, so that
 * a target executes it once, also under a handle that has been replaced. Throws the target's error, or after the deadline the last failure with where and how
 * often it was tried.
 */
export async function callRetrying<Req, Rep extends ObjAnswer>(call: ShardCall<Req, Rep>): Promise<CallResult<Rep>> {
  const attempts = new Attempts(call);
  try {
    for (;;) {
      while (!attempts.isWithinBound()) await attempts.raiseBound();
      attempts.checkGeneration();
      try {
        return await attempts.next();
      } catch (error) {
        await attempts.prepareRetry(error);
      }
    }
  } catch (error) {
    attempts.abandon(error);
    throw error;
  }
}

/** An attempt. Its deadline is 0 until it is sent. */
interface Sent extends UnansweredAttempt {
  readonly route: ReplicaRoute | undefined;
  deadlineMs: number;
}

/** The attempts of one request, and what their failures mean for the next one. */
class Attempts<Req, Rep extends ObjAnswer> {
  private readonly totalMs: number;
  private readonly deadline: number;
  private readonly undecided: UndecidedAttempts;
  private readonly generation: Epoch | undefined;
  private readonly unanswered: Sent[] = [];
  /** The request, as the last attempt has made it. */
  private call: ShardCall<Req, Rep>;
  /** The container handle of the last attempt. */
  private handle: Uuid;
  private dti: bigint;
  private hasNewDti = false;
  private last: Sent | undefined;
  private lastError: unknown;
  private boundSeenAt: Epoch | undefined;
  private failures = 0;
  private checksumFailures = 0;

  constructor(private readonly given: ShardCall<Req, Rep>) {
    const { obj, tx, write, options } = given;
    this.totalMs = options.timeoutMs ?? OPERATION_TIMEOUT_MS;
    this.deadline = performance.now() + this.totalMs;
    this.undecided = tx?.undecided ?? new UndecidedAttempts();
    this.call = given;
    this.handle = obj.cont.handle;
    this.generation = tx?.generation ?? obj.cont.generation?.id;
    this.dti = tx?.id ?? (write ? obj.cont.pool.system.hlc.get() : 0n);
  }

  /** Has to be true in the turn in which an attempt begins. */
  isWithinBound(): boolean {
    const { guard } = this.given;
    this.boundSeenAt = guard?.seenAt;
    return !guard || this.boundSeenAt !== undefined;
  }

  /** In the turn in which an attempt begins: a modification is never sent under a handle of another generation. */
  checkGeneration(): void {
    if (this.given.write) this.given.obj.cont.generation?.check(this.generation);
  }

  async raiseBound(): Promise<void> {
    const { guard, flags, options } = this.given;
    // A failure here is no reason to report the target of the last attempt.
    this.last = undefined;
    await guard?.raise(flags, this.deadline - performance.now(), options.signal);
  }

  /** Makes an attempt. Unless something has to precede it, the request is sent before this returns. */
  async next(): Promise<CallResult<Rep>> {
    const call = (this.call = this.given.present?.() ?? this.given);
    const { obj, route, options } = call;
    const { cont } = obj;
    const { shard, endpoint } = route ? route.address() : obj.address(call.group);
    const head = this.headFor(shard);
    if (this.failures > 0 && performance.now() >= this.deadline) throw gaveUp(call, this.lastError, this.failures, this.totalMs);
    // Also before the first attempt: a commit that is called again inherits the attempts of the earlier calls.
    if (!this.undecided.isEmpty) {
      this.last = undefined;
      const epoch = await this.undecided.appliedAt(cont.pool, endpoint, head, this.deadline, options.signal);
      // the reply to every modification is an `ObjAnswer`
      if (epoch !== undefined) return { output: { mapVersion: head.mapVersion, epoch, enqueueId: 0 } as Rep, data: NO_DATA };
    }
    const sent: Sent = (this.last = { endpoint, route, head, deadlineMs: 0 });
    while (call.write) {
      const waiting = failedWritesOver(cont, head, this.leftMs(), options.signal);
      if (!waiting) break;
      await waiting;
    }
    const preceding = call.precede?.(head, this.leftMs());
    if (preceding) await preceding;
    const result = await this.send(sent);
    const { mapVersion, enqueueId } = result.output;
    if (enqueueId !== 0) throw new Overloaded(`${where(call)}: too many requests are queued on the target`, enqueueId);
    if (mapVersion > cont.pool.map.version) cont.pool.noteMapVersion(mapVersion);
    return result;
  }

  /** Resolves when it is time for the next attempt. Throws if the error is final, or the deadline would pass. */
  async prepareRetry(error: unknown): Promise<void> {
    const { call, last, deadline } = this;
    const { cont } = call.obj;
    const { signal } = call.options;
    const failures = ++this.failures;
    this.lastError = error;
    const turns = signal?.aborted !== true && call.route?.turnsFrom(error) === true;
    if (isDaosError(error, 'CSUM')) this.checksumFailures++;
    if (isDaosError(error, 'UPDATE_AGAIN')) this.given.guard?.refused(this.boundSeenAt);
    if (last?.deadlineMs) {
      if (Retry.isUpdateUndecided(error)) this.undecided.add(last.head.mapVersion, last.endpoint, last.route?.participants);
      if (isDaosError(error, 'HG', 'TIMEDOUT', 'NOREPLY', 'CANCELED')) this.unanswered.push(last);
    }
    if (!turns && !(last && (await isBehindExclusion(cont.pool, error, last.head.mapVersion, deadline, signal))))
      checkFinal(call, error, this.checksumFailures);
    if (isIdRefused(error)) this.replaceDti(error);
    const isHasty = turns || (Retry.needsMapRefresh(error) && failures === 1 && !call.write);
    const delay = isHasty ? 0 : delayMs(call.write, error, failures);
    if (performance.now() + delay >= deadline) throw gaveUp(call, error, failures, this.totalMs);
    await sleep(delay, signal);
    if (!turns && Retry.needsMapRefresh(error)) await refreshRoutes(cont.pool, error, deadline, signal);
    if (isDaosError(error, 'NO_HDL')) await cont.reconnect?.(this.handle, { timeoutMs: deadline - performance.now(), signal });
    this.handle = cont.handle;
  }

  /** The operation fails with this error. */
  abandon(error: unknown): void {
    const { given } = this;
    const { cont } = given.obj;
    if (given.write) writeFailed(cont, this.unanswered);
    if (this.last && this.totalMs >= REPORTED_TIMEOUT_MS_MIN && Retry.isSilent(error)) reportFailure(cont.pool, this.last.endpoint.rank);
  }

  private headFor(shard: number): ObjHead {
    const { call, failures, lastError } = this;
    // No target has seen the ID that replaces a refused one.
    const resend = call.write && failures > 0 && !isIdRefused(lastError) ? ObjFlag.RESEND : 0;
    const guard = call.options.unlessPunched ? ObjFlag.UNLESS_PUNCHED : 0;
    const flags = call.flags | resend | guard | (failures >= STARVING_AFTER ? ObjFlag.MAYBE_STARVE : 0);
    const enqueueId = lastError instanceof Overloaded ? lastError.enqueueId : 0;
    return call.obj.head({
      shard,
      flags,
      apiFlags: call.apiFlags,
      dtiHlc: this.dti,
      enqueueId,
      epoch: this.boundSeenAt ?? call.options.epoch,
    });
  }

  private async send(sent: Sent): Promise<CallResult<Rep>> {
    const { call } = this;
    const { endpoint, route, head } = sent;
    const { signal } = call.options;
    const { cart, meter } = call.obj.cont.pool.system;
    const resendMs = call.write ? RESEND_MS_MAX * (1 + this.failures) : Infinity;
    const timeoutMs = Math.round(Math.min(this.leftMs(), resendMs, Math.max(ATTEMPT_TIMEOUT_MS_MIN, this.totalMs / 3)));
    if (call.write && !signal?.aborted) sent.deadlineMs = performance.now() + timeoutMs;
    let unwatch: (() => void) | undefined;
    const onStart = route?.watch && ((cancel: (error: DaosError) => void) => void (unwatch = route.watch?.(cancel)));
    try {
      const via = this.failures === 0 ? (call.via ?? cart) : cart;
      const answer = via.call(endpoint, call.rpc, call.make(head), { timeoutMs, data: call.data, sink: call.sink, signal, onStart });
      return await (meter ? metered(meter, call, (head.flags & ObjFlag.RESEND) !== 0, answer) : answer);
    } finally {
      unwatch?.();
    }
  }

  /** Gives the modification a new ID after a target has refused the first one, or throws where that is not safe. */
  private replaceDti(cause: unknown): void {
    const { call } = this;
    // made again under another id it could undo what others have written since
    if (!this.undecided.isEmpty) {
      const detail = 'the outcome can no longer be determined; check whether it was applied before retrying';
      throw new DaosError('EP_OLD', `${where(call)}: ${detail}`, { cause });
    }
    // A new ID would pass the fence of a session that has replaced the modification's.
    if (call.flags & ObjFlag.LEASED) throw new DaosError('EP_RO', `${where(call)}: it is older than its session can be`, { cause });
    if (this.hasNewDti) throw new DaosError('IO', `${where(call)}: the id of the modification was refused twice`, { cause });
    this.hasNewDti = true;
    this.dti = call.obj.cont.pool.system.hlc.get();
  }

  private leftMs(): number {
    return Math.max(1, this.deadline - performance.now());
  }
}

async function metered<Req, Rep>(
  meter: RequestMeter,
  call: ShardCall<Req, Rep>,
  isResent: boolean,
  answer: Promise<CallResult<Rep>>,
): Promise<CallResult<Rep>> {
  const {
    rpc,
    obj: {
      cont: { pool },
    },
  } = call;
  const started = performance.now();
  meter.began(rpc.name, pool.uuid, isResent);
  try {
    const result = await answer;
    const bytes = call.data ? call.data.reduce((sum, piece) => sum + piece.length, 0) : result.data.length;
    meter.succeeded(rpc.name, pool.uuid, Math.round((performance.now() - started) * 1000), bytes);
    return result;
  } catch (error) {
    meter.failed(rpc.name, pool.uuid, error);
    throw error;
  }
}

/** The target has too much to do; a request that comes again with the id keeps its place. */
class Overloaded extends DaosError {
  constructor(
    detail: string,
    readonly enqueueId: number,
  ) {
    super('OVERLOAD_RETRY', detail);
  }
}

/** Throws the error unless another attempt may succeed. `damaged` counts the attempts that ended with DER_CSUM. */
function checkFinal<Req, Rep>(call: ShardCall<Req, Rep>, error: unknown, damaged: number): void {
  if (call.options.signal?.aborted) throw new DaosError('CANCELED', `${where(call)} was cancelled`, { cause: error });
  if (!isDaosError(error)) throw error;
  if (call.tx?.hasRead && isDaosError(error, 'TX_RESTART')) throw error;
  if (call.tx && isIdRefused(error)) throw error;
  if (Retry.needsMapRefresh(error) || Retry.isTargetBusy(error)) return;
  if (error.der === 'NO_HDL' && call.obj.cont.reconnect) return;
  if (call.write) {
    if (isDaosError(error, 'CSUM') && damaged <= CSUM_RETRIES_MAX) return;
    if (isDaosError(error, 'NVME_IO') || isIdRefused(error)) return;
  }
  throw error;
}

/** A target with a faulty device cannot say that a request's map is stale, so the client has to ask for a newer one. */
export async function isBehindExclusion(
  pool: DcCont['pool'],
  error: unknown,
  mapVersion: number,
  deadline: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  if (!isDaosError(error, 'NVME_IO')) return false;
  await refreshRoutes(pool, error, deadline, signal);
  return pool.map.version > mapVersion;
}

/** Fetches the pool map before a retry, and the addresses of the engines if `error` suggests that one has moved. */
export async function refreshRoutes(
  pool: DcCont['pool'],
  error: unknown,
  deadline: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const timeoutMs = Math.min(REFRESH_TIMEOUT_MS, deadline - performance.now());
  if (timeoutMs <= 0) return;
  if (Retry.isMisaddressed(error)) await atMost(RANKS_WAIT_MS, pool.system.refreshRanks?.());
  try {
    await pool.refreshMap({ timeoutMs, signal });
  } catch (failure) {
    // The pool service may be down together with the target: the next attempt decides. A lost handle is final.
    if (isDaosError(failure, 'NO_HDL', 'NO_PERM', 'NONEXIST')) throw failure;
  }
}

async function atMost(ms: number, work: Promise<unknown> | undefined): Promise<void> {
  const over = new AbortController();
  await Promise.race([work, pause(ms, over.signal)]).finally(() => over.abort());
}

function where<Req, Rep>(call: ShardCall<Req, Rep>): string {
  return `${call.rpc.name} of ${call.obj.subject}`;
}

function gaveUp<Req, Rep>(call: ShardCall<Req, Rep>, error: unknown, attempts: number, totalMs: number): DaosError {
  const last = error instanceof DaosError ? error : new DaosError('MISC', String(error));
  const seconds = Math.round(totalMs / 100) / 10;
  return new DaosError(last.der, `${where(call)} did not succeed within ${seconds} s (${attempts} attempts): ${last.detail}`, {
    cause: error,
  });
}

/** Random, growing with the attempts, so that many clients do not come back at once. */
export function delayMs(write: boolean, error: unknown, retries: number): number {
  const baseMs = (31 + Math.random() * 992) / 1000;
  if (isDaosError(error, 'OVERLOAD_RETRY')) return 1000 + Math.random() * 2000;
  // a target discards an object for some milliseconds, which DAOS waits a thousand times as long for as for anything else
  const factor = isDaosError(error, 'UPDATE_AGAIN') ? 2 ** (retries + 3) : 2 ** (write ? retries + 1 : retries - 1);
  const product = baseMs * factor;
  const maxMs = Retry.isSilent(error) ? RECONNECT_DELAY_MS_MAX : DELAY_MS_MAX;
  return retries > 10 || product > maxMs ? maxMs + baseMs : product;
}

/** DER_CANCELED when the signal says so. */
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  if (ms === 0) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const aborted = (): void => {
      clearTimeout(timer);
      reject(new DaosError('CANCELED', 'cancelled while waiting for the next attempt'));
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', aborted);
      resolve();
    }, ms);
    if (signal?.aborted) aborted();
    else signal?.addEventListener('abort', aborted, { once: true });
  });
}
