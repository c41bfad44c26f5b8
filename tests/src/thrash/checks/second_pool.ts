import { ABSENT, type Tree } from '../../simulation/workloads/history/ledger.js';
import { filesIn, treeWithAll } from '../model/files.js';
import { Violation } from '../model/violation.js';
import { PLAIN, SECOND_POOL, createTenantContainer, runAsTenant, tenantFilesOf } from '../system/second_pool.js';
import type { World } from '../world.js';

/** On a healthy and idle system: observes the second user's files, and returns them. */
export async function readSecondPool(world: World): Promise<Tree> {
  if (!world.configuration.hasSecondPool) return new Map();
  const startMs = world.nowMs();
  const files = await world.readTree(world.tenant, undefined, tenantFilesOf(world.configuration));
  world.contents.observe({ what: 'the second pool', files, startMs, endMs: world.nowMs() });
  return files;
}

/** Whatever has happened to the pool service, the second user has no access to `tank`. */
export async function checkIsolation({ servers }: World): Promise<void> {
  const error = await runAsTenant(servers.programs, 'daos container list tank').then(() => undefined, String);
  if (error === undefined) throw new Violation('refusal', 'the second user has listed the containers of tank');
  if (!error.includes('NO_PERM')) throw new Error(error);
}

/** Only a broken device may leave the container without redundancy unhealthy. It has to have all its data, unless that device is lost. */
export async function restorePlain(world: World, problem: string): Promise<void> {
  const { programs } = world.servers;
  if (!world.failures.hasBrokenDevice) throw new Violation('no recovery', `all ranks are back with their data, but ${problem}`);
  if (!world.failures.hasLostDevice)
    return void (await runAsTenant(programs, `daos container set-prop ${SECOND_POOL} ${PLAIN} status:healthy`));
  world.log(`${PLAIN} is created again: ${problem}`);
  const end = world.contents.begin(`the loss of ${PLAIN}`, treeWithAll(filesIn(PLAIN), ABSENT));
  world.conditions.begin(new RegExp(`^tenant \\w+ ${PLAIN}/`));
  await runAsTenant(programs, `daos container destroy --force ${SECOND_POOL} ${PLAIN}`);
  await createTenantContainer(programs, PLAIN);
  end('stored');
}
