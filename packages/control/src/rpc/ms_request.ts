import { DaosError } from '@daos/common';
import type { UnaryMethod } from '@daos/proto';

import { CONNECTION_FAULTS, faultRpcTimeout } from '../client_faults.js';
import { Fault, isFault } from '../fault.js';
import { NotLeaderError, NotReplicaError, RpcStatusError, Sentinel } from '../wire_error.js';
import { ReplyLostFault } from './connection_fault.js';
import { backoffMs, formatDuration, type Timing } from './timing.js';
import { CallTimeoutError, type RpcTransport } from './transport.js';

export const MS_TIMEOUT_MS_DEFAULT = 5 * 60_000;
/** So many servers are asked at once for the way to the leader. */
const HOSTS_ASKED_MAX = 5;
/** After the first success the other servers get so much longer: a silent one must not hold up what is known. */
const LATECOMERS_MS = 500;
const FAULT_HARNESS_NOT_STARTED = 610;
const FAULT_DATA_PLANE_NOT_STARTED = 611;
const GRPC_UNIMPLEMENTED = 12;

/** A request to the management service, wherever its leader is. */
export interface MsRequest<Req, Resp> {
  /** Name of the message, for the text of a timeout: `SystemQueryReq`. */
  readonly name: string;
  readonly method: UnaryMethod<Req, Resp>;
  readonly message: Req;
  /** Time for all tries together; 5 minutes when absent. */
  readonly timeoutMs?: number | undefined;
  readonly tryTimeoutMs?: number | undefined;
  /** Base of the pause between tries. */
  readonly intervalMs?: number | undefined;
  readonly triesMax?: number | undefined;
  /** Whether this failure of try number `attempt` (from 0) is worth another try, beyond what the loop itself retries. */
  readonly canRetry?: ((error: unknown, attempt: number) => boolean) | undefined;
  /** A failure of try number `attempt` that is in truth a success: its answer ends the loop. */
  readonly acceptError?: ((error: unknown, attempt: number) => Resp | undefined) | undefined;
  /**
   * A second execution could do harm, so a connection that is lost after the request was sent ends it with a `ReplyLostFault`. Other
   * requests are idempotent, and are sent again.
   */
  readonly atMostOnce?: boolean | undefined;
  /** Do not wait for a management service that is not running. */
  readonly failOnUnavailable?: boolean | undefined;
}

export interface MsContext {
  readonly transport: RpcTransport;
  /** Servers of the configuration, with ports. */
  readonly hosts: readonly string[];
  /** Servers to ask when those cannot be reached: replicas can move to servers that the configuration does not name. */
  readonly otherHosts?: () => readonly string[];
  /** A reply has named these replicas. */
  readonly onRedirect?: (hosts: readonly string[]) => void;
  readonly controlPort: number;
  readonly timing: Timing;
  readonly signal?: AbortSignal | undefined;
}

/** None of the asked servers could be reached. */
export class MsUnreachableError extends Error {
  override readonly name = 'MsUnreachableError';
  constructor(readonly fault: Fault) {
    super(`${fault.message}: unable to contact the DAOS Management Service`, { cause: fault });
  }
}

/** True when the management service exists but cannot answer yet. */
export function isUnavailable(error: unknown): boolean {
  if (isFault(error, FAULT_DATA_PLANE_NOT_STARTED)) return true;
  return hasSentence(error, Sentinel.RAFT_UNAVAILABLE) || hasSentence(error, Sentinel.STEP_UP);
}

/** True when no storage of the system has been formatted yet. */
export function isUninitialized(error: unknown): boolean {
  return hasSentence(error, Sentinel.UNINITIALIZED);
}

export function hasSentence(error: unknown, sentence: string): boolean {
  return error instanceof Error && error.message.includes(sentence);
}

/** Runs one request: finds the leader, follows redirections, retries what may pass, keeps to the deadline. */
export async function invokeMs<Req, Resp>(context: MsContext, request: MsRequest<Req, Resp>): Promise<Resp> {
  let start = pickHosts(context, context.hosts);
  const unreachable = new Set<string>();
  const timeoutMs = request.timeoutMs ?? MS_TIMEOUT_MS_DEFAULT;
  const deadlineMs = context.timing.nowMs() + timeoutMs;
  const triesMax = request.triesMax ?? Number.POSITIVE_INFINITY;
  let hosts = start;
  let last: unknown;
  for (let attempt = 0; attempt < triesMax; attempt++) {
    const leftMs = deadlineMs - context.timing.nowMs();
    if (leftMs <= 0) break;
    const outcome = await askAll(context, request, hosts, leftMs);
    if ('response' in outcome) return outcome.response;
    // Followers still name a leader that has just lost its storage.
    const isHintStale = last instanceof NotLeaderError && last.leaderHint !== '' && isUninitialized(outcome.error);
    last = outcome.error;
    const accepted = request.acceptError?.(last, attempt);
    if (accepted !== undefined) return accepted;
    if (sameHosts(hosts, start) && isUnreachable(last)) start = nextStart(context, start, unreachable);
    const next = isHintStale ? start : nextHosts(context, request, last, attempt, start, hosts);
    if (!next) throw last;
    hosts = next;
    const pauseMs = backoffMs(attempt, () => context.timing.random(), request.intervalMs);
    if (context.timing.nowMs() + pauseMs >= deadlineMs) break;
    await context.timing.sleep(pauseMs, context.signal);
  }
  if (context.timing.nowMs() < deadlineMs && Number.isFinite(triesMax)) {
    throw new Error('max retries exceeded', { cause: last });
  }
  throw faultRpcTimeout(request.name, formatDuration(timeoutMs));
}

/** After `start` could not be reached: servers that were not tried yet. When there are none, a further round begins with the same. */
function nextStart(context: MsContext, start: readonly string[], unreachable: Set<string>): readonly string[] {
  for (const host of start) unreachable.add(host);
  const known = new Set([...context.hosts, ...withPorts(context, context.otherHosts?.() ?? [], [])]);
  const untried = [...known].filter((host) => !unreachable.has(host));
  if (untried.length > 0) return pickHosts(context, untried);
  unreachable.clear();
  return start;
}

function isUnreachable(error: unknown): boolean {
  return isFault(error, ...CONNECTION_FAULTS) || error instanceof CallTimeoutError;
}

/** At most five different servers, at random: no server is everybody's first. */
function pickHosts(context: MsContext, hosts: readonly string[]): readonly string[] {
  const left = [...hosts];
  const picked: string[] = [];
  while (left.length > 0 && picked.length < HOSTS_ASKED_MAX) {
    picked.push(...left.splice(Math.floor(context.timing.random() * left.length), 1));
  }
  return picked;
}

type Outcome<Resp> = { readonly response: Resp } | { readonly error: unknown };

async function askAll<Req, Resp>(
  context: MsContext,
  request: MsRequest<Req, Resp>,
  hosts: readonly string[],
  leftMs: number,
): Promise<Outcome<Resp>> {
  const timeoutMs = Math.min(leftMs, request.tryTimeoutMs ?? leftMs);
  const enough = new AbortController();
  const signal = context.signal ? AbortSignal.any([context.signal, enough.signal]) : enough.signal;
  const options = { timeoutMs, signal };
  const calls = hosts.map(async (host) => checkStatus(await context.transport.call(host, request.method, request.message, options)));
  const results = await settledOrEnough(calls);
  enough.abort(new Error('another server has responded'));
  context.signal?.throwIfAborted();
  for (const result of results) {
    const error: unknown = result.status === 'rejected' && result.reason;
    if (error instanceof NotLeaderError || error instanceof NotReplicaError) context.onRedirect?.(error.replicas);
  }
  const outcome = pickOutcome(results);
  if (request.atMostOnce && 'error' in outcome) {
    // A follower's redirection must not hide that the leader may have executed the request.
    for (const result of results) if (result.status === 'rejected' && result.reason instanceof ReplyLostFault) throw result.reason;
  }
  return outcome;
}

/** Outcomes of all calls, or, some time after the first success, of those that have one by then. */
function settledOrEnough<Resp>(calls: readonly Promise<Resp>[]): Promise<PromiseSettledResult<Resp>[]> {
  if (calls.length === 0) return Promise.resolve([]);
  return new Promise((resolve) => {
    const results: PromiseSettledResult<Resp>[] = [];
    let timer: NodeJS.Timeout | undefined;
    const note = (result: PromiseSettledResult<Resp>): void => {
      results.push(result);
      if (results.length === calls.length) {
        clearTimeout(timer);
        resolve(results);
      } else if (result.status === 'fulfilled') timer ??= setTimeout(() => resolve([...results]), LATECOMERS_MS);
    };
    for (const call of calls) {
      call.then(
        (value) => note({ status: 'fulfilled', value }),
        (reason: unknown) => note({ status: 'rejected', reason }),
      );
    }
  });
}

/** Servers fail a call whose response carries a status; a response that still has one is treated alike. */
function checkStatus<Resp>(response: Resp): Resp {
  const status = (response as { status?: unknown }).status;
  if (typeof status === 'number' && status !== 0) throw DaosError.fromStatus(status);
  return response;
}

/** The newest success; without one the most telling failure: what a server said before how one could not be reached. */
function pickOutcome<Resp>(results: readonly PromiseSettledResult<Resp>[]): Outcome<Resp> {
  let best: { response: Resp; version: bigint } | undefined;
  let answered: unknown;
  let unreachable: unknown;
  for (const result of results) {
    if (result.status === 'fulfilled') {
      const version = (result.value as { dataVersion?: bigint }).dataVersion ?? 0n;
      if (!best || version > best.version) best = { response: result.value, version };
    } else if (isUnreachable(result.reason)) {
      unreachable = result.reason;
    } else if (worthOf(result.reason) >= worthOf(answered)) answered = result.reason;
  }
  if (best) return { response: best.response };
  return { error: answered ?? unreachable ?? new Error('no server to send the request to') };
}

/**
 * A known leader is worth more than any other failure. Next comes a lasting fault: replicas without the database never learn of a leader,
 * and would hide it until the timeout.
 */
function worthOf(error: unknown): number {
  if (error instanceof NotLeaderError) return error.leaderHint === '' ? 2 : 4;
  if (error instanceof Fault && !isFault(error, FAULT_HARNESS_NOT_STARTED, FAULT_DATA_PLANE_NOT_STARTED)) return 3;
  return error instanceof NotReplicaError ? 1 : 0;
}

/** Whom to ask next after a failure, or undefined when it is final. Throws what is final in other words. */
function nextHosts<Req, Resp>(
  context: MsContext,
  request: MsRequest<Req, Resp>,
  error: unknown,
  attempt: number,
  start: readonly string[],
  hosts: readonly string[],
): readonly string[] | undefined {
  if (request.canRetry?.(error, attempt)) return start;
  if (error instanceof NotLeaderError) {
    return withPorts(context, error.leaderHint === '' ? error.replicas : [error.leaderHint], hosts);
  }
  if (error instanceof NotReplicaError) return withPorts(context, error.replicas, hosts);
  // A redirection may have led to an address that has vanished.
  if (error instanceof CallTimeoutError) return start;
  if (error instanceof RpcStatusError && error.code === GRPC_UNIMPLEMENTED) return undefined;
  if (isUnavailable(error)) return request.failOnUnavailable ? undefined : hosts;
  if (isFault(error, ...CONNECTION_FAULTS)) {
    // A redirection may have led to a dead server; the configured ones may know better.
    if (!sameHosts(hosts, start)) return start;
    throw new MsUnreachableError(error);
  }
  return undefined;
}

function withPorts(context: MsContext, addresses: readonly string[], otherwise: readonly string[]): readonly string[] {
  if (addresses.length === 0) return otherwise;
  return addresses.map((address) => (/:\d+$/.test(address) ? address : `${address}:${context.controlPort}`));
}

function sameHosts(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((host) => b.includes(host));
}
