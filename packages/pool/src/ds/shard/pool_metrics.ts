import type { Uuid } from '@daos/common';
import { telemetry, type Counter } from '@daos/gurt';

/** Where this thread's metrics of a pool are: a directory of their own, so that those of many pools have room. */
function directoryOf(pool: Uuid): string {
  return `pool/${pool}`;
}

export function openPoolMetrics(pool: Uuid): void {
  const directory = directoryOf(pool);
  if (!telemetry.find(directory)) telemetry.addEphemeralDirectory(directory);
}

/** All metrics of the pool go, whoever made them. */
export function closePoolMetrics(pool: Uuid): void {
  telemetry.remove(directoryOf(pool));
}

const PROCESSED = 'Total number of processed pool';
const SUCCESSFUL = 'Total number of successful container';

/** Operations of a pool's service that are counted, by the names of their RPCs; a query for space counts as such, too. */
const SERVICE_OPS = new Map([
  ['POOL_CONNECT', { name: 'pool_connect', description: `${PROCESSED} connect operations` }],
  ['POOL_DISCONNECT', { name: 'pool_disconnect', description: `${PROCESSED} disconnect operations` }],
  ['POOL_QUERY', { name: 'pool_query', description: `${PROCESSED} query operations` }],
  ['POOL_QUERY_SPACE', { name: 'pool_query_space', description: `${PROCESSED} query (with space) operations` }],
  ['POOL_EVICT', { name: 'pool_evict', description: 'Total number of pool handle evict operations' }],
  ['CONT_CREATE', { name: 'cont_create', description: `${SUCCESSFUL} create operations` }],
  ['CONT_OPEN', { name: 'cont_open', description: `${SUCCESSFUL} open operations` }],
  ['CONT_OPEN_BYLABEL', { name: 'cont_open', description: `${SUCCESSFUL} open operations` }],
  ['CONT_OPEN_RECONNECTING', { name: 'cont_open', description: `${SUCCESSFUL} open operations` }],
  ['CONT_OPEN_CELLS', { name: 'cont_open', description: `${SUCCESSFUL} open operations` }],
  ['CONT_CLOSE', { name: 'cont_close', description: `${SUCCESSFUL} close operations` }],
  ['CONT_QUERY', { name: 'cont_query', description: `${SUCCESSFUL} query operations` }],
  ['CONT_DESTROY', { name: 'cont_destroy', description: `${SUCCESSFUL} destroy operations` }],
  ['CONT_DESTROY_BYLABEL', { name: 'cont_destroy', description: `${SUCCESSFUL} destroy operations` }],
]);

type ServiceOp = NonNullable<ReturnType<typeof SERVICE_OPS.get>>;

function counterOf(pool: Uuid, { name, description }: ServiceOp): Counter {
  return telemetry.counter(`${directoryOf(pool)}/ops/${name}`, { description, unit: 'ops' });
}

/** What the system xstream tells of a pool that starts. Counters are there before anything happens: rates need their zeros. */
export function openSystemMetrics(pool: Uuid): void {
  openPoolMetrics(pool);
  telemetry.timestamp(`${directoryOf(pool)}/started_at`, { description: 'Last time the pool started' }).record();
  for (const op of SERVICE_OPS.values()) counterOf(pool, op);
}

/** Counts what the leader of a pool's service has done, if it is among what is counted and the pool is still here. */
export function countServiceOp(pool: Uuid, rpc: string): void {
  const op = SERVICE_OPS.get(rpc);
  if (op && telemetry.find(directoryOf(pool))) counterOf(pool, op).increment();
}
