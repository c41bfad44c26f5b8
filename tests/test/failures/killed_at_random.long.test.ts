import { daosInit, type Container, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, poolQuery, poolReintegrate, systemQuery } from '@daos/control';
import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { FAST_DETECTION, TempSystem } from '../../src/index.js';
import { ReplicatedLoad } from './replicated_load.js';

const SERVERS = 3;
const OBJECTS = 8;
/** One copy more of everything; on one host, ranks are what fails apart. */
const PROPS = { rd_fac: '1', rd_lvl: '1' };
/** Some are back before the pool has noticed, others amid the movement of data, or when that is over. */
const AWAY_MS_MAX = 8000;
/** From the first to the second. */
const APART_MS_MAX = 2000;

describe('three servers', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;
  let cont: Container;
  let load: ReplicatedLoad | undefined;

  beforeAll(async () => {
    temp = await TempSystem.start({ servers: SERVERS, targets: 1, engineEnv: FAST_DETECTION });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'copies', props: PROPS });
    cont = await pool.contOpen('copies', { mode: 'rw' });
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  it.each(seedsOf('failures/killed_at_random', 1))(
    'heal by themselves and keep all that was acknowledged when some are killed and started again under load: DAOS_SEED=%d',
    async (seed) => {
      const random = seededRandom(seed);
      load = await ReplicatedLoad.start(cont, OBJECTS, load);
      const first = random.below(SERVERS);
      const second = (first + 1 + random.below(SERVERS - 1)) % SERVERS;
      const lost = (random.below(2) === 0 ? [first, second] : [first]).map((server, i) => ({
        server,
        fromMs: i * random.below(APART_MS_MAX),
        awayMs: random.below(AWAY_MS_MAX),
      }));
      const before = await incarnations();
      await Promise.all(
        lost.map(async ({ server, fromMs, awayMs }) => {
          await sleep(fromMs);
          await temp.system.killServer(server);
          await sleep(awayMs);
          temp.system.startServer(server);
        }),
      );
      await until(async () => {
        const now = await incarnations();
        return lost.every(({ server }) => now.get(server) !== undefined && now.get(server) !== before.get(server));
      }, 200);
      // nobody does anything until all copies are there; a rank that backs off after earlier seeds is reintegrated by hand then
      for (let ranks = await whole(load); ranks.length > 0; ranks = await whole(load)) {
        await until(async () => (await poolReintegrate(admin, 'tank', { ranks })).results.every(({ errored }) => !errored), 200);
      }
      const { writes } = load;
      await until(async () => (load as ReplicatedLoad).writes > writes, 200);
      expect(await load.stop()).toEqual([]);
      await load.verifyCopies();
    },
    300_000,
  );

  /** Of the joined engines, by server. */
  async function incarnations(): Promise<ReadonlyMap<number, bigint>> {
    const ports = temp.system.folder.readPlan().map(({ port }) => `127.0.0.1:${port}`);
    const { members } = await systemQuery(admin);
    return new Map(members.filter(({ state }) => state === 'joined').map(({ addr, incarnation }) => [ports.indexOf(addr), incarnation]));
  }

  /** Waits until all data have all their copies; resolves with the ranks that the pool does without. */
  async function whole(running: ReplicatedLoad): Promise<readonly number[]> {
    for (;;) {
      const info = await poolQuery(admin, 'tank', ['rebuild', 'disabled_engines', 'dead_engines']);
      const { derivedState, totalObjects = 0n } = info.rebuild ?? {};
      running.meetsMoves = derivedState === 'busy' && totalObjects > 0n;
      if (derivedState !== 'busy' && info.deadRanks?.size === 0) return [...(info.disabledRanks ?? [])];
      await sleep(200);
    }
  }
});

/** The test's own limit ends it when the condition never comes. */
function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
