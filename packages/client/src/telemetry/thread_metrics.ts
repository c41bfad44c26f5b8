import { mkdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';

import { clientMessages } from '@daos/cart';
import { daosErrorFrom } from '@daos/common';
import { envBoolean, formatMetricCsv, getLogger, type Environment } from '@daos/gurt';
import { mapFile } from '@daos/native';

import type { Agent } from '../agent.js';
import { ClientMetrics } from './client_metrics.js';
import { METRICS_FILE_BYTES, isOfThread, metricsCells, newMetricsFile } from './metrics_file.js';

const DUMP_DIR_MODE = 0o770;
const log = getLogger('telem');

let ofThread: Promise<ClientMetrics | undefined> | undefined;

/**
 * The metrics of this thread, which all its attachments share; undefined unless the environment wants them and somebody
 * reads them: the agent, or who finds them in `D_CLIENT_METRICS_DUMP_DIR` later. Throws DER_INVAL for a switch that is none.
 */
export function threadMetrics(agent: Agent, system: string, env: Environment): Promise<ClientMetrics | undefined> | undefined {
  const dumpDir = env['D_CLIENT_METRICS_DUMP_DIR'] || undefined;
  if (!(switchOf(env) ?? dumpDir !== undefined)) return undefined;
  ofThread ??= start(agent, system, jobIdOf(env), dumpDir).then((metrics) => {
    if (!metrics) ofThread = undefined;
    return metrics;
  });
  return ofThread;
}

function switchOf(env: Environment): boolean | undefined {
  try {
    return envBoolean('D_CLIENT_METRICS_ENABLE', env) ?? envBoolean('D_CLIENT_METRICS_REGISTER', env);
  } catch (error) {
    throw daosErrorFrom(error);
  }
}

async function start(agent: Agent, system: string, jobId: string, dumpDir: string | undefined): Promise<ClientMetrics | undefined> {
  const thread = threadNumber();
  const memory = (await sharedMemory(agent, system, jobId, thread)) ?? (dumpDir === undefined ? undefined : newMetricsFile(jobId).buffer);
  if (!memory) return undefined;
  const metrics = ClientMetrics.start(metricsCells(memory));
  metrics.adopt(clientMessages());
  if (dumpDir !== undefined) process.once('exit', () => dump(metrics, dumpDir, jobId, thread));
  return metrics;
}

/** What the agent reads, too, as long as it wants; undefined, with the reason in the log, when there is no such thing. */
async function sharedMemory(agent: Agent, system: string, jobId: string, thread: number): Promise<ArrayBuffer | undefined> {
  try {
    const memory = mapFile(await agent.metricsFile(system, jobId, thread), METRICS_FILE_BYTES);
    metricsCells(memory);
    return memory;
  } catch (error) {
    log.warn(`daos_agent cannot export the metrics of this process: ${String(error)}`);
    return undefined;
  }
}

function dump(metrics: ClientMetrics, dir: string, jobId: string, thread: number): void {
  const name = thread === process.pid ? `${jobId}-${process.pid}` : `${jobId}-${process.pid}-${thread}`;
  const all = metrics.snapshot().map((metric) => (isOfThread(metric) ? { ...metric, path: `${thread}/${metric.path}` } : metric));
  try {
    mkdirSync(dir, { recursive: true, mode: DUMP_DIR_MODE });
    writeFileSync(join(dir, `${name.replaceAll('/', '_')}.csv`), formatMetricCsv(`${jobId}/${process.pid}`, all));
  } catch (error) {
    log.warn(`cannot save the metrics of this process: ${String(error)}`);
  }
}

/** What the environment says that this process is part of. */
export function jobIdOf(env: Environment): string {
  return env[env['DAOS_JOBID_ENV'] || 'DAOS_JOBID'] || env['DAOS_JOBID'] || `${hostname()}-${process.pid}`;
}

/** As the kernel numbers it; that of the first thread is the process's. */
function threadNumber(): number {
  return Number(readlinkSync('/proc/thread-self').split('/').at(-1));
}
