import { daosInit, type Daos } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const CLIENTS = 4;
/** Per client. The more there are, the more likely a reply is lost. */
const CONTAINERS = Number(process.env['DAOS_TEST_CONTAINERS'] ?? 1000) / CLIENTS;
/** Per client: each has to find the new leader, however many it had created before. */
const CONTAINERS_AFTER_KILL = 10;

/** Creates its containers one after another. */
class Creator {
  readonly uuids = new Map<string, string>();
  private wanted = Infinity;

  constructor(
    private readonly daos: Daos,
    private readonly name: string,
  ) {}

  async run(): Promise<void> {
    const pool = await this.daos.poolConnect('tank');
    for (let number = 0; number < this.wanted; number++) {
      const label = `${this.name}-${number}`;
      this.uuids.set(label, await pool.contCreate({ label }));
    }
  }

  /** Lets `run` end. */
  leaderKilled(): void {
    this.wanted = Math.max(CONTAINERS, this.uuids.size + CONTAINERS_AFTER_KILL);
  }
}

describe('a pool whose service has three replicas', () => {
  let temp: TempSystem;
  let clients: Daos[];

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    clients = await Promise.all(Array.from({ length: CLIENTS }, () => daosInit({ agentDir: temp.system.agentDir })));
  });
  afterAll(async () => {
    await Promise.allSettled(clients.map((daos) => daos.close()));
    await temp.remove();
  });

  it(`loses and doubles none of ${CLIENTS * CONTAINERS} containers when its leader's engine is killed meanwhile`, async () => {
    const creators = clients.map((daos, client) => new Creator(daos, `client${client}`));
    const done = Promise.all(creators.map((creator) => creator.run()));
    const created = () => creators.reduce((sum, { uuids }) => sum + uuids.size, 0);
    await Promise.race([done, until(() => created() > (CLIENTS * CONTAINERS) / 4)]);
    const { svc_ldr: leader, svc_reps: replicas } = await service();
    expect(replicas).toHaveLength(3);
    process.kill(await temp.pidOfRank(leader), 'SIGKILL');
    for (const creator of creators) creator.leaderKilled();
    await done;

    const listed = await (await clients[0]!.poolConnect('tank')).contList();
    const made = new Map(listed.filter(({ label }) => label?.startsWith('client')).map(({ label, uuid }) => [label, uuid]));
    expect(listed.length).toBe(new Set(listed.map(({ label }) => label)).size);
    expect(made).toEqual(new Map(creators.flatMap(({ uuids }) => [...uuids])));
  }, 180_000);

  /** Ranks that lead and replicate the service of the pool. */
  async function service(): Promise<{ svc_ldr: number; svc_reps: number[] }> {
    const { stdout } = await temp.dmg(['pool', 'query', 'tank', '--json']);
    return (JSON.parse(stdout) as { response: { svc_ldr: number; svc_reps: number[] } }).response;
  }
});
