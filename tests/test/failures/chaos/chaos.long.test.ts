import type { ChildProcess } from 'node:child_process';
import { cp, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { daosInit, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, systemQuery } from '@daos/control';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { FAST_DETECTION, Runbook, TempSystem } from '../../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../../src/mounts.js';
import { FAULTS, restoreHealth, type ChaosWorld } from './faults.js';
import { ChaosLoad } from './load.js';

/** An erasure-coded group of three, and spares. */
const SERVERS = 5;
const KINDS = process.env['DAOS_TEST_CHAOS_KINDS']?.split(',') ?? Object.keys(FAULTS);
const COUNT = Number(process.env['DAOS_TEST_CHAOS_FAULTS'] ?? KINDS.length);
const FAULT_TIMEOUT_MS = 400_000;

const obstacle = mountObstacle();

(obstacle === undefined ? describe : describe.skip).each(seedsOf('failures/chaos', 1))('faults under load, DAOS_SEED=%d', (seed) => {
  const random = seededRandom(seed);
  const counts: Record<string, number> = {};
  let temp: TempSystem;
  let daos: Daos;
  let mount: ChildProcess;
  let world: ChaosWorld;
  let hasFailed = false;

  beforeAll(async () => {
    temp = await TempSystem.start({ servers: SERVERS, targets: 1, engineEnv: FAST_DETECTION });
    const container = ['--type=POSIX', '--properties=rd_fac:1,rd_lvl:rank'];
    expect(await temp.dmg(['pool', 'destroy', '--force', '--recursive', 'tank'])).toMatchObject({ code: 0 });
    expect(await temp.dmg(['pool', 'create', '--scm-size=64MiB', '--nvme-size=64MiB', 'tank'])).toMatchObject({ code: 0 });
    expect(await temp.daos(['container', 'create', 'tank', 'home', ...container])).toMatchObject({ code: 0 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    const admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    const pool = await daos.poolConnect('tank');
    const directory = join(temp.work, 'mount');
    mount = await mountAt(temp, directory, ['tank', 'home', '--disable-caching']);
    const load = await ChaosLoad.create(await pool.contOpen('home', { mode: 'rw' }), directory, seed);
    const addresses = temp.system.folder.readPlan().map(({ port }) => `127.0.0.1:${port}`);
    const victims = (await systemQuery(admin)).members.map(({ rank, addr }) => ({ rank, address: addr, server: addresses.indexOf(addr) }));
    world = { temp, admin, pool, load, random, victims, runbook: await Runbook.read(() => temp) };
  });
  afterAll(async () => {
    process.stdout.write(
      `chaos, seed ${seed}: ${JSON.stringify({ ...counts, ...world.load.counts, runbook: Object.fromEntries(world.runbook.uses) })}\n`,
    );
    if (hasFailed) {
      const logs = await mkdtemp(join(tmpdir(), 'daos-chaos-logs-'));
      await cp(temp.system.folder.logDir, logs, { recursive: true });
      process.stdout.write(`The logs of the servers and engines are in ${logs}\n`);
    }
    mount.kill('SIGINT');
    await ended(mount);
    world.admin.close();
    await daos.close();
    await temp.remove();
  });

  // Every kind occurs once in each round, in random order.
  const kinds: string[] = [];
  while (kinds.length < COUNT) {
    const left = [...KINDS];
    while (left.length > 0) kinds.push(...left.splice(random.below(left.length), 1));
  }

  it.each(kinds.slice(0, COUNT).map((kind) => [kind, random.below(SERVERS)] as const))(
    'fault %#, %s on server %d: no write is lost, no read is wrong, and health returns',
    async (kind, server) => {
      if (hasFailed) throw new Error('an earlier fault has left the system in an unknown state');
      hasFailed = true;
      await world.load.during(async () => {
        await FAULTS[kind]!(
          world,
          world.victims.find((victim) => victim.server === server)!,
        );
        await restoreHealth(world);
      });
      await world.load.checkAll();
      await world.load.verifyShards();
      counts[kind] = (counts[kind] ?? 0) + 1;
      hasFailed = false;
    },
    FAULT_TIMEOUT_MS,
  );
});
