import { isDaosError } from '@daos/common';
import { SOCKET_PROVIDER, providerNamed } from '@daos/common/internal';
import { telemetry, type Counter, type StatsGauge } from '@daos/gurt';

const PROVIDER = providerNamed(process.env['D_PROVIDER'] ?? '') ?? SOCKET_PROVIDER;

export type NetMetrics = ReturnType<typeof makeNetMetrics>;

/** Of this thread, by tag: its contexts of one tag count together. */
const byTag = new Map<number, NetMetrics>();

/**
 * What the contexts of one tag in this thread count, under DAOS's names: `CM_*` are RPCs as callers and handlers see them,
 * `hg/*` messages and transfers of long data.
 */
export function netMetrics(tag: number): NetMetrics {
  let metrics = byTag.get(tag);
  if (!metrics) byTag.set(tag, (metrics = makeNetMetrics(tag)));
  return metrics;
}

/** Messages of this thread's contexts that only call: they have tag 0. */
export interface ClientMessages {
  readonly requests: Counter;
  readonly responses: Counter;
}

export function clientMessages(): ClientMessages {
  const { sent, responses } = netMetrics(0);
  return { requests: sent, responses };
}

function makeNetMetrics(tag: number) {
  const counter = (name: string, description: string, unit: string): Counter => telemetry.counter(pathOf(name, tag), { description, unit });
  const metrics = {
    sent: counter('CM_RPC_SENT', 'Total number of RPCs sent', 'rpcs'),
    completed: counter('CM_RPC_COMPLETED', 'Total number of RPCs completed successfully', 'rpcs'),
    failed: counter('CM_RPC_COMPLETED_ERR', 'Total number of sent RPCs completed with error', 'rpcs'),
    timedOut: counter('CM_RPC_TIMEDOUT', 'Total number of timed out RPC send requests', 'rpcs'),
    received: counter('CM_RPC_RECV', 'Total number of RPCs received', 'rpcs'),
    replied: counter('CM_RPC_REPLIED', 'Total number of RPCs replied to', 'rpcs'),
    replyFailed: counter('CM_RPC_REPLY_FAILED', 'Total number of failed replies', 'rpcs'),
    forwarded: counter('CM_RPC_FWD', 'Total number of RPCs forwarded to another target', 'rpcs'),
    quotaExceeded: counter('CM_RPC_QUOTA_EXCEEDED', 'Total number of exceeded RPC quota events', 'events'),
    waiting: telemetry.gauge(pathOf('CM_RPC_WAITQ_DEPTH', tag), { description: 'Current count of enqueued RPCs', unit: 'rpcs' }),
    addressFailed: counter('CM_FAILED_ADDR', 'Total number of failed address resolution attempts', 'events'),
    lookupTimedOut: counter('CM_URI_LOOKUP_TIMEDOUT', 'Total number of timed out URI lookups', 'events'),
    corpcCreated: counter('CM_CORPC_CREATED', 'Total number of corpcs that were created', 'corpcs'),
    corpcCompleted: counter('CM_CORPC_COMPLETED', 'Total number of corpcs that were completed', 'corpcs'),
    corpcFailed: counter('CM_CORPC_COMPLETED_ERR', 'Total number of corpcs that completed with error', 'corpcs'),
    bulkCreated: counter('CM_BULK_CREATE', 'Total number of bulks created', 'bulks'),
    bulkFailed: counter('CM_BULK_CREATE_FAILED', 'Total number of bulks that failed to create', 'bulks'),
    bulkFreed: counter('CM_BULK_FREE', 'Total number of bulks that were freed', 'bulks'),
    bulks: counter('hg/bulks', 'Mercury-layer count of bulk transfers', 'bulks'),
    frames: counter('hg/frames_sent', 'Frames sent: requests, replies, bulk transfers and handshakes', 'frames'),
    sharedBytes: counter('hg/shared_bytes_sent', 'Data sent through shared memory instead of a socket', 'bytes'),
    responses: counter('hg/resp_recv', 'Mercury-layer count of RPC responses received', 'responses'),
    /** Of each open context: the RPCs that are on the wire or being served. */
    activeOf: new Set<() => number>(),
  };
  // there from the start: rates need their zeros
  uriLookups();
  const active = telemetry.gauge(pathOf('hg/active_rpcs', tag), { description: 'Mercury-layer count of active RPCs', unit: 'rpcs' });
  // a frame is a message, so these are known already: they cost nothing until somebody looks
  const copies = [
    [counter('hg/req_sent', 'Mercury-layer count of RPC requests sent', 'requests'), metrics.sent],
    [counter('hg/req_recv', 'Mercury-layer count of RPC requests received', 'requests'), metrics.received],
    [counter('hg/resp_sent', 'Mercury-layer count of RPC responses sent', 'responses'), metrics.replied],
  ] as const;
  telemetry.onRead(() => {
    for (const [copy, { total }] of copies) copy.set(total);
    let rpcs = 0;
    for (const activeNow of metrics.activeOf) rpcs += activeNow();
    active.set(rpcs);
  });
  return metrics;
}

/** What failure detection on the contexts of a tag learns about the network. */
export function swimMetrics(tag: number): { readonly delayMs: StatsGauge; readonly glitches: Counter } {
  return {
    delayMs: telemetry.statsGauge(pathOf('CM_SWIM_DELAY', tag), { description: 'SWIM delay measurements', unit: 'ms' }),
    glitches: telemetry.counter(pathOf('CM_NET_GLITCHES', tag), { description: 'Total number of network glitch errors', unit: 'errors' }),
  };
}

/** A call ended with an error. */
export function countFailure(metrics: NetMetrics, error: unknown): void {
  metrics.failed.increment();
  if (isDaosError(error, 'TIMEDOUT')) metrics.timedOut.increment();
}

/** Somebody asked where a rank is, this one or another. */
export function countUriLookup(isSelf: boolean): void {
  const { self, other } = uriLookups();
  (isSelf ? self : other).increment();
}

function uriLookups(): { readonly self: Counter; readonly other: Counter } {
  return {
    self: telemetry.counter('net/uri/lookup_self', { description: 'total number of URI requests for self' }),
    other: telemetry.counter('net/uri/lookup_other', { description: 'total number of URI requests for other ranks' }),
  };
}

function pathOf(name: string, tag: number): string {
  return `net/${PROVIDER}/${name}/ctx_${tag}`;
}
