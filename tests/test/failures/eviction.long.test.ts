import { daosInit } from '@daos/client';
import { isDaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

let temp: TempSystem;

beforeAll(async () => {
  temp = await TempSystem.start({ engines: 3, targets: 1 });
  await temp.daos(['container', 'destroy', 'tank', 'home']);
});
afterAll(() => temp?.remove());

async function dmg(command: string): Promise<string> {
  const { code, stdout, stderr } = await temp.dmg(command.split(' '));
  if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
  return stdout;
}

async function change(verb: string, rank: number, disabled: number): Promise<void> {
  await dmg(`pool ${verb} --ranks=${rank} tank`);
  await until(async () => new RegExp(`disabled=${disabled},.*Rebuild done`, 's').test(await dmg('pool query tank')), 600);
}

it('an evicted handle reads nothing from a rank that was excluded during the eviction', async () => {
  const label = 'secret';
  await using daos = await daosInit({ agentDir: temp.system.agentDir });
  const pool = await daos.poolConnect('tank');
  await pool.contCreate({ label, props: { rd_fac: '1', rd_lvl: '1' } });
  const container = await pool.contOpen(label, { mode: 'rw' });
  const stores = await Promise.all(Array.from({ length: 30 }, () => container.kvCreate({ class: 'RP_2G1' })));
  for (const store of stores) await store.put('key', 'value');
  const rank = (Number(/leader=(\d)/.exec(await dmg('pool query tank'))![1]) + 1) % 3;

  await change('exclude', rank, 1);
  expect(await temp.daos(['container', 'evict', '--all', 'tank', label])).toMatchObject({ code: 0 });
  await change('reintegrate', rank, 0);

  const outcomes = await Promise.all(
    stores.map((store) => store.get('key').then(String, (error: unknown) => isDaosError(error) && error.der)),
  );
  expect(new Set(outcomes)).toEqual(new Set(['NO_HDL']));
});
