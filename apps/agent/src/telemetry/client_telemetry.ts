import { isOfThread } from '@daos/client/telemetry';
import type { ControlLog } from '@daos/control';
import { MetricsEndpoint } from '@daos/control/metrics_endpoint';
import { errorMessage, prometheusText, type MetricSource } from '@daos/gurt';
import type { PeerCredentials } from '@daos/native';

import type { AgentConfig } from '../config.js';
import { ClientFiles, type CountedThread } from './client_files.js';
import { obtainMemoryDir } from './memory_dir.js';

const HOST = '0.0.0.0';
/** A process that ends is told about for so long at least: a scraper comes by every minute or more often. */
const RETAIN_MS_MIN = 60_000;
const PRUNE_INTERVAL_MS = 60_000;

/** Metrics of the clients on this host, for Prometheus. */
export class ClientTelemetry {
  private readonly pruning: NodeJS.Timeout;

  private constructor(
    private readonly files: ClientFiles,
    private readonly endpoint: MetricsEndpoint,
    retainMs: number,
  ) {
    this.pruning = setInterval(() => files.prune(Math.max(retainMs, RETAIN_MS_MIN)), PRUNE_INTERVAL_MS).unref();
  }

  /** Listens at the configuration's port. Undefined, with the reason in the log, when it cannot: clients do without. */
  static async start(config: AgentConfig, log: ControlLog): Promise<ClientTelemetry | undefined> {
    try {
      const files = new ClientFiles(obtainMemoryDir(config.runtime_dir));
      const endpoint = await MetricsEndpoint.listen(HOST, config.telemetry_port, () => prometheusText(files.read().flatMap(sourcesOf)));
      log.info(`telemetry exporter listening on ${HOST}:${config.telemetry_port}`);
      return new ClientTelemetry(files, endpoint, config.telemetry_retain);
    } catch (error) {
      log.error(errorMessage(error));
      return undefined;
    }
  }

  /** Path of the file in which a client's thread shall count. Throws as `ClientFiles.create`. */
  register(peer: PeerCredentials, thread: number, jobId: string): string {
    return this.files.create(peer, thread, jobId);
  }

  /** Clients go on counting; the next agent tells it. */
  async stop(): Promise<void> {
    clearInterval(this.pruning);
    await this.endpoint.close();
  }
}

/** Of a process's threads but the first, all metrics have the thread as a label, as some have it always. */
function sourcesOf({ pid, thread, jobId, metrics }: CountedThread): MetricSource[] {
  const ofProcess = { jobid: jobId, pid };
  const ofThread = { ...ofProcess, tid: thread };
  return [
    { owner: 'client', labels: ofThread, metrics: metrics.filter(isOfThread) },
    { owner: 'client', labels: thread === pid ? ofProcess : ofThread, metrics: metrics.filter((metric) => !isOfThread(metric)) },
  ];
}
