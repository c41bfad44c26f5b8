import { DaosError } from '@daos/common';
import { formatTopology, readTopology, versionLine } from '@daos/control';
import { writeOutput } from '@daos/control/support';
import { prometheusText } from '@daos/gurt';

import type { LogSource } from '../context.js';

const METRICS_TIMEOUT_MS = 30_000;

/** Writes what this server says of itself: its version, the metrics of its engines, or the host's topology. */
export async function writeServerInfo({ harness }: Pick<LogSource, 'harness'>, what: string, folder: string): Promise<void> {
  switch (what) {
    case 'daos_server version':
      return writeOutput(folder, what, `${versionLine('DAOS Control Server')}\n`);
    case 'daos_metrics': {
      const ready = harness.instances.filter(({ state }) => state === 'Ready');
      if (ready.length === 0) throw new DaosError('UNREACH', 'no engine is running on this server: there are no metrics');
      for (const instance of ready) {
        const metrics = await instance.requireClient().readMetrics(METRICS_TIMEOUT_MS);
        await writeOutput(folder, `${what} -S ${instance.index}`, await prometheusText([{ labels: {}, metrics }]));
      }
      return;
    }
    case 'dump-topology':
      return writeOutput(folder, `daos_server ${what}`, formatTopology(readTopology()));
    default:
      throw new DaosError('INVAL', `this server does not run ${JSON.stringify(what)} for log collection`);
  }
}
