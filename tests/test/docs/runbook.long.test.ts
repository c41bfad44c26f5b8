import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type KvObject } from '@daos/client';
import { ControlClient, loadControlConfig, smdQuery, systemQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { NvmeDevState, type SmdDevice } from '@daos/proto/ctl/smd';

import { FAST_DETECTION, Runbook, TempSystem } from '../../src/index.js';

const SERVERS = [0, 1, 2];
const KEYS = Array.from({ length: 20 }, (_, i) => `key${i}`);
const valueOf = (key: string) => key.repeat(2000);

// Each case causes the symptom of a section, follows the section, and leaves a healthy system for the next case.
describe('the runbook, on three servers', () => {
  let temp: TempSystem;
  let admin: ControlClient;
  let runbook: Runbook;
  let words: Record<string, string>;
  /** The server of rank 1. */
  let storage2: number;

  beforeAll(async () => {
    temp = await TempSystem.start({ servers: SERVERS.length, targets: 1, engineEnv: FAST_DETECTION });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    runbook = await Runbook.read(() => temp);
    const address = (await systemQuery(admin)).members.find(({ rank }) => rank === 1)!.addr;
    storage2 = temp.system.folder.readPlan().findIndex(({ port }) => address.endsWith(`:${port}`));
    words = { storage2: address, '/etc/daos/daos_server.yml': temp.system.folder.serverConfig(0) };
    await dmg('pool destroy --force --recursive tank');
    await dmg('pool create --scm-size=64MiB --nvme-size=64MiB tank');
    expect(await temp.daos('container create tank home --properties=rd_fac:2,rd_lvl:rank'.split(' '))).toMatchObject({ code: 0 });
    await withStore('home', async (kv) => {
      for (const key of KEYS) await kv.put(key, valueOf(key));
    });
  });
  afterAll(async () => {
    admin.close();
    await temp.remove();
  });

  async function dmg(line: string): Promise<void> {
    expect({ line, ...(await temp.dmg(line.split(' '))) }).toMatchObject({ line, code: 0 });
  }

  const reported = (pattern: RegExp) => until(async () => pattern.test((await temp.dmg(['pool', 'query', 'tank'])).stdout), 300);
  const killServers = () => Promise.all(SERVERS.map((server) => temp.system.killServer(server)));

  async function withStore(container: string, work: (kv: KvObject) => Promise<void>, poolName = 'tank'): Promise<void> {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    try {
      const pool = await daos.poolConnect(poolName);
      await work(await (await pool.contOpen(container, { mode: 'rw' })).kv('store'));
    } finally {
      await daos.close();
    }
  }

  async function device(state: NvmeDevState): Promise<SmdDevice> {
    const { answers } = await smdQuery(admin, { about: 'devices', rank: 1 });
    return answers
      .flatMap(({ response }) => response.ranks.flatMap(({ devices }) => devices))
      .find(({ ctrlr }) => ctrlr?.devState === state)!;
  }

  const expectData = (container = 'home', pool = 'tank') =>
    withStore(
      container,
      async (kv) => {
        expect(await Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })))).toEqual(KEYS.map(valueOf));
      },
      pool,
    );

  it('finds a stopped rank, and starts it', async () => {
    // The report must not change while it is read: the system keeps the rank, and the pool has finished its rebuild.
    await dmg('system set-prop self_heal:pool_exclude;pool_rebuild');
    await dmg('system stop --ranks=1');
    await reported(/disabled=1.*Rebuild done/s);
    expect(await runbook.follow('Find the problem')).toMatch(/Stopped.*degraded.*Next command: dmg system start --ranks=1\n/s);
    await runbook.follow('A rank is down');
    await reported(/disabled=0.*Data redundancy: normal/s);
    await dmg('system set-prop self_heal:exclude;pool_exclude;pool_rebuild');
    await expectData();
  });

  it('reintegrates a rank that the administrator excluded', async () => {
    await dmg('pool exclude --ranks=1 tank');
    await reported(/Next command: dmg pool reintegrate --ranks=1 tank/);
    expect(await runbook.follow('A rank stays excluded')).toContain('disabled=0');
  });

  it('refills a server that lost its disk, and reopens a container without redundancy', async () => {
    expect(await temp.daos('container create tank scratch --properties=rd_fac:0'.split(' '))).toMatchObject({ code: 0 });
    await temp.system.killServer(storage2);
    rmSync(temp.storageOf(1), { recursive: true });
    temp.system.startServer(storage2);
    expect(await runbook.follow('A server lost its disk', words)).toContain('Unavailable containers: scratch');
    await expectData();
    await runbook.follow('A container is unhealthy', { home: 'scratch' });
    await withStore('scratch', (kv) => kv.put('key', 'value'));
    expect(await temp.daos('container destroy tank scratch'.split(' '))).toMatchObject({ code: 0 });
  });

  it('replaces a faulty device', async () => {
    const old = await device(NvmeDevState.NORMAL);
    await dmg(`storage set nvme-faulty --host ${words['storage2']} --uuid ${old.uuid} --force`);
    await reported(/disabled=1/);
    renameSync(old.ctrlr!.pciAddr, join(temp.work, 'old-disk'));
    mkdirSync(old.ctrlr!.pciAddr);
    const uuids = { OLD: old.uuid, NEW: (await device(NvmeDevState.NEW)).uuid };
    expect(await runbook.follow('A device is faulty', { ...words, ...uuids })).toMatch(/EVICTED.*disabled=0/s);
    expect(await runbook.follow('Data is corrupt')).toContain('inconsistent: 0');
  });

  it('replaces an SSD that still works, and keeps data without redundancy', async () => {
    // The container of `tank` needs all three ranks, so that pool cannot be drained.
    await dmg('pool create --scm-size=64MiB --nvme-size=64MiB single');
    expect(await temp.daos('container create single home --properties=rd_fac:0'.split(' '))).toMatchObject({ code: 0 });
    await withStore(
      'home',
      async (kv) => {
        for (const key of KEYS) await kv.put(key, valueOf(key));
      },
      'single',
    );
    const old = await device(NvmeDevState.NORMAL);
    const named = { ...words, tank: 'single', '--target-idx=0,1': '--target-idx=0', OLD: old.uuid };
    await runbook.follow('An SSD is about to fail', named);
    renameSync(old.ctrlr!.pciAddr, join(temp.work, 'worn-disk'));
    mkdirSync(old.ctrlr!.pciAddr);
    await runbook.follow('A device is faulty', { ...named, NEW: (await device(NvmeDevState.NEW)).uuid });
    await until(async () => /disabled=0.*Rebuild done/s.test((await temp.dmg(['pool', 'query', 'single'])).stdout), 300);
    await expectData('home', 'single');
    await dmg('pool destroy --force --recursive single');
    await reported(/disabled=0.*Data redundancy: normal/s);
  });

  it('restores a backup', async () => {
    await runbook.follow('Restore a backup');
    await runbook.follow('Restore a backup', {}, 1);
    await expectData('home-restored');
  });

  // failures/restored_servers follows this section after a restore.
  it('finds no rollback in a system that was not restored', async () => {
    expect(await runbook.follow('Servers were restored from images')).toContain('Nothing is rolled back');
    await expectData();
  });

  it('grows a full pool', async () => {
    await withStore('home', async (kv) => {
      const put = (key: number) => kv.put(`filler${key}`, Buffer.alloc(4 << 20), { timeoutMs: 5000 });
      let key = 0;
      const fill = async () => {
        for (;;) await put(key++);
      };
      await expect(fill()).rejects.toMatchObject({ der: 'NOSPACE' });
      await runbook.follow('A pool is full');
      await put(key);
    });
  });

  it('restores the system database after all its replicas are lost', async () => {
    const heading = 'All replicas of the system database are lost';
    await runbook.follow(heading, words);
    await killServers();
    for (const rank of SERVERS) rmSync(join(temp.storageOf(rank), 'scm', 'control_raft'), { recursive: true });
    await runbook.follow(heading, words, 1);
    for (const server of SERVERS) temp.system.startServer(server);
    await reported(/disabled=0.*Data redundancy: normal/s);
    await expectData();
  });

  it('serves the data after two of the three servers are lost', async () => {
    await killServers();
    temp.system.startServer(0);
    await runbook.follow('Most servers are lost', words);
    await expectData();
  });

  it('has no other commands', () => {
    expect(runbook.unused).toEqual([]);
  });
});
