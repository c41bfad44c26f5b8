import type { Uuid } from '@daos/common';
import { telemetry } from '@daos/gurt';

import type { RebuildState } from './types.js';

/** States by the numbers of `rs_state`. */
const STATES: Readonly<Record<RebuildState['state'], number>> = { busy: 0, idle: 1, done: 2 };

/**
 * What the leader knows of the movement of a pool's data, for as long as it leads, under the names of `daos_rebuild_status`; other replicas
 * have zeros. `state` is asked for when metrics are read. Returns what ends it.
 */
export function showRebuildMetrics(pool: Uuid, state: () => RebuildState): () => void {
  const directory = `pool/${pool}/rebuild`;
  const refresh = (): void => {
    const { version, seconds, errorStatus, found, objects, records, bytes, state: name } = state();
    const gauge = (path: string, description: string, value: number, unit = ''): void => {
      telemetry.gauge(`${directory}/${path}`, { description, unit }).set(value);
    };
    gauge('version', 'Pool map version of the rebuild', version);
    gauge('state', 'Rebuild state: 0 in progress, 1 not started, 2 completed', STATES[name]);
    gauge('errno', 'First error of the rebuild, as a positive DER number', Math.abs(errorStatus));
    gauge('seconds', 'Duration of the rebuild', seconds, 's');
    gauge('toberb_obj_nr', 'Objects to be rebuilt', found);
    gauge('obj_nr', 'Objects rebuilt', objects);
    gauge('rec_nr', 'Records rebuilt', records);
    gauge('size', 'Bytes rebuilt', bytes, 'bytes');
  };
  refresh();
  const stopReading = telemetry.onRead(refresh);
  return () => {
    stopReading();
    telemetry.reset(directory);
  };
}
