import { setMaxListeners } from 'node:events';
import { createHistogram, type Histogram } from 'node:perf_hooks';

import { cartClient, selfTestCheck, selfTestRun, type Endpoint, type RpcCaller, type SelfTestPlan } from '@daos/cart';
import { DaosError } from '@daos/common';
import { RankSet, describeError, formatBinaryBytes, formatEntity, formatTable } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';

import { withDaos } from '../session.js';

const SIZE_BYTES_DEFAULT = 1024;
const REPETITIONS_DEFAULT = 10_000;
const IN_FLIGHT_DEFAULT = 16;
const SUMMARY = 'Client/Server Network Test Summary';

interface Measurement {
  readonly endpoint: string;
  readonly rpcsPerSecond: number;
  /** Requests and replies together. */
  readonly bytesPerSecond: number;
  readonly latencyNs: Histogram;
}

/** `daos health net-test`: one endpoint after the other, so that each has the client's link to itself. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { rankUris, tls } = await withDaos(context, async (daos) => daos.systemInfo());
  const plan = planOf(context, new RankSet(rankUris.map(({ rank }) => rank)));
  context.io.print(`${parametersText(context, plan)}\nStarting non-destructive network test (duration depends on performance)...\n\n`);
  const measured: Measurement[] = [];
  const failures: { readonly endpoint: string; readonly error: string }[] = [];
  const cart = cartClient(tls && { tls });
  try {
    cart.setGroup(rankUris);
    for (const endpoint of plan.endpoints) {
      try {
        measured.push(await measure(cart, plan, endpoint, context.signal));
      } catch (error) {
        context.signal.throwIfAborted();
        failures.push({ endpoint: endpointText(endpoint), error: describeError(error) });
      }
    }
  } finally {
    await cart.close();
  }
  context.io.print(summaryText(context, measured));
  const { sendBytes, replyBytes, repetitions, inFlight } = plan;
  const configuration = { send_size: sendBytes, reply_size: replyBytes, repetitions, max_inflight_rpcs: inFlight };
  const json = { configuration, results: measured.map(measurementJson), failures };
  if (failures.length === 0) return { json };
  throw new VerbFailure(new Error(failures.map(({ endpoint, error }) => `endpoint ${endpoint} failed: ${error}`).join('; ')), json);
}

function planOf({ options }: VerbContext, members: RankSet): SelfTestPlan {
  const ranks = (options.ranks as readonly number[] | undefined) ?? members.ranks;
  const unknown = new RankSet(ranks.filter((rank) => !members.ranks.includes(rank)));
  if (unknown.size > 0) throw new DaosError('INVAL', `the system has no joined rank ${unknown}; its ranks are ${members}`);
  const tags = (options.tags as readonly number[] | undefined) ?? [0];
  const bytes = Number(options.size ?? SIZE_BYTES_DEFAULT);
  const plan = {
    sendBytes: bytes,
    replyBytes: bytes,
    repetitions: Number(options.repCount ?? REPETITIONS_DEFAULT),
    inFlight: Number(options.maxInflight ?? IN_FLIGHT_DEFAULT),
    randomize: false,
    endpoints: ranks.flatMap((rank) => tags.map((tag) => ({ rank, tag }))),
  };
  selfTestCheck(plan);
  return plan;
}

/** Stops at the first RPC that fails: thousands more would each wait for their timeout. */
async function measure(cart: RpcCaller, plan: SelfTestPlan, endpoint: Endpoint, interrupted: AbortSignal): Promise<Measurement> {
  const failed = new AbortController();
  const signal = AbortSignal.any([interrupted, failed.signal]);
  // every RPC in flight listens
  setMaxListeners(0, signal);
  const latencyNs = createHistogram();
  const options = { signal, onLatency: (ns: number) => latencyNs.record(ns), onFailure: (error: unknown) => failed.abort(error) };
  const { calls, elapsedNs, failure } = await selfTestRun(cart, { ...plan, endpoints: [endpoint] }, options).finally(() =>
    signal.throwIfAborted(),
  );
  if (failure !== undefined) throw new Error(failure);
  const rpcsPerSecond = (calls * 1e9) / Math.max(1, elapsedNs);
  return { endpoint: endpointText(endpoint), rpcsPerSecond, bytesPerSecond: rpcsPerSecond * (plan.sendBytes + plan.replyBytes), latencyNs };
}

function endpointText({ rank, tag }: Endpoint): string {
  return `${rank}:${tag}`;
}

function parametersText({ options }: VerbContext, { endpoints, sendBytes, replyBytes, repetitions }: SelfTestPlan): string {
  return formatEntity('Client/Server Network Test Parameters', [
    ['Servers', options.ranks === undefined ? 'All' : new RankSet(endpoints.map(({ rank }) => rank)).toRangedString()],
    ['Send RPC Size', formatBinaryBytes(BigInt(sendBytes))],
    ['Reply RPC Size', formatBinaryBytes(BigInt(replyBytes))],
    ['RPCs Per Server', String(repetitions)],
  ]);
}

/** A list for one endpoint, a table for several. */
function summaryText({ options }: VerbContext, measured: readonly Measurement[]): string {
  const ms = (ns: number): string => `${(ns / 1e6).toFixed(2)}ms`;
  const rows = measured.map(({ endpoint, rpcsPerSecond, bytesPerSecond, latencyNs }) => ({
    'Server Endpoint': endpoint,
    'RPC Throughput': `${rpcsPerSecond.toFixed(2)} RPC/s`,
    'RPC Bandwidth':
      options.bytes === true ? `${(bytesPerSecond / 1e6).toFixed(2)} MB/s` : `${((bytesPerSecond * 8) / 1e6).toFixed(2)} Mbps`,
    'Average Latency': ms(latencyNs.mean),
    '95% Latency': ms(latencyNs.percentile(95)),
    '99% Latency': ms(latencyNs.percentile(99)),
    ...(options.verbose === true && {
      'Min Latency': ms(latencyNs.min),
      'Median Latency': ms(latencyNs.percentile(50)),
      'Max Latency': ms(latencyNs.max),
    }),
  }));
  const [first] = rows;
  if (!first) return '';
  return rows.length === 1
    ? formatEntity(SUMMARY, Object.entries(first))
    : formatEntity(SUMMARY, []) + formatTable(Object.keys(first), rows);
}

function measurementJson({ endpoint, rpcsPerSecond, bytesPerSecond, latencyNs }: Measurement): object {
  const { min, max, mean } = latencyNs;
  const [median, p95, p99] = [50, 95, 99].map((percent) => latencyNs.percentile(percent));
  return {
    endpoint,
    rpcs: latencyNs.count,
    rpcs_per_second: rpcsPerSecond,
    bytes_per_second: bytesPerSecond,
    latency_ns: { min, mean, median, p95, p99, max },
  };
}
