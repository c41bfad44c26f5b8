import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';

import { DaosError } from '@daos/common';
import { systemRandom, type Random } from '@daos/gurt';
import { alignedBuffer } from '@daos/native';

import { DATA_BYTES_MAX } from '../limits.js';
import type { CallOptions, Endpoint, RpcCaller } from '../types.js';
import { SELF_TEST_CLOSE_SESSION, SELF_TEST_DATA, SELF_TEST_EMPTY, SELF_TEST_OPEN_SESSION } from './rpc.js';

export const SELF_TEST_IN_FLIGHT_MAX = 65_536;
export const SELF_TEST_REPETITIONS_MAX = 100_000_000;
/** Each has a histogram of about 35 KB. */
export const SELF_TEST_ENDPOINTS_MAX = 2_048;
/** Of all replies that are on the way together: each lands in memory of its own. */
export const SELF_TEST_REPLIES_BYTES_MAX = 256 * 1024 * 1024;
/** An hour, ns: longer than a call can take. */
const LATENCY_NS_MAX = 3_600_000_000_000;
const NS_PER_MS = 1e6;
const ALIGNMENT = 256;

export interface SelfTestOptions {
  readonly signal?: AbortSignal | undefined;
  readonly random?: Random | undefined;
  /** Last byte of the addresses of the sender's buffers, 0 to 255. Default: as they come. */
  readonly align?: number | undefined;
  /** Called after each call that succeeded, with its latency. */
  readonly onLatency?: ((ns: number) => void) | undefined;
  /** Called after each call that failed. */
  readonly onFailure?: ((error: unknown) => void) | undefined;
}

/** What a test sends, to whom, and how often. */
export interface SelfTestPlan {
  readonly sendBytes: number;
  readonly replyBytes: number;
  /** Calls per endpoint. */
  readonly repetitions: number;
  /** Calls on the way at a time, over all endpoints. */
  readonly inFlight: number;
  /** Endpoints in random order, not in turn. */
  readonly randomize: boolean;
  readonly endpoints: readonly Endpoint[];
}

/** Of the calls that succeeded, nanoseconds. All 0 when none did. */
export interface SelfTestLatency {
  readonly min: number;
  readonly p25: number;
  readonly median: number;
  readonly p75: number;
  readonly max: number;
  readonly mean: number;
  readonly deviation: number;
}

export interface SelfTestResult {
  readonly elapsedNs: number;
  readonly calls: number;
  readonly failures: number;
  /** Why the first call that failed did. */
  readonly failure?: string | undefined;
  readonly latency: SelfTestLatency;
  readonly endpoints: readonly {
    readonly rank: number;
    readonly tag: number;
    readonly failures: number;
    readonly latency: SelfTestLatency;
  }[];
}

interface Peer extends Endpoint {
  /** Undefined: nothing but empty calls, which need none. */
  session: number | undefined;
  failures: number;
  remaining: number;
  readonly latencies: RecordableHistogram;
  failure: string | undefined;
}

/** Throws DER_INVAL for a plan that cannot be run. */
export function selfTestCheck({ sendBytes, replyBytes, repetitions, inFlight, endpoints }: SelfTestPlan): void {
  const check = (what: string, value: number, min: number, max: number): void => {
    if (!Number.isInteger(value) || value < min || value > max) {
      throw new DaosError('INVAL', `self-test: ${what} is ${value}, expected ${min} to ${max}`);
    }
  };
  check('the size of a request', sendBytes, 0, DATA_BYTES_MAX);
  check('the size of a reply', replyBytes, 0, DATA_BYTES_MAX);
  check('the number of repetitions', repetitions, 1, SELF_TEST_REPETITIONS_MAX);
  check('the number of calls in flight', inFlight, 1, SELF_TEST_IN_FLIGHT_MAX);
  check('the number of endpoints', endpoints.length, 1, SELF_TEST_ENDPOINTS_MAX);
  check('the number of bytes of replies in flight', inFlight * replyBytes, 0, SELF_TEST_REPLIES_BYTES_MAX);
}

/**
 * Runs a test from here. A call that fails is counted; a session that cannot be opened counts as failure of all the
 * endpoint's calls. Rejects with DER_INVAL, or DER_CANCELED when `signal` is aborted.
 */
export async function selfTestRun(caller: RpcCaller, plan: SelfTestPlan, options: SelfTestOptions = {}): Promise<SelfTestResult> {
  const { signal } = options;
  selfTestCheck(plan);
  const peers = plan.endpoints.map(({ rank, tag }): Peer => ({
    rank,
    tag,
    session: undefined,
    failures: 0,
    failure: undefined,
    remaining: plan.repetitions,
    latencies: histogram(2),
  }));
  await Promise.all(peers.map((peer) => open(caller, plan, peer, signal)));
  const all = histogram(3);
  const started = performance.now();
  try {
    // aborted meanwhile, the sessions that did not open are no failures of their endpoints
    if (signal?.aborted) throw new DaosError('CANCELED', 'the self-test was cancelled');
    await drive(caller, plan, peers, all, options);
  } finally {
    await Promise.all(peers.map((peer) => close(caller, peer)));
  }
  return resultOf(plan, peers, all, Math.round((performance.now() - started) * NS_PER_MS));
}

async function open(caller: RpcCaller, { sendBytes, replyBytes }: SelfTestPlan, peer: Peer, signal?: AbortSignal): Promise<void> {
  if (sendBytes === 0 && replyBytes === 0) return;
  try {
    const { output } = await caller.call(peer, SELF_TEST_OPEN_SESSION, { sendBytes, replyBytes }, signal && { signal });
    peer.session = output.session;
  } catch (error) {
    peer.failure = (error as Error).message;
    peer.failures = peer.remaining;
    peer.remaining = 0;
  }
}

async function close(caller: RpcCaller, peer: Peer): Promise<void> {
  if (peer.session === undefined) return;
  // an endpoint that is gone has no session either
  await caller.call(peer, SELF_TEST_CLOSE_SESSION, { session: peer.session }).catch(() => undefined);
}

async function drive(
  caller: RpcCaller,
  plan: SelfTestPlan,
  peers: readonly Peer[],
  all: RecordableHistogram,
  { signal, random = systemRandom, align, onLatency, onFailure }: SelfTestOptions,
): Promise<void> {
  const { sendBytes, replyBytes, inFlight, randomize } = plan;
  const open = peers.filter(({ remaining }) => remaining > 0);
  const next = randomize ? inRandomOrder(open, random) : inTurn(open);
  const data = sendBytes > 0 ? [bufferOf(sendBytes, align).fill(1)] : undefined;
  const worker = async (): Promise<void> => {
    const options: CallOptions = {
      ...(data && { data }),
      ...(replyBytes > 0 && { sink: bufferOf(replyBytes, align) }),
      ...(signal && { signal }),
    };
    for (let peer = next(); peer !== undefined; peer = next()) {
      const started = performance.now();
      try {
        if (peer.session === undefined) await caller.call(peer, SELF_TEST_EMPTY, {}, options);
        else await caller.call(peer, SELF_TEST_DATA, { session: peer.session }, options);
      } catch (error) {
        signal?.throwIfAborted();
        peer.failure ??= (error as Error).message;
        peer.failures++;
        onFailure?.(error);
        // calls that fail at once, to a rank that there is not, would let nothing else run in this thread
        await new Promise((resolve) => setImmediate(resolve));
        continue;
      }
      const ns = Math.max(1, Math.round((performance.now() - started) * NS_PER_MS));
      peer.latencies.record(ns);
      all.record(ns);
      onLatency?.(ns);
    }
  };
  try {
    const calls = plan.repetitions * open.length;
    await Promise.all(Array.from({ length: Math.min(inFlight, calls) }, worker));
  } catch (error) {
    throw new DaosError('CANCELED', 'the self-test was cancelled', { cause: error });
  }
}

function bufferOf(bytes: number, align: number | undefined): Uint8Array {
  return align === undefined ? Buffer.allocUnsafe(bytes) : alignedBuffer(align + bytes, ALIGNMENT).subarray(align);
}

/** The next endpoint of a round that leaves out those that are done. */
function inTurn(peers: Peer[]): () => Peer | undefined {
  let at = 0;
  return () => {
    if (peers.length === 0) return undefined;
    at %= peers.length;
    const peer = peers[at] as Peer;
    if (--peer.remaining === 0) peers.splice(at, 1);
    else at++;
    return peer;
  };
}

function inRandomOrder(peers: Peer[], random: Random): () => Peer | undefined {
  return () => {
    if (peers.length === 0) return undefined;
    const at = random.below(peers.length);
    const peer = peers[at] as Peer;
    if (--peer.remaining === 0) peers.splice(at, 1);
    return peer;
  };
}

function resultOf({ repetitions }: SelfTestPlan, peers: readonly Peer[], all: RecordableHistogram, elapsedNs: number): SelfTestResult {
  const failures = peers.reduce((sum, peer) => sum + peer.failures, 0);
  return {
    elapsedNs,
    calls: repetitions * peers.length - failures,
    failures,
    failure: peers.find(({ failure }) => failure !== undefined)?.failure,
    latency: latencyOf(all),
    endpoints: peers.map(({ rank, tag, failures: failed, latencies }) => ({ rank, tag, failures: failed, latency: latencyOf(latencies) })),
  };
}

function histogram(figures: number): RecordableHistogram {
  return createHistogram({ lowest: 1, highest: LATENCY_NS_MAX, figures });
}

function latencyOf(latencies: RecordableHistogram): SelfTestLatency {
  if (latencies.count === 0) return { min: 0, p25: 0, median: 0, p75: 0, max: 0, mean: 0, deviation: 0 };
  const at = (percentile: number): number => latencies.percentile(percentile);
  return {
    min: latencies.min,
    p25: at(25),
    median: at(50),
    p75: at(75),
    max: latencies.max,
    mean: Math.round(latencies.mean),
    deviation: Math.round(latencies.stddev),
  };
}
