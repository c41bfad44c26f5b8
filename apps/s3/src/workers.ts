// `--workers`: the primary process accepts the connections and serves the metrics, and each worker is a whole gateway.
import cluster, { type Worker } from 'node:cluster';
import { on } from 'node:events';

import { sumOfMetrics, type MetricValues } from '@daos/s3';

export interface Ports {
  readonly s3: number;
  readonly web: number | undefined;
}

/** A gateway in this process, or several in workers. */
export interface Service {
  readonly ports: Ports;
  metrics(): Promise<string>;
  /** Rejects when it ends by itself. */
  readonly failed: Promise<never>;
  /** Lets the requests in progress finish. */
  stop(): Promise<void>;
}

/** A message of a worker has one of these. */
interface Reports {
  readonly ports: Ports;
  readonly error: string;
  readonly metrics: MetricValues;
}

/** For a scrape, which then fails rather than report counters that have fallen. */
const METRICS_TIMEOUT_MS = 10_000;

/** In a worker. */
export function report(message: Partial<Reports>): Promise<unknown> {
  return new Promise((resolve) => process.send?.(message, resolve));
}

/** Starts workers with this process's arguments. One that ends fails the service, so that its supervisor restarts it. */
export async function startWorkers(count: number): Promise<Service> {
  const workers = Array.from({ length: count }, () => cluster.fork({ DAOS_PARENT_WATCH: '0' }).on('error', () => undefined));
  const exits = workers.map(
    (worker) => new Promise<string>((resolve) => worker.once('exit', (code, signal) => resolve(signal || `code ${code}`))),
  );
  const errors = workers.map((worker) => nextReport(worker, 'error'));
  const failed = Promise.race([...errors, ...exits.map(async (exit) => `a worker has ended with ${await exit}`)]).then((text) => {
    throw new Error(text);
  });
  failed.catch(() => undefined);
  const stop = async (): Promise<void> => {
    for (const { process: child } of workers) child.kill('SIGTERM');
    await Promise.all(exits);
  };
  let scrape: Promise<string> | undefined;
  const metrics = (): Promise<string> => (scrape ??= scrapeAll(workers).finally(() => (scrape = undefined)));
  try {
    const [ports = { s3: 0, web: undefined }] = await Promise.race([
      Promise.all(workers.map((worker) => nextReport(worker, 'ports'))),
      failed,
    ]);
    return { ports, metrics, failed, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function scrapeAll(workers: readonly Worker[]): Promise<string> {
  const signal = AbortSignal.timeout(METRICS_TIMEOUT_MS);
  const replies = workers.map((worker) => nextReport(worker, 'metrics', signal));
  for (const worker of workers) worker.send('metrics');
  return sumOfMetrics(await Promise.all(replies));
}

async function nextReport<Key extends keyof Reports>(worker: Worker, key: Key, signal?: AbortSignal): Promise<Reports[Key]> {
  for await (const [message] of on(worker, 'message', { signal }) as AsyncIterable<[Partial<Reports>]>) {
    if (message[key] !== undefined) return message[key];
  }
  throw new Error('a worker has disconnected');
}
