import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import {
  ControlClient,
  RankSet,
  loadControlConfig,
  poolDestroy,
  poolDrain,
  poolExclude,
  poolExtend,
  poolQuery,
  poolRebuildStart,
  poolRebuildStop,
  poolReintegrate,
  systemExclude,
  systemQuery,
  systemStart,
  systemStop,
  type PoolInfo,
} from '@daos/control';
import { seededRandom } from '@daos/gurt';
import { itLong, until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { ReplicatedLoad } from './replicated_load.js';

const RANKS = Array.from({ length: Number(process.env['DAOS_TEST_REBUILD_ENGINES'] ?? 4) }, (_, rank) => rank);
/** Each loses two ranks, one after the other. DAOS_TEST_REBUILD_ROUNDS=20 is a longer soak. */
const ROUNDS = Number(process.env['DAOS_TEST_REBUILD_ROUNDS'] ?? 1);
/** Says which ranks are lost. */
const SEED = Number(process.env['DAOS_SEED'] ?? 1);
const ROUND_MS = 300_000;
const OBJECTS = 8;
/** One copy more of everything; on one host, ranks are what fails apart. */
const PROPS = { rd_fac: '1', rd_lvl: '1' };

describe(`${RANKS.length} engines`, () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;

  beforeAll(async () => {
    // a rank leaves the system when it has been silent for 20 seconds, and the pool a second later
    const engineEnv = { CRT_EVENT_DELAY: '1', RDB_ELECTION_TIMEOUT: '3000' };
    temp = await TempSystem.start({ engines: RANKS.length, targets: 1, engineEnv });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  async function untilPool(pool: string, load: ReplicatedLoad, isReached: (info: PoolInfo) => boolean): Promise<PoolInfo> {
    let info!: PoolInfo;
    await until(async () => {
      info = await poolQuery(admin, pool, ['rebuild', 'disabled_engines']);
      load.meetsMoves = info.rebuild?.derivedState === 'busy' && (info.rebuild.totalObjects ?? 0n) > 0n;
      return isReached(info);
    }, 200);
    return info;
  }

  /** The rebuild has finished, with these ranks out of use. A pool that has shrunk may stay degraded. */
  const isWhole = (out: readonly number[]) => (info: PoolInfo) =>
    info.rebuild?.derivedState === 'done' &&
    (out.length > 0 || !info.rebuild.degraded) &&
    `${info.disabledRanks}` === `${new RankSet(out)}`;

  async function opened(pool: Pool): Promise<Container> {
    await pool.contCreate({ label: 'copies', props: PROPS });
    return pool.contOpen('copies', { mode: 'rw' });
  }

  it(
    'lose nothing when one is killed, and the next one as soon as its copies are restored, under load',
    async () => {
      const pool = await daos.poolConnect('tank');
      const cont = await opened(pool);
      const random = seededRandom(SEED);
      let load = await ReplicatedLoad.start(cont, OBJECTS);
      for (let round = 0; round < ROUNDS; round++) {
        const lost: number[] = [];
        while (lost.length < 2) {
          const left = RANKS.filter((rank) => !lost.includes(rank));
          const rank = left[random.below(left.length)] as number;
          lost.push(rank);
          await systemStop(admin, { ranks: `${rank}`, force: true });
          expect((await poolQuery(admin, 'tank', ['rebuild'])).rebuild?.degraded).toBe(true);
          // the engines find out about the first one, the administrator tells them of the second
          if (lost.length === 2) await systemExclude(admin, { ranks: `${rank}` });
          const { rebuild, serviceRanks } = await untilPool(
            'tank',
            load,
            (info) => isWhole(lost)(info) && !info.serviceRanks.includes(rank),
          );
          expect(rebuild).toMatchObject({ status: 0 });
          expect(serviceRanks.length).toBeGreaterThan(0);
          expect(await load.stop()).toEqual([]);
          load = await ReplicatedLoad.start(cont, OBJECTS, load);
        }
        await systemExclude(admin, { ranks: `${lost[1]}`, clear: true });
        await systemStart(admin, { ranks: lost.join(',') });
        await joined();
        // this races with the automatic reintegration; on a busy machine the reply may come too late, and the command is repeated
        while ((await poolReintegrate(admin, 'tank', { ranks: lost })).results.some(({ errored }) => errored));
        await untilPool('tank', load, isWhole([]));
      }
      expect(load.writes).toBeGreaterThan(0);
      expect(await load.stop()).toEqual([]);
      await pool.close();
    },
    ROUNDS * ROUND_MS,
  );

  itLong(
    'move data off a rank and to a new one while programs write, stop doing so when told, and go on',
    async () => {
      // room for what is written in less than a minute, however long data move
      const { code } = await temp.dmg(['pool', 'create', 'moves', '--scm-size=256MB', '--nvme-size=512MB', '--ranks=0-2']);
      expect(code).toBe(0);
      const pool = await daos.poolConnect('moves');
      const cont = await opened(pool);
      const load = await ReplicatedLoad.start(cont, OBJECTS);
      const share = (await roomOf('moves')) / 3;
      await expect(poolRebuildStop(admin, 'moves')).rejects.toThrow('DER_NONEXIST');
      await poolDrain(admin, 'moves', { ranks: [1] });
      await poolRebuildStop(admin, 'moves');
      expect((await untilPool('moves', load, ({ rebuild }) => rebuild?.derivedState === 'stopped')).disabledRanks?.toString()).toBe('');
      await poolRebuildStart(admin, 'moves');
      await untilPool('moves', load, isWhole([1]));
      expect(await roomOf('moves')).toBe(2 * share);
      await poolExtend(admin, 'moves', [3]);
      await untilPool('moves', load, isWhole([1]));
      expect(await roomOf('moves')).toBe(3 * share);
      expect((await poolQuery(admin, 'moves', [])).activeTargets).toBe(3);
      // by hand, too: what was on it is restored on the new one
      await poolExclude(admin, 'moves', { ranks: [0] });
      await untilPool('moves', load, isWhole([0, 1]));
      // they have kept their copies, and hear of what has changed
      expect((await temp.dmg(['pool', 'set-prop', 'moves', 'reintegration:incremental'])).code).toBe(0);
      while ((await poolReintegrate(admin, 'moves', { ranks: [0, 1] })).results.some(({ errored }) => errored));
      await untilPool('moves', load, isWhole([]));
      expect(load.writes).toBeGreaterThan(0);
      expect(await load.stop()).toEqual([]);
      await pool.close();
    },
    300_000,
  );

  itLong('restore what several pools had on a rank at the same time, and give up a pool that is destroyed amid that', async () => {
    const labels = ['kept', 'given_up', 'empty'];
    const loads = new Map<string, ReplicatedLoad>();
    const other = await daosInit({ agentDir: temp.system.agentDir });
    await poolDestroy(admin, 'moves', { force: true, recursive: true });
    for (const label of labels) {
      expect(await temp.dmg(['pool', 'create', label, '--scm-size=64MB', '--nvme-size=128MB', '--ranks=0-2'])).toMatchObject({ code: 0 });
      if (label !== 'empty')
        loads.set(label, await ReplicatedLoad.start(await opened(await (label === 'given_up' ? other : daos).poolConnect(label)), OBJECTS));
    }
    const [kept, givenUp] = [...loads.values()] as [ReplicatedLoad, ReplicatedLoad];
    await systemStop(admin, { ranks: '2', force: true });
    await systemExclude(admin, { ranks: '2' });
    await untilPool('given_up', givenUp, ({ rebuild }) => rebuild?.derivedState !== 'idle' && (rebuild?.totalObjects ?? 0n) > 0n);
    await poolDestroy(admin, 'given_up', { force: true, recursive: true });
    await expect(givenUp.stop()).rejects.toThrow('DER_');
    await untilPool('kept', kept, isWhole([2]));
    expect(await kept.stop()).toEqual([]);
    expect((await untilPool('empty', kept, isWhole([2]))).rebuild).toMatchObject({ status: 0, totalObjects: 0n });
    // nobody answers for a pool that is gone
    await other.close().catch(() => undefined);
  });

  /** In bytes, for all data together. */
  async function roomOf(pool: string): Promise<number> {
    const { tiers = [] } = await poolQuery(admin, pool, ['space']);
    return tiers.reduce((sum, { totalBytes }) => sum + Number(totalBytes), 0);
  }

  async function joined(): Promise<void> {
    await until(async () => (await systemQuery(admin)).members.every(({ state }) => state === 'joined'), 200);
  }
});
