import type { CallResult, Endpoint, RpcDef } from '@daos/cart';
import { DaosError, Retry, isDaosError, pause, type Epoch, type Uuid } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { Maybe } from '@daos/gurt';
import type { RequestMeter } from '@daos/pool/dc';

import { ObjFlag, type ObjAnswer, type ObjHead } from '../rpc.js';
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
  /** With `inSession`: `ObjFlag.LEASED` and `ObjFlag.GRANTED`. */
  readonly sessionFlags?: number | undefined;
}

export const OPERATION_TIMEOUT_MS = 60_000;
/** One attempt waits at least so long, so that a slow answer is not asked for again too early. */
const ATTEMPT_TIMEOUT_MS_MIN = 20_000;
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
  /** What has to precede an attempt, if anything. It is finished before `make` is called and `data` is read. */
  readonly precede?: (head: ObjHead, leftMs: number) => Promise<void> | undefined;
  readonly make: (head: ObjHead) => Req;
  readonly data?: readonly Uint8Array[] | undefined;
  readonly sink?: Uint8Array | undefined;
  readonly options: ObjOptions;
  /** The request as the present layout of the object wants it; asked before each attempt. Without it the request is always the same. */
  readonly present?: () => ShardCall<Req, Rep>;
}

/** Turns the outcome of a request into the result of its operation, which thus needs no promise of its own. */
export interface Completion<Rep, T> {
  succeeded(result: CallResult<Rep>): Maybe<T>;
  /** Without it, the operation fails with the error. */
  failed?(error: unknown): Maybe<T>;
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
export function callRetrying<Req, Rep extends ObjAnswer>(call: ShardCall<Req, Rep>): Promise<CallResult<Rep>> {
  return callCompleting(call, { succeeded: (result) => result });
}

/** As `callRetrying`, with the outcome passed to `completion`. */
export function callCompleting<Req, Rep extends ObjAnswer, T>(given: ShardCall<Req, Rep>, completion: Completion<Rep, T>): Promise<T> {
  const call = given.present?.() ?? given;
  const { obj, options, route } = call;
  const startedMs = performance.now();
  const totalMs = options.timeoutMs ?? OPERATION_TIMEOUT_MS;
  const dti = call.tx?.id ?? (call.write ? obj.cont.pool.system.hlc.get() : 0n);
  const attempts: Attempts<Req, Rep> = { given, dti, handle: obj.cont.handle, deadline: startedMs + totalMs, totalMs, last: undefined };
  try {
    const { shard, endpoint } = route ? route.address() : obj.address(call.group);
    const head = obj.head({ shard, flags: call.flags, apiFlags: call.apiFlags, dtiHlc: dti, epoch: options.epoch });
    attempts.last = { endpoint, route, head, deadlineMs: 0, unwatch: undefined };
    return attempt(call, attempts.last, attempts, startedMs).then(
      (result) => {
        attempts.last?.unwatch?.();
        const refusal = refusalIn(call, result.output);
        return refusal ? retryToEnd(attempts, completion, refusal) : completion.succeeded(result);
      },
      (error: unknown) => retryToEnd(attempts, completion, error),
    );
  } catch (error) {
    return retryToEnd(attempts, completion, error);
  }
}

/** An attempt. Its deadline is 0 until it is sent. */
interface Sent extends UnansweredAttempt {
  readonly route: ReplicaRoute | undefined;
  deadlineMs: number;
  /** Ends the watch of its route. */
  unwatch: (() => void) | undefined;
}

/** What the attempts of an operation have in common. */
interface Attempts<Req, Rep> {
  readonly given: ShardCall<Req, Rep>;
  readonly dti: bigint;
  readonly handle: Uuid;
  readonly deadline: number;
  readonly totalMs: number;
  last: Sent | undefined;
}

async function retryToEnd<Req, Rep extends ObjAnswer, T>(
  attempts: Attempts<Req, Rep>,
  completion: Completion<Rep, T>,
  firstError: unknown,
): Promise<T> {
  const { given, totalMs } = attempts;
  const unanswered: Sent[] = [];
  let result: CallResult<Rep>;
  attempts.last?.unwatch?.();
  try {
    result = await retry(attempts, unanswered, firstError);
  } catch (error) {
    if (given.write) writeFailed(given.obj.cont, unanswered);
    if (attempts.last && totalMs >= REPORTED_TIMEOUT_MS_MIN && Retry.isSilent(error))
      reportFailure(given.obj.cont.pool, attempts.last.endpoint.rank);
    if (!completion.failed) throw error;
    return completion.failed(error);
  }
  return completion.succeeded(result);
}

function attempt<Req, Rep>(call: ShardCall<Req, Rep>, sent: Sent, attempts: Attempts<Req, Rep>, nowMs: number): Promise<CallResult<Rep>> {
  const leftMs = Math.max(1, attempts.deadline - nowMs);
  const waiting = call.write ? failedWritesOver(call.obj.cont, sent.head, leftMs, call.options.signal) : undefined;
  if (waiting) return later(waiting, attempt, call, sent, attempts);
  const preceding = call.precede?.(sent.head, leftMs);
  return preceding ? later(preceding, send, call, sent, attempts) : send(call, sent, attempts, nowMs);
}

async function later<Req, Rep>(
  first: Promise<void>,
  step: typeof send,
  call: ShardCall<Req, Rep>,
  sent: Sent,
  attempts: Attempts<Req, Rep>,
): Promise<CallResult<Rep>> {
  await first;
  return step(call, sent, attempts, performance.now());
}

function send<Req, Rep>(call: ShardCall<Req, Rep>, sent: Sent, attempts: Attempts<Req, Rep>, nowMs: number): Promise<CallResult<Rep>> {
  const { endpoint, head } = sent;
  const { signal } = call.options;
  const { cart, meter } = call.obj.cont.pool.system;
  const timeoutMs = Math.max(1, Math.round(Math.min(attempts.deadline - nowMs, Math.max(ATTEMPT_TIMEOUT_MS_MIN, attempts.totalMs / 3))));
  if (call.write && !signal?.aborted) sent.deadlineMs = performance.now() + timeoutMs;
  const onStart = call.route?.watch && watch.bind(sent);
  const answer = cart.call(endpoint, call.rpc, call.make(head), { timeoutMs, data: call.data, sink: call.sink, signal, onStart });
  return meter ? metered(meter, call, (head.flags & ObjFlag.RESEND) !== 0, answer) : answer;
}

function watch(this: Sent, cancel: (error: DaosError) => void): void {
  this.unwatch = this.route?.watch?.(cancel);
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

/** Takes note of a reply. Returns `Overloaded` when the target asks to come again. */
function refusalIn<Req, Rep>(call: ShardCall<Req, Rep>, { mapVersion, enqueueId }: ObjAnswer): Overloaded | undefined {
  if (enqueueId !== 0) return new Overloaded(`${where(call)}: too many requests are queued on the target`, enqueueId);
  const { pool } = call.obj.cont;
  if (mapVersion > pool.map.version) pool.noteMapVersion(mapVersion);
  return undefined;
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

async function retry<Req, Rep extends ObjAnswer>(
  attempts: Attempts<Req, Rep>,
  unanswered: Sent[],
  firstError: unknown,
): Promise<CallResult<Rep>> {
  const { given, deadline, totalMs } = attempts;
  const { obj } = given;
  let call = given;
  let error = firstError;
  let { dti, handle } = attempts;
  let resend = call.write ? ObjFlag.RESEND : 0;
  let renamed = false;
  const undecided = given.tx?.undecided ?? new UndecidedAttempts();
  let damaged = 0;
  for (let retries = 1; ; retries++) {
    const turns = call.options.signal?.aborted !== true && call.route?.turnsFrom(error) === true;
    if (isDaosError(error, 'CSUM')) damaged++;
    const { last } = attempts;
    if (last?.deadlineMs && Retry.isUpdateUndecided(error)) undecided.add(last.head.mapVersion, last.endpoint, last.route?.participants);
    if (last?.deadlineMs && isDaosError(error, 'HG', 'TIMEDOUT', 'NOREPLY', 'CANCELED')) unanswered.push(last);
    if (!turns) checkFinal(call, error, damaged);
    if (isIdRefused(error)) {
      // made again under another id it could undo what others have written since
      if (!undecided.isEmpty)
        throw new DaosError(
          'EP_OLD',
          `${where(call)}: the outcome can no longer be determined; check whether it was applied before retrying`,
          {
            cause: error,
          },
        );
      // A new ID would pass the fence of a session that has replaced the modification's.
      if (call.flags & ObjFlag.LEASED)
        throw new DaosError('EP_RO', `${where(call)}: it is older than its session can be`, { cause: error });
      if (renamed) throw new DaosError('IO', `${where(call)}: the id of the modification was refused twice`, { cause: error });
      renamed = true;
      dti = obj.cont.pool.system.hlc.get();
      resend = 0;
    }
    const isHasty = turns || (Retry.needsMapRefresh(error) && retries === 1 && !call.write);
    const delay = isHasty ? 0 : delayMs(call.write, error, retries);
    if (performance.now() + delay >= deadline) throw gaveUp(call, error, retries, totalMs);
    await sleep(delay, call.options.signal);
    if (!turns && Retry.needsMapRefresh(error)) await refreshRoutes(obj.cont.pool, error, deadline, call.options.signal);
    if (isDaosError(error, 'NO_HDL'))
      await obj.cont.reconnect?.(handle, { timeoutMs: deadline - performance.now(), signal: call.options.signal });
    handle = obj.cont.handle;
    try {
      call = given.present?.() ?? given;
      const starving = retries >= STARVING_AFTER ? ObjFlag.MAYBE_STARVE : 0;
      const address = call.route ? call.route.address() : obj.address(call.group);
      const enqueueId = error instanceof Overloaded ? error.enqueueId : 0;
      const flags = call.flags | resend | starving;
      const {
        apiFlags,
        options: { epoch },
      } = call;
      const head = obj.head({ shard: address.shard, flags, apiFlags, dtiHlc: dti, enqueueId, epoch });
      if (performance.now() >= deadline) throw gaveUp(call, error, retries, totalMs);
      if (!undecided.isEmpty) {
        attempts.last = undefined;
        const appliedAt = await undecided.appliedAt(obj.cont.pool, address.endpoint, head, deadline, call.options.signal);
        // the reply to every modification is an `ObjAnswer`
        if (appliedAt !== undefined)
          return { output: { mapVersion: head.mapVersion, epoch: appliedAt, enqueueId: 0 } as Rep, data: NO_DATA };
      }
      const sent: Sent = (attempts.last = { endpoint: address.endpoint, route: call.route, head, deadlineMs: 0, unwatch: undefined });
      const result = await attempt(call, sent, attempts, performance.now()).finally(() => sent.unwatch?.());
      const refusal = refusalIn(call, result.output);
      if (refusal) throw refusal;
      return result;
    } catch (next) {
      error = next;
      if (call.write && !isIdRefused(error)) resend = ObjFlag.RESEND;
    }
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
