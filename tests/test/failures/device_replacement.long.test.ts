import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, poolQuery, smdQuery, systemQuery, systemStart, systemStop } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { NvmeDevState } from '@daos/proto/ctl/smd';

import { TempSystem } from '../../src/index.js';
import { ReplicatedLoad } from './replicated_load.js';

const RANK = 1;
const OBJECTS = 4;
const POLL_MS = 200;

describe('a faulty device of one of three engines', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;
  let cont: Container;
  let load: ReplicatedLoad | undefined;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'copies', props: { rd_fac: '1', rd_lvl: '1' } });
    cont = await pool.contOpen('copies', { mode: 'rw' });
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  async function device(state: NvmeDevState): Promise<{ uuid: string; directory: string; host: string }> {
    const [answer] = (await smdQuery(admin, { about: 'devices', rank: RANK })).answers;
    const found = answer?.response.ranks[0]?.devices.find(({ ctrlr }) => ctrlr?.devState === state);
    if (!answer || !found) throw new Error(`rank ${RANK} has no ${NvmeDevState[state]} device`);
    return { uuid: found.uuid, directory: found.ctrlr?.pciAddr ?? '', host: answer.host };
  }

  async function setFaulty(): ReturnType<typeof device> {
    const found = await device(NvmeDevState.NORMAL);
    expect((await temp.dmg(['storage', 'set', 'nvme-faulty', '--host', found.host, '--uuid', found.uuid, '--force'])).code).toBe(0);
    return found;
  }

  function exchangeDisk({ uuid, directory }: { uuid: string; directory: string }): void {
    renameSync(directory, join(temp.work, uuid));
    mkdirSync(directory);
  }

  async function replace(state: NvmeDevState) {
    const [old, next] = [await device(NvmeDevState.EVICTED), await device(state)];
    return temp.dmg(['storage', 'replace', 'nvme', '--host', old.host, '--old-uuid', old.uuid, '--new-uuid', next.uuid]);
  }

  const rebuilt = (disabledRanks: string) =>
    until(async () => {
      const info = await poolQuery(admin, 'tank', ['rebuild', 'disabled_engines']);
      return info.rebuild?.derivedState === 'done' && !info.rebuild.degraded && `${info.disabledRanks}` === disabledRanks;
    }, POLL_MS);

  async function startLoad(): Promise<void> {
    const started = (load = await ReplicatedLoad.start(cont, OBJECTS, load));
    await until(() => started.writes >= 50);
  }

  async function expectAllReplicas(): Promise<void> {
    await rebuilt('');
    expect(await load?.stop()).toEqual([]);
    await load?.verifyCopies();
  }

  it('is not replaced while a pool has no other target, and returns to service with its data', async () => {
    expect((await temp.dmg(['pool', 'create', 'alone', '--scm-size=64MB', '--nvme-size=128MB', `--ranks=${RANK}`])).code).toBe(0);
    const pool = await daos.poolConnect('alone');
    const kv = await (await pool.contOpen(await pool.contCreate(), { mode: 'rw' })).kvCreate();
    const value = Buffer.alloc(100_000, 'on the device');
    await kv.put('key', value);
    const old = await setFaulty();
    exchangeDisk(old);
    await rebuilt(`${RANK}`);
    expect(await replace(NvmeDevState.NEW)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/nothing was replaced.*no target left/),
    });
    renameSync(old.directory, join(temp.work, 'unused'));
    renameSync(join(temp.work, old.uuid), old.directory);
    expect(await replace(NvmeDevState.EVICTED)).toMatchObject({ code: 0 });
    expect((await kv.get('key'))?.equals(value)).toBe(true);
    await kv.put('another key', value);
    await rebuilt('');
    await pool.close();
    expect((await temp.dmg(['pool', 'destroy', 'alone', '--recursive', '--force'])).code).toBe(0);
  });

  it('is replaced online under load, and its target is refilled', async () => {
    await startLoad();
    exchangeDisk(await setFaulty());
    await rebuilt(`${RANK}`);
    expect(await replace(NvmeDevState.NEW)).toMatchObject({ code: 0, stderr: '' });
    await expectAllReplicas();
  });

  it('is replaced after a restart of the engine with the new disk', async () => {
    const old = await setFaulty();
    await rebuilt(`${RANK}`);
    await systemStop(admin, { ranks: `${RANK}`, force: true });
    exchangeDisk(old);
    await systemStart(admin, { ranks: `${RANK}` });
    await until(async () => (await systemQuery(admin)).members.every(({ state }) => state === 'joined'), POLL_MS);
    await startLoad();
    expect(await replace(NvmeDevState.NEW)).toMatchObject({ code: 0, stderr: '' });
    await expectAllReplicas();
  });
});
