import { daosInit, type Daos } from '@daos/client';

import { TempSystem } from '../../src/index.js';

/** On one host, ranks are what fails apart. */
const PROPS = { rd_fac: '1', rd_lvl: '1' };
const KEYS = 24;
/** With two copies of everything, and, where three ranks are there, three. */
const CLASSES = ['RP_2GX', 'RP_3G1'];

/** What an administrator does to ranks of a pool, one after the other. */
const COURSES = [
  { ranks: '0-1', steps: ['exclude 1'] },
  { ranks: '0-1', steps: ['drain 1'] },
  { ranks: '0-2', steps: ['exclude 1', 'drain 2'] },
  { ranks: '0-2', steps: ['drain 2', 'exclude 1'] },
  { ranks: '0-2', steps: ['drain 0', 'drain 1'] },
  { ranks: '0-2', steps: ['exclude 1', 'reintegrate 1', 'drain 2'] },
  { ranks: '0-1', steps: ['extend 2', 'exclude 1', 'reintegrate 1', 'drain 0'] },
];

describe('objects with copies', () => {
  let temp: TempSystem;
  let daos: Daos;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 2 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  async function dmgPool(...args: string[]): Promise<void> {
    const { code, stderr, stdout } = await temp.dmg(['pool', ...args]);
    if (code !== 0) throw new Error(`dmg pool ${args.join(' ')}: ${stderr}${stdout}`);
  }

  it.each(COURSES)(
    'take writes after $steps on ranks $ranks',
    async ({ ranks, steps }) => {
      await dmgPool('create', 'course', '--scm-size=64MB', '--nvme-size=64MB', `--ranks=${ranks}`);
      const pool = await daos.poolConnect('course');
      await pool.contCreate({ label: 'c', props: PROPS });
      const cont = await pool.contOpen('c', { mode: 'rw' });
      const classes = ranks === '0-2' ? CLASSES : CLASSES.slice(0, 1);
      const objects = await Promise.all(classes.map((name) => cont.kvCreate({ class: name })));
      const put = (value: string): Promise<unknown> =>
        Promise.all(
          objects.flatMap((kv) => Array.from({ length: KEYS }, (_, i) => kv.put(`${i}`, Buffer.from(value), { timeoutMs: 20_000 }))),
        );
      await put('before');
      for (const step of steps) {
        const [what = '', rank = ''] = step.split(' ');
        await dmgPool(what, 'course', `--ranks=${rank}`, ...(what === 'drain' ? ['--force'] : []));
        await put(`after ${step}`);
      }
      for (const kv of objects) {
        for (let i = 0; i < KEYS; i++) expect(Buffer.from((await kv.get(`${i}`)) ?? []).toString()).toBe(`after ${steps.at(-1)}`);
      }
      await pool.close();
      await dmgPool('destroy', 'course', '--recursive', '--force');
    },
    180_000,
  );
});
