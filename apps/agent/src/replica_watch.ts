import { pause } from '@daos/common';
import { followReplicas, type ControlClient, type ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';

/** The disks of one host are replaced within seconds. A cluster takes longer for a server, and has thousands of agents. */
const PERIOD_MS = { local: 5_000, remote: 300_000 };
const QUERY_TIMEOUT_MS = 10_000;

/** Keeps an idle agent in touch with a management service whose replicas move away from its access points. Never rejects. */
export async function watchReplicas(client: ControlClient, log: Pick<ControlLog, 'debug'>, signal: AbortSignal): Promise<void> {
  const { hostlist } = client.config;
  const isLocal = hostlist.length > 1 && hostlist.every((host) => /^(127\.|localhost\b)/.test(host));
  for (;;) {
    await pause(isLocal ? PERIOD_MS.local : PERIOD_MS.remote, signal);
    if (signal.aborted) return;
    await followReplicas(client, { timeoutMs: QUERY_TIMEOUT_MS, signal }).catch((error: unknown) => {
      log.debug(`cannot query the replicas of the management service: ${errorMessage(error)}`);
    });
  }
}
