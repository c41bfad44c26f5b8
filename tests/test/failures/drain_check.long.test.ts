import { daosInit, type Daos } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

/** On one host, ranks are the fault domains. */
const PLAIN = { rd_fac: '0', rd_lvl: '1' };

describe('a drain', () => {
  let temp: TempSystem;
  let daos: Daos;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 4, targets: 2 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  async function dmg(line: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(line.split(' '));
    return `${stdout}${stderr}exit ${code}`;
  }

  /** A pool with a container `c` that has one object of each class. */
  async function create(label: string, ranks: string, props: Record<string, string>, ...classes: string[]): Promise<void> {
    expect(await dmg(`pool create ${label} --scm-size=64MB --nvme-size=64MB --ranks=${ranks}`)).toMatch(/exit 0$/);
    await using pool = await daos.poolConnect(label);
    await pool.contCreate({ label: 'c', props });
    await using cont = await pool.contOpen('c', { mode: 'rw' });
    for (const name of classes) await (await cont.kvCreate({ class: name })).put('key', 'value');
  }

  async function mapVersion(label: string): Promise<number> {
    return Number(/ version=(\d+)/.exec(await dmg(`pool query ${label}`))?.[1]);
  }

  it.each(['EC_2P1G1', 'RP_3G1'])('is refused for a raw %s object in a container without redundancy, unless forced', async (name) => {
    await create(name, '0-2', PLAIN, 'S1', 'RP_2G1', name);
    const refusal = new RegExp(`FAIL +.*DER_RF.*container c: object class ${name} needs 3 ranks, and 2 would remain.*--force[^]*exit 1$`);
    expect(await dmg(`pool drain ${name} --ranks=2`)).toMatch(refusal);
    expect(await mapVersion(name)).toBe(1);
    expect(await dmg(`pool drain ${name} --ranks=2 --target-idx=0`)).toMatch(/exit 0$/);
    expect(await dmg(`pool drain ${name} --ranks=2 --target-idx=1`)).toMatch(refusal);
    expect(await dmg(`pool drain ${name} --ranks=2 --force`)).toMatch(/exit 0$/);
    await dmg(`pool destroy ${name} --recursive --force`);
  });

  it('is judged with all ranks of the command and the drains under way, and by rd_fac alone', async () => {
    await create('wide', '0-3', { ...PLAIN, rd_fac: '2' });
    expect(await dmg('pool drain wide --ranks=2,3')).toMatch(/\[2-3\] +FAIL +.*rd_fac:2 needs 3 ranks, and 2 would remain/);
    expect(await mapVersion('wide')).toBe(1);
    expect(await dmg('pool drain wide --ranks=3')).toMatch(/exit 0$/);
    expect(await dmg('pool drain wide --ranks=2')).toContain('DER_RF');
    expect(await dmg('pool drain wide --ranks=3')).toMatch(/exit 0$/);
    await dmg('pool destroy wide --recursive --force');
  });

  it('of the system changes no pool if one refuses, and needs no force where nothing has redundancy', async () => {
    await create('pair', '1-2', { ...PLAIN, rd_fac: '1' }, 'RP_2G1');
    expect(await dmg('system drain --ranks=2')).toMatch(/pair +2 +FAIL +.*DER_RF[^]*exit 1$/);
    expect([await mapVersion('tank'), await mapVersion('pair')]).toEqual([1, 1]);
    expect(await dmg('pool drain tank --ranks=3')).toMatch(/exit 0$/);
    expect(await dmg('system drain --ranks=2 --force')).toMatch(/pair +2 +OK[^]*exit 0$/);
    await dmg('pool destroy pair --recursive --force');
  });

  it('that was forced makes new files of a class that no longer fits fail with ENODEV', async () => {
    expect(await dmg('pool create narrow --scm-size=64MB --nvme-size=64MB --ranks=0-2')).toMatch(/exit 0$/);
    const args = 'container create narrow c --type=POSIX --properties=rd_fac:1,rd_lvl:rank --file-oclass=EC_2P1G2';
    expect(await temp.daos(args.split(' '))).toMatchObject({ code: 0 });
    expect(await dmg('pool drain narrow --ranks=2 --force')).toMatch(/exit 0$/);
    await until(async () => /disabled=2,[^]*Rebuild done/.test(await dmg('pool query narrow')), 1000);
    await using pool = await daos.poolConnect('narrow');
    await using dfs = await dfsMount(await pool.contOpen('c', { mode: 'rw' }));
    await expect(dfs.writeFile('/new', 'x')).rejects.toThrow(/^ENODEV.*EC_2P1G2 needs 6 targets, the pool has 4 in service; reintegrate/);
    await dfs.writeFile('/new', 'x', { class: 'RP_2G1' });
    await dfs.writeFile('/new', 'y');
  });
});
