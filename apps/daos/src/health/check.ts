import type { Daos } from '@daos/client';
import { isDaosError } from '@daos/common';
import {
  DAOS_VERSION,
  RankSet,
  describeError,
  formatPoolQuery,
  formatTable,
  isPoolHealthy,
  poolInfoJson,
  silentPoolProblem,
  type PoolInfo,
} from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { damageSubject, dfsNameDamage, type NamedDamage } from '@daos/dfs/internal';

import { damageJson } from '../container/list_damage.js';
import { poolInfoOf } from '../pool/pool_info.js';
import { CONNECT_TIMEOUT_MS, connectPool, failAs, withDaos } from '../session.js';

/** For the paths of damaged objects; `daos container list-damage` has no limit. */
const SEARCH_MS = 10_000;

type ListedPool = Awaited<ReturnType<Daos['poolList']>>[number];
type CheckedPool = { readonly name: string } & (
  | { readonly info: PoolInfo; readonly damage: readonly NamedDamage[] }
  | { readonly error: string }
);

/** `daos health check`: the system, and the pools that this user may connect to. It fails when a pool has a problem. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { system, pools } = await withDaos(context, async (daos) => {
    const listed = await daos
      .poolList({ signal: context.signal, timeoutMs: CONNECT_TIMEOUT_MS })
      .catch(failAs('the management service does not list the pools (see dmg system leader-query)'));
    const checked = await Promise.all(listed.map((pool) => checkPool(daos, pool, context.signal)));
    return { system: daos.systemInfo(), pools: checked.filter((pool) => pool !== undefined) };
  });
  const ranks = new RankSet(system.rankUris.map(({ rank }) => rank));
  const head = `System ${system.name}: ranks ${ranks}, server version ${system.serverVersion}, client version ${DAOS_VERSION}\n`;
  const sections = pools.map((pool) => poolText(pool, context.options.verbose === true));
  context.io.print([head, ...(sections.length > 0 ? sections : ['No pools that this user may connect to.\n'])].join('\n'));
  const json = {
    system: { name: system.name, ranks: [...ranks], server_version: system.serverVersion, client_version: DAOS_VERSION },
    pools: pools.map((pool) =>
      'info' in pool ? { ...poolInfoJson(pool.info), damage: pool.damage.map(damageJson) } : { label: pool.name, error: pool.error },
    ),
  };
  const unhealthy = pools.filter((pool) => !isHealthy(pool)).map(({ name }) => name);
  if (unhealthy.length > 0) throw new VerbFailure(new Error(`pool ${unhealthy.join(', ')} is not healthy`), json);
  return { json };
}

/** Undefined when this user has no access to the pool. */
async function checkPool(daos: Daos, { uuid, label }: ListedPool, signal: AbortSignal): Promise<CheckedPool | undefined> {
  const name = label === '' ? uuid : label;
  const options = { signal, timeoutMs: CONNECT_TIMEOUT_MS };
  try {
    const pool = await connectPool(daos, uuid, 'ro', signal);
    const [found, health] = await Promise.all([pool.query(options), pool.health(options)]);
    const { objects } = health.problems.length > 0 ? await pool.damage(options) : { objects: [] };
    const damage = await dfsNameDamage(pool, objects, AbortSignal.any([signal, AbortSignal.timeout(SEARCH_MS)]));
    await pool.close();
    const isDegraded = found.isDegraded || health.isDegraded;
    return { name, damage, info: { ...poolInfoOf({ ...found, isDegraded }, { healthOnly: true }), health } };
  } catch (error) {
    if (signal.aborted) throw error;
    return isDaosError(error, 'NO_PERM') ? undefined : { name, error: describeError(error) };
  }
}

function isHealthy(pool: CheckedPool): boolean {
  return 'info' in pool && isPoolHealthy(pool.info);
}

function poolText(pool: CheckedPool, isVerbose: boolean): string {
  const title = `${pool.name}: ${isHealthy(pool) ? 'healthy' : 'not healthy'}\n`;
  if ('error' in pool) {
    const { text, command } = silentPoolProblem(pool.error);
    return `${title}- Problem: ${text}\n- Next command: ${command}\n`;
  }
  const rows = (pool.info.health?.containers ?? []).map(({ name, redundancyFactor, failures }) => ({
    Container: name,
    rd_fac: String(redundancyFactor),
    'Failures tolerated': failures < 0 ? 'unavailable' : String(failures),
  }));
  const table = isVerbose && rows.length > 0 ? formatTable(['Container', 'rd_fac', 'Failures tolerated'], rows) : '';
  const damage = pool.damage.map(
    (object) => `- Container ${object.label ?? object.container}, ${object.state}: ${damageSubject(object)}\n`,
  );
  return title + formatPoolQuery(pool.info) + damage.join('') + table;
}
