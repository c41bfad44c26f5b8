import { createHash } from 'node:crypto';
import { cpSync, existsSync, readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container } from '@daos/client';
import { uuidGenerate } from '@daos/common';
import { ControlClient, loadControlConfig, poolList, poolQuery, storageFormat, systemCheckQuery, systemQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { CheckInconsistAction, CheckInconsistClass, CheckInstStatus, CheckPoolStatus, type CheckReport } from '@daos/proto/chk/chk';
import { RdbReplica, rdbStringKey } from '@daos/rdb';
import { vosPoolOpen } from '@daos/vos';

import { TempSystem, runCommand } from '../../src/index.js';

const SERVERS = [0, 1, 2];
const KEYS = Array.from({ length: 20 }, (_, i) => `key${i}`);

// The cases build on each other: each leaves a healthy system for the next.
describe('the system checker, on three servers', () => {
  let temp: TempSystem;
  let admin: ControlClient;
  const uuids = new Map<string, string>();

  beforeAll(async () => {
    temp = await TempSystem.start({ servers: SERVERS.length, targets: 2, engineEnv: { RDB_ELECTION_TIMEOUT: '3000' } });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    await dmg('pool destroy --recursive --force tank');
  });
  afterAll(async () => {
    admin.close();
    await temp.remove();
  });

  describe('after files of pools were lost or changed', () => {
    const orphan = uuidGenerate();
    let excluded: number;
    const FINDINGS = [
      'holed ENGINE_HAS_NO_STORAGE DISCARD',
      'holed POOL_LESS_SVC_WITH_QUORUM DISCARD',
      'minority POOL_LESS_SVC_WITHOUT_QUORUM TRUST_PS',
      'moved POOL_BAD_SVCL TRUST_PS',
      'moved POOL_MORE_SVC DISCARD',
      'moved POOL_MORE_SVC DISCARD',
      'moved UNKNOWN TRUST_PS',
      'named CONT_BAD_LABEL TRUST_TARGET',
      'named CONT_NONEXIST_ON_PS IGNORE',
      'named ENGINE_NONEXIST_IN_MAP DISCARD',
      'shrunk ENGINE_DOWN_IN_MAP IGNORE',
    ];

    it('reports each class in a dry run, and changes nothing', async () => {
      for (const label of ['holed', 'minority', 'moved']) await createFilled(label);
      await createFilled('shrunk', '--properties=svc_rf:0');
      excluded = (await poolQuery(admin, 'shrunk', [])).serviceRanks.includes(2) ? 1 : 2;
      await dmg(`pool exclude --ranks=${excluded} shrunk`);
      await createPool('named', '--ranks=0 --properties=svc_rf:0');
      await withContainer('named', { rd_fac: '0' }, async () => undefined);
      await rebuilt('shrunk', 2);
      await dmg('system stop');

      rmSync(join(poolDir('holed', 1), 'vos-1'), { recursive: true });
      writeFileSync(join(poolDir('holed', 2), 'rdb-pool'), 'not a database');
      for (const rank of [0, 2]) rmSync(join(poolDir('minority', rank), 'rdb-pool'));
      await RdbReplica.dictate(replicaFile('moved', 1));
      await commitOffline('moved', 1, () => undefined);
      truncateSync(join(poolDir('moved', 0), 'pool_map'), 20);
      await commitOffline('named', 0, (tx) => tx.delete([rdbStringKey('cuuids')], Buffer.from('c')));
      await addContainerShard('named', orphan);
      // A rank outside the pool gets an empty directory for it, as from an interrupted extension.
      cpSync(join(poolDir('named', 0), 'pool_map'), join(poolDir('named', 2), 'pool_map'));
      const before = storageDigests();

      await dmg('check enable');
      expect(await refused('pool query holed')).toMatch(/code = 1103/);
      expect((await temp.daos(['container', 'list', 'holed'])).stderr).toMatch(/system checker is enabled/);
      const reports = await check('--dry-run');
      expect(summary(reports)).toEqual(FINDINGS);
      expect(reports.map(({ result }) => result)).toEqual(FINDINGS.map(() => 1));
      expect(storageDigests()).toEqual(before);
    });

    it('waits for choices, can be stopped, and stays enabled when the servers restart', async () => {
      expect(await refused('check set-policy POOL_BAD_LABEL:READD')).toMatch(/does not apply to POOL_BAD_LABEL/);
      await dmg('check set-policy --all-interactive');
      await dmg('check start named');
      const first = await question('named');
      expect(await dmg('check query')).toMatch(/Action Required:.*ENGINE_NONEXIST_IN_MAP.*0: Destroy the pool's storage on rank 2/s);
      expect(await refused('check start')).toMatch(/a check is running/);
      await dmg('check stop');
      expect(await systemCheckQuery(admin)).toMatchObject({ insStatus: CheckInstStatus.CIS_STOPPED });
      expect(await refused(`check repair ${first.seq} 0`)).toMatch(/already resolved: STALE/);

      await restartServers('checkerstarted');
      expect(await dmg('check get-policy POOL_BAD_LABEL')).toMatch(/POOL_BAD_LABEL +INTERACT/);
      await dmg('check start named');
      await dmg(`check repair ${(await question('named')).seq} 1`);
      await until(async () => (await question('named')).class === CheckInconsistClass.CIC_CONT_NONEXIST_ON_PS, 100);
      await dmg('check set-policy CONT_NONEXIST_ON_PS:IGNORE,CONT_BAD_LABEL:IGNORE');
      await ended();
      expect(summary((await systemCheckQuery(admin, { pools: ['named'] })).reports)).toEqual(
        FINDINGS.filter((line) => line.startsWith('named')).map((line) => line.replace(/\w+$/, 'IGNORE')),
      );
      await dmg('check set-policy --reset-defaults');
    });

    it('repairs each class, and destroys data only on request', async () => {
      const reports = await check();
      expect(summary(reports)).toEqual(FINDINGS);
      expect(reports.map(({ result }) => result)).toEqual(FINDINGS.map(() => 0));
      await dmg('check start --policies CONT_NONEXIST_ON_PS:INTERACT,ENGINE_DOWN_IN_MAP:DISCARD');
      const { seq, contUuid } = await question('named');
      expect(contUuid).toBe(orphan);
      await dmg(`check repair ${seq} 1`);
      expect(summary(await ended())).toEqual(['named CONT_NONEXIST_ON_PS DISCARD', 'shrunk ENGINE_DOWN_IN_MAP DISCARD']);
      expect(await check()).toEqual([]);
      expect([poolDir('named', 2), poolDir('shrunk', excluded)].filter((dir) => existsSync(dir))).toEqual([]);
    });

    it('leaves pools that serve all their data and regain their redundancy', async () => {
      await resume();
      await withContainer('named', undefined, async () => undefined);
      await rebuilt('holed', 1);
      await dmg('pool reintegrate --ranks=1 holed');
      await dmg(`pool reintegrate --ranks=${excluded} shrunk`);
      for (const label of ['holed', 'shrunk']) await rebuilt(label, 0);
      for (const label of ['holed', 'minority', 'moved']) {
        await expectData(label);
        await until(async () => (await poolQuery(admin, label, [])).serviceRanks.length === 3, 200);
      }
      await withContainer('minority', undefined, async (cont) => expect(await cont.allocOids(1)).toBeGreaterThan(1n << 32n));
      await expectData('shrunk');
      await dmg('pool destroy --recursive --force shrunk');
    });
  });

  it('brings an old backup of the system database up to date', async () => {
    const backup = join(temp.work, 'backup');
    await ms(`backup -p ${backup}`);
    await dmg('pool destroy --recursive --force named');
    await dmg('pool set-prop moved label:renamed');
    await dmg('pool set-prop holed label:mistake');
    await createFilled('later');
    await restartServers('joined', () => ms(`restore --force -p ${backup}`));

    await dmg('system stop');
    await dmg('check enable');
    expect(summary(await check('--policies POOL_BAD_LABEL:TRUST_PS moved'), 'moved')).toEqual(['moved POOL_BAD_LABEL TRUST_PS']);
    expect(summary(await check())).toEqual([
      'holed POOL_BAD_LABEL TRUST_MS',
      'later POOL_NONEXIST_ON_MS READD',
      'named POOL_NONEXIST_ON_ENGINE DISCARD',
    ]);
    await resume();
    expect(await labels()).toEqual(['holed', 'later', 'minority', 'renamed']);
    expect(await dmg('pool get-prop holed label')).toMatch(/label\) +holed/);
    await expectData('later');
    for (const label of ['holed', 'minority', 'renamed']) await dmg(`pool destroy --recursive --force ${label}`);
  });

  it('rebuilds a lost system database from the engines, which keep their ranks', async () => {
    const state = async () => ({
      members: (await systemQuery(admin)).members.map(({ rank, uuid }) => ({ rank, uuid })),
      pools: databasePools().map(({ uuid, label, ranks, tierBytes }) => ({ uuid, label, ranks, tierBytes })),
    });
    await until(() => databasePools().length === 1);
    const before = await state();
    await restartServers('checkerstarted', async () => {
      for (const server of SERVERS) rmSync(join(scmDir(server), 'control_raft'), { recursive: true });
      for (const server of SERVERS) temp.system.startServer(server);
      await until(async () => /database is missing.*ms recover --from-engines/s.test((await temp.dmg(['system', 'query'])).stderr), 200);
      await Promise.all(SERVERS.map((server) => temp.system.killServer(server)));
      await ms('recover --force --from-engines');
    });
    expect(summary(await check())).toEqual(['later POOL_NONEXIST_ON_MS READD']);
    await resume();
    expect(await state()).toEqual(before);
    await expectData('later');
  });

  it('admits ranks that were absent when a pool service was restored only after it has retired their replicas', async () => {
    await dmg('system stop');
    await dmg('system exclude --ranks=1,2');
    await dmg('check enable');
    expect(summary(await check())).toEqual(['later POOL_LESS_SVC_WITHOUT_QUORUM TRUST_PS']);
    await dmg('check disable');
    await dmg('system clear-exclude --ranks=1,2');
    const { stdout, stderr } = await temp.dmg(['system', 'start', '--ranks=1,2']);
    expect(stdout + stderr).toMatch(/rank 1 may have an obsolete replica/);

    await dmg('check enable');
    expect(summary(await check())).toEqual(['later POOL_MORE_SVC DISCARD', 'later POOL_MORE_SVC DISCARD']);
    await resume();
    await expectData('later');
    await until(async () => (await poolQuery(admin, 'later', [])).serviceRanks.length === 3, 200);
  });

  it('recovers a pool after two of the three servers are lost with their disks', async () => {
    const lost = (await systemQuery(admin)).members.filter(({ rank }) => rank !== 0).map(({ addr }) => addr);
    await Promise.all(SERVERS.map((server) => temp.system.killServer(server)));
    for (const server of [1, 2]) rmSync(join(scmDir(server), '..'), { recursive: true });
    await ms('recover --force');
    temp.system.startServer(0);
    await until(async () => (await temp.dmg(['system', 'exclude', '--ranks=1,2'])).code === 0, 200);
    await until(async () => (await states())[0] === 'joined', 100);
    await dmg('system stop');
    await dmg('check enable');
    expect(summary(await check())).toEqual(['later POOL_LESS_SVC_WITHOUT_QUORUM TRUST_PS']);
    await resume();
    await dmg('pool exclude --force --ranks=1,2 later');
    await expectData('later');

    await dmg('system clear-exclude --ranks=1,2');
    for (const server of [1, 2]) temp.system.startServer(server);
    for (const host of lost)
      await until(
        async () => (await storageFormat(admin, { hosts: [host], replace: true }).catch(() => undefined))?.answers.length === 1,
        100,
      );
    await allMembers('joined');
    await until(async () => (await temp.dmg(['pool', 'reintegrate', '--ranks=1,2', 'later'])).code === 0, 200);
    await rebuilt('later', 0);
    await expectData('later');
  });

  async function dmg(line: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(line.trim().split(' '));
    expect({ line, code, stderr }).toEqual({ line, code: 0, stderr: '' });
    return stdout;
  }

  async function refused(line: string): Promise<string> {
    const { code, stderr } = await temp.dmg(line.split(' '));
    expect(code).toBe(1);
    return stderr;
  }

  async function ms(line: string): Promise<void> {
    const { code, stderr } = await runCommand('server', 'daos_server', [
      'ms',
      ...line.split(' '),
      '-o',
      temp.system.folder.serverConfig(0),
    ]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  }

  async function check(options = ''): Promise<CheckReport[]> {
    await dmg(`check start ${options}`);
    return ended();
  }

  async function ended(): Promise<CheckReport[]> {
    await until(async () => (await systemCheckQuery(admin)).insStatus !== CheckInstStatus.CIS_RUNNING, 100);
    const { insStatus, reports } = await systemCheckQuery(admin);
    expect({ insStatus, failed: reports.filter(({ result }) => result < 0) }).toEqual({
      insStatus: CheckInstStatus.CIS_COMPLETED,
      failed: [],
    });
    return reports;
  }

  async function question(label: string): Promise<CheckReport> {
    let found: CheckReport | undefined;
    await until(async () => {
      const { pools, reports } = await systemCheckQuery(admin, { pools: [label] });
      found = reports.find(({ action }) => action === CheckInconsistAction.CIA_INTERACT);
      return found !== undefined && pools[0]?.status === CheckPoolStatus.CPS_PENDING;
    }, 100);
    return found!;
  }

  function summary(reports: readonly CheckReport[], label?: string): string[] {
    return reports
      .filter(({ poolLabel }) => poolLabel === (label ?? poolLabel))
      .map((report) =>
        [report.poolLabel, CheckInconsistClass[report.class].slice(4), CheckInconsistAction[report.action].slice(4)].join(' '),
      )
      .sort();
  }

  async function resume(): Promise<void> {
    await dmg('check disable');
    await dmg('system start');
  }

  async function restartServers(state: string, meanwhile?: () => Promise<void>): Promise<void> {
    const incarnations = (await systemQuery(admin)).members.map(({ incarnation }) => incarnation);
    await Promise.all(SERVERS.map((server) => temp.system.killServer(server)));
    await meanwhile?.();
    for (const server of SERVERS) temp.system.startServer(server);
    await until(async () => {
      const { members } = await systemQuery(admin).catch(() => ({ members: [] }));
      return members.filter(({ rank, incarnation }) => incarnation > incarnations[rank]!).length === SERVERS.length;
    }, 100);
    await allMembers(state);
  }

  const states = async () => (await systemQuery(admin)).members.map(({ state }) => state);
  const allMembers = (wanted: string) => until(async () => (await states()).every((state) => state === wanted), 100);
  const labels = async () => (await poolList(admin, { noQuery: true })).pools.map(({ label }) => label).sort();
  const rebuilt = (label: string, disabled: number) =>
    until(async () => new RegExp(`disabled=${disabled},.*Rebuild done`, 's').test(await dmg(`pool query ${label}`)), 200);

  async function createPool(label: string, options = ''): Promise<void> {
    await dmg(`pool create ${label} --scm-size=128MiB --nvme-size=256MiB ${options}`);
    uuids.set(label, (await poolQuery(admin, label, [])).uuid);
  }

  /** Opens container `c`; with `props` it is created first. */
  async function withContainer(label: string, props: Record<string, string> | undefined, work: (cont: Container) => Promise<void>) {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    try {
      const pool = await daos.poolConnect(label);
      if (props) await pool.contCreate({ label: 'c', props });
      await work(await pool.contOpen('c', { mode: 'rw' }));
    } finally {
      await daos.close();
    }
  }

  async function createFilled(label: string, options = ''): Promise<void> {
    await createPool(label, options);
    await withContainer(label, { rd_fac: '2', rd_lvl: 'rank' }, async (cont) => {
      const kv = await cont.kvCreate({ class: 'RP_3GX' });
      for (const key of KEYS) await kv.put(key, key);
      stores.set(label, kv.oid);
    });
  }

  const stores = new Map<string, Parameters<Container['kvOpen']>[0]>();

  function expectData(label: string): Promise<void> {
    return withContainer(label, undefined, async (cont) => {
      const kv = cont.kvOpen(stores.get(label)!);
      expect(await Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })))).toEqual(KEYS);
    });
  }

  function scmDir(server: number): string {
    return join(temp.system.folder.dir, 'storage', `engine${server}`, 'scm');
  }

  function poolDir(label: string, rank: number): string {
    return join(temp.storageOf(rank), 'scm', uuids.get(label)!);
  }

  function databasePools(): { uuid: string; label: string; ranks: number[]; tierBytes: number[] }[] {
    const snapshots = join(scmDir(0), 'control_raft', 'snapshots');
    const newest = readdirSync(snapshots)
      .filter((name) => /^\d+$/.test(name))
      .sort()
      .at(-1);
    return JSON.parse(readFileSync(join(snapshots, newest!, 'state.json'), 'utf8')).pools;
  }

  /** Of all files of all pools, except locks and indexes: opening a shard checkpoints its index. */
  function storageDigests(): Record<string, string> {
    const files = SERVERS.flatMap((server) => readdirSync(scmDir(server), { recursive: true, withFileTypes: true }))
      .filter((entry) => entry.isFile() && !/lock|owner|index\.mdb/.test(entry.name))
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => [...uuids.values()].some((uuid) => path.includes(uuid)));
    return Object.fromEntries(files.map((path) => [path, createHash('sha1').update(readFileSync(path)).digest('hex')]));
  }

  function replicaFile(label: string, rank: number) {
    return { path: join(poolDir(label, rank), 'rdb-pool'), uuid: uuids.get(label)! };
  }

  /** Commits to a service that has one replica, while the engines are stopped. */
  async function commitOffline(label: string, rank: number, edit: (tx: Awaited<ReturnType<RdbReplica['begin']>>) => void): Promise<void> {
    const replica = await RdbReplica.open(replicaFile(label, rank));
    await new Promise<void>((resolve, stop) => replica.start({ stepUp: async () => resolve(), stepDown: async () => undefined, stop }));
    const tx = await replica.begin();
    edit(tx);
    await tx.commit();
    await replica.stop();
  }

  async function addContainerShard(label: string, container: string): Promise<void> {
    const vos = await vosPoolOpen({ dir: join(poolDir(label, 0), 'vos-0'), uuid: uuids.get(label)! });
    await vos.containerCreate(container);
    await vos.close();
  }
});
