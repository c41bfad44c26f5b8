import { poolList, poolQuery, poolScrub, type ControlClient, type PoolInfo } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import type { PoolScrubResp } from '@daos/proto/mgmt/pool';

import { POOL_LABEL } from './defaults.js';

/** What the servers say of one pool, or why they have not. */
export type PoolReport = { readonly name: string } & (
  | { readonly info: PoolInfo; readonly scrub: PoolScrubResp | undefined; readonly error?: undefined }
  | { readonly error: string; readonly info?: undefined; readonly scrub?: undefined }
);

export async function poolNames(client: ControlClient, options: { readonly timeoutMs?: number } = {}): Promise<string[]> {
  const { pools } = await poolList(client, { noQuery: true }, options);
  return pools.flatMap(({ label, uuid, state }) => (state === 'Ready' ? label || uuid : []));
}

/** The default pool comes first, also if the management service does not respond. The health of a pool includes its damage. */
export async function queryPools(client: ControlClient, timeoutMs: number): Promise<[PoolReport, ...PoolReport[]]> {
  const query = async (name: string): Promise<PoolReport> => {
    try {
      const [info, scrub] = await Promise.all([
        poolQuery(client, name, ['space', 'rebuild', 'enabled_engines', 'disabled_engines', 'dead_engines'], { timeoutMs, health: true }),
        poolScrub(client, name, 'query', { timeoutMs }).catch(() => undefined),
      ]);
      return { name, info, scrub };
    } catch (error) {
      return { name, error: errorMessage(error) };
    }
  };
  const queryOthers = async (): Promise<PoolReport[]> => {
    const names = await poolNames(client, { timeoutMs }).catch(() => []);
    return Promise.all(names.filter((name) => name !== POOL_LABEL).map(query));
  };
  const [first, others] = await Promise.all([query(POOL_LABEL), queryOthers()]);
  return [first, ...others];
}
