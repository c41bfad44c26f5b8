import { randomBytes } from 'node:crypto';

import { daosInit, type Daos } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const TIMEOUT_MS = 400_000;
const CLASSES = { plain: ['SX', '0'], everywhere: ['RP_XSF', '1'], replicas: ['RP_2GX', '1'], coded: ['EC_2P1G1', '1'] } as const;

describe('dmg system replace', () => {
  let temp: TempSystem;
  let daos: Daos;
  /** By `POOL CONTAINER KEY`. */
  const values = new Map<string, Buffer>();

  const attempt = (command: string) => temp.dmg(command.split(' '), { timeoutMs: TIMEOUT_MS });
  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await attempt(command);
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }
  const refusal = async (command: string) => (await attempt(command)).stderr;

  async function table(pool: string, label: string) {
    const container = await (await daos.poolConnect(pool)).contOpen(label, { mode: 'rw' });
    return { container, kv: await container.kv('table', { class: CLASSES[label as keyof typeof CLASSES][0] }) };
  }

  /** Until the returned function is called, one writer for each container, none of which may fail. */
  async function write(names: readonly string[]): Promise<() => Promise<unknown>> {
    let isOver = false;
    const writers = await Promise.all(
      names.map(async (name) => {
        const { container, kv } = await table(...(name.split(' ') as [string, string]));
        const put = async (): Promise<void> => {
          const [key, value] = [String(values.size), randomBytes(9000)];
          values.set(`${name} ${key}`, value);
          await kv.put(key, value, { timeoutMs: TIMEOUT_MS });
        };
        for (let i = 0; i < 40; i++) await put();
        const writing = (async () => {
          for (; !isOver; await new Promise((resolve) => setTimeout(resolve, 50))) await put();
          await container.close();
        })();
        writing.catch(() => undefined);
        return { writing };
      }),
    );
    return () => ((isOver = true), Promise.all(writers.map(({ writing }) => writing)));
  }

  async function expectIntact(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const { container, kv } = await table(...(name.split(' ') as [string, string]));
      const own = [...values].filter(([key]) => key.startsWith(`${name} `));
      const wrong = await Promise.all(
        own.map(async ([key, value]) => (value.equals((await kv.get(key.split(' ')[2]!)) ?? Buffer.of()) ? [] : key)),
      );
      expect([own.length > 0, wrong.flat()]).toEqual([true, []]);
      await container.close();
      await dmg(`pool scrub --wait ${name.split(' ')[0]}`);
    }
  }

  async function restart(): Promise<void> {
    await temp.system.killServer(0);
    temp.system.startServer(0);
    await until(async () => (await attempt('system query')).code === 0, 500);
  }

  const ALL = ['three plain', 'three everywhere', 'three replicas', 'three coded', 'one plain'];
  const REDUNDANT = ['three replicas', 'three coded'];

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 6, targets: 1, size: 1_200_000_000n, engineEnv: { CRT_EVENT_DELAY: '10' } });
    await dmg('pool destroy --recursive --force tank');
    await dmg('pool create --scm-size=64MiB --nvme-size=128MiB --ranks=0-2 three');
    await dmg('pool create --scm-size=64MiB --nvme-size=128MiB --ranks=1 one');
    await dmg('pool create --scm-size=64MiB --nvme-size=128MiB --ranks=0 tank');
    daos = await daosInit({ agentDir: temp.system.agentDir });
    for (const [pool, label] of ALL.map((name) => name.split(' ') as [string, keyof typeof CLASSES]))
      await (await daos.poolConnect(pool)).contCreate({ label, props: { rd_fac: CLASSES[label][1], rd_lvl: '1' } });
  }, TIMEOUT_MS);
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  it('refuses ranks that cannot replace each other', async () => {
    expect(await refusal('system replace --rank=1 --with=1')).toContain('cannot replace itself');
    expect(await refusal('system replace --rank=1 --with=2')).toContain('rank 2 has been added to the pool before');
    expect(await refusal('system replace --rank=9 --with=3')).toContain('9');
    expect(await refusal('system replace --rank=1')).toContain('both --rank and --with');
    expect(await refusal('system replace --cancel')).toContain('no rank is being replaced');
    expect(await dmg('system replace --query')).toContain('No rank is being replaced');
  });

  it(
    'moves all data and services of a working rank while clients write',
    async () => {
      const stop = await write(ALL);
      await dmg('system replace --rank=1 --with=3');
      expect(await refusal('system replace --rank=2 --with=4')).toContain('rank 3 is still replacing rank 1');
      expect(await refusal('pool extend --ranks=3 tank')).toContain('rank 3 is replacing rank 1');
      expect(await dmg('system replace --query --wait')).toContain('Rank 3 has replaced rank 1, which is retired');
      await stop();
      await expectIntact(ALL);
      expect(await dmg('pool query three')).toMatch(/ntarget=3, disabled=0.*Data redundancy: normal/s);
      expect(await dmg('system replace --rank=1 --with=3 --wait')).toContain('has replaced');
    },
    TIMEOUT_MS,
  );

  it(
    'can be cancelled, and completes after a crash of all servers',
    async () => {
      await dmg('system replace --rank=3 --with=4');
      await dmg('system replace --cancel');
      await (
        await write(ALL)
      )();
      await dmg('system replace --rank=3 --with=4');
      await until(async () => (await dmg('system replace --query')).includes('copied'), 100);
      await restart();
      expect(await dmg('system replace --query --wait')).toContain('Rank 4 has replaced rank 3');
      await expectIntact(ALL);
    },
    TIMEOUT_MS,
  );

  it(
    'leaves pools that can be extended, also with a replica on every rank',
    async () => {
      await dmg('pool create --scm-size=64MiB --nvme-size=128MiB --ranks=0,2 two');
      await (await daos.poolConnect('two')).contCreate({ label: 'everywhere', props: { rd_fac: '1', rd_lvl: '1' } });
      const stop = await write(['two everywhere', 'one plain']);
      for (const [pool, rank] of Object.entries({ two: 4, one: 0 })) await dmg(`pool extend --ranks=${rank} ${pool}`);
      for (const pool of ['two', 'one']) await dmg(`pool query --watch ${pool}`);
      await stop();
      await expectIntact(['two everywhere', 'one plain']);
      await dmg('pool destroy --recursive --force two');
    },
    TIMEOUT_MS,
  );

  it(
    'gives up the only copies on a failed rank only with --force',
    async () => {
      await dmg('system stop --force --ranks=2');
      await dmg('system exclude --ranks=2');
      await dmg('pool exclude --force --ranks=2 three');
      expect(await refusal('system replace --rank=2 --with=5')).toContain('container plain of pool three may have data only on rank 2');
      const stop = await write(['three replicas']);
      await dmg('system replace --rank=2 --with=5 --force --wait');
      await stop();
      await expectIntact(REDUNDANT);
      expect(await dmg('pool query three')).toMatch(/ntarget=3, disabled=0.*Unavailable containers: plain/s);
    },
    TIMEOUT_MS,
  );
});
