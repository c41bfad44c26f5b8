import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, readdirSync, rmSync, statSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { daosInit, type Container, type Daos, type KvObject, type Pool } from '@daos/client';
import { until, whyNoDisk } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const PAGE_BYTES = 4096;
const LIMIT_MS = 400_000;
const missing = whyNoDisk('ext4');

const run = (...[command, ...args]: string[]) => execFileSync(command!, args, { stdio: 'pipe' });
const valueOf = (no: number) => Buffer.alloc([40, 3000, 20_000, 200_000][no % 4]!, `value ${no} `);

(missing ? describe.skip : describe)('three engines on a file system image', () => {
  let work: string;
  let storage: string;
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;
  let cont: Container;
  let stores: KvObject[];
  const acknowledged: number[] = [];
  let count = 0;

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'daos-disk-'));
    storage = join(work, 'system', 'storage');
    mkdirSync(storage, { recursive: true });
    run('mkfs.ext4', '-q', '-J', 'size=16', join(work, 'image'), '24G');
    run('mount', '-o', 'loop,noinit_itable', join(work, 'image'), storage);
    temp = await TempSystem.start({ dir: join(work, 'system'), engines: 3, targets: 1 });
    await dmg('pool set-prop tank checkpoint_freq:1');
    expect(await temp.daos(['container', 'destroy', 'tank', 'home'])).toMatchObject({ code: 0 });
    expect(await temp.daos(['container', 'create', 'tank', 'home', '--properties=rd_fac:1,rd_lvl:1'])).toMatchObject({ code: 0 });
    await connect();
    stores = await Promise.all(Array.from({ length: 4 }, () => cont.kvCreate({ class: 'RP_3G1' })));
    expect(await write(12)).toBe(0);
  }, LIMIT_MS);
  afterAll(async () => {
    await daos?.close().catch(() => undefined);
    await temp?.remove();
    run('umount', '--lazy', storage);
    rmSync(work, { recursive: true });
  });

  async function connect(): Promise<void> {
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
    cont = await pool.contOpen('home', { mode: 'rw' });
    stores = stores?.map(({ oid }) => cont.kvOpen(oid));
  }

  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }

  /** Writes new keys at once, and returns how many failed. */
  async function write(keys: number): Promise<number> {
    const put = async (no: number) => {
      await stores[no % stores.length]!.put(`key ${no}`, valueOf(no), { timeoutMs: 10_000 });
      acknowledged.push(no);
    };
    const results = await Promise.allSettled(Array.from({ length: keys }, () => put(count++)));
    return results.filter(({ status }) => status === 'rejected').length;
  }

  async function expectIntact(): Promise<void> {
    await until(async () => /disabled=0,.*Data redundancy: normal/s.test(await dmg('pool query tank').catch(String)), 1000);
    for (const no of acknowledged) {
      expect([no, valueOf(no).equals((await stores[no % stores.length]!.get(`key ${no}`)) ?? Buffer.alloc(0))]).toEqual([no, true]);
    }
    await until(async () => (await write(4)) === 0, 500);
    for (const { oid } of stores) await cont.objOpen(oid).verify(undefined);
  }

  const poolDir = (engine: number) => join(storage, `engine${engine}`, 'scm', pool.uuid);
  const logged = (text: string, file = temp.system.folder.serverLog(0)) => readFileSync(file, 'utf8').split(text).length - 1;
  const within = (directory: string, pattern: RegExp) =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).flatMap((name) => (pattern.test(name) ? [join(directory, name)] : []));

  /** Writes to an immutable file fail, also through descriptors that are open. */
  async function whileFailing(paths: readonly string[], meanwhile: () => Promise<void>): Promise<void> {
    run('chattr', '+i', ...paths);
    await meanwhile().finally(() => run('chattr', '-i', ...paths));
  }

  it(
    'reopen a shard after an error in its log, without a restart',
    async () => {
      const pids = temp.system.enginePids();
      let writing: Promise<number> | undefined;
      await whileFailing(within(poolDir(1), /vos-0\/log\.\d$/), async () => {
        writing = write(1);
        await until(() => logged('has an I/O error, and is reopened') > 0, 50);
      });
      // The replicas are listed one by one, so a write in between would look like a mismatch.
      await writing;
      await expectIntact();
      expect(temp.system.enginePids()).toEqual(pids);
    },
    LIMIT_MS,
  );

  it(
    'reopen a replica of the pool service',
    async () => {
      const log = join(temp.system.folder.logDir, 'daos_engine.2.log');
      await whileFailing(within(poolDir(2), /^rdb-pool-log/), async () => {
        await pool.contCreate({ label: 'beside', props: { rd_fac: '1', rd_lvl: '1' } });
        await until(() => logged('cannot be reopened yet', log) > 0, 200);
      });
      await until(() => logged('was reopened after an I/O error', log) > 0, 200);
      await until(async () => /pool service 1,/.test(await dmg('pool query tank')), 1000);
    },
    LIMIT_MS,
  );

  it(
    'reopen the system database',
    async () => {
      await whileFailing(within(join(storage, 'engine0', 'scm', 'control_raft'), /^raft\.db-log/), async () => {
        void temp.dmg(['system', 'set-attr', 'during:error']);
        await until(() => logged('the system database has stopped') > 0, 200);
      });
      await until(() => logged('the system database was reopened') > 0, 200);
      await dmg('system set-attr after:error');
      expect(await dmg('system get-attr after')).toContain('error');
    },
    LIMIT_MS,
  );

  it(
    'exclude a rank whose disk keeps failing, name the disk, and take the rank back when it works',
    async () => {
      await whileFailing([poolDir(1), ...within(poolDir(1), /vos-0\/(log\.\d|index\.mdb)$/)], async () => {
        const disk = `the disk of ${join(storage, 'engine1', 'scm')} does not respond`;
        await write(4);
        await until(() => logged(`was excluded because ${disk}`) > 0, 200);
        await until(async () => new RegExp(`disabled=1,.*Problem: .*${disk}`, 's').test(await dmg('pool query tank')), 500);
        await until(async () => (await write(4)) === 0, 500);
      });
      await expectIntact();
    },
    LIMIT_MS,
  );

  it(
    'rebuild a shard and a service replica with corrupt LMDB pages, although an engine is killed during the repair',
    async () => {
      await daos.close();
      await temp.system.stopServer(0);
      for (const path of [join(poolDir(2), 'vos-0', 'index.mdb'), join(poolDir(1), 'rdb-pool')]) {
        const fd = openSync(path, 'r+');
        // the offsets of the first nodes in every page
        for (let at = 2 * PAGE_BYTES; at < statSync(path).size; at += PAGE_BYTES) writeSync(fd, Buffer.alloc(64, 0xfe), 0, 64, at + 24);
        closeSync(fd);
      }
      temp.system.startServer(0);
      const isSetAside = () => readdirSync(poolDir(2)).some((name) => name.startsWith('vos-0.corrupt-'));
      await until(() => existsSync(join(poolDir(2), 'vos-0.rebuilding')) || isSetAside());
      const rank = Number(/\nrank: (\d+)/.exec(readFileSync(join(storage, 'engine2', 'scm', 'superblock'), 'utf8'))![1]);
      for (const verb of ['stop --force', 'start']) {
        await until(async () => (await temp.dmg(`system ${verb} --ranks=${rank}`.split(' '))).code === 0, 500);
      }
      await until(isSetAside, 200);
      await until(async () => /pool service 1,/.test(await dmg('pool query tank').catch(String)), 500);
      expect(readdirSync(poolDir(1)).filter((name) => /^corrupt-\d+\.rdb-pool$/.test(name))).toHaveLength(1);
      await connect();
      await expectIntact();
    },
    LIMIT_MS,
  );

  it(
    'keep every acknowledged write through a power loss of all three',
    async () => {
      const wanted = acknowledged.length + 150;
      let isCut = false;
      const writers = Array.from({ length: 4 }, async () => {
        while (!isCut) await write(2);
      });
      await until(() => acknowledged.length >= wanted);
      // neither dirty pages nor the journal reach the image after this
      run('xfs_io', '-x', '-c', 'shutdown', storage);
      isCut = true;
      await temp.system.killAll();
      await Promise.all(writers);
      await daos.close().catch(() => undefined);
      run('umount', '--lazy', storage);
      // another mount namespace may keep the old loop device, which mount would use again for the same file
      run('cp', '--sparse=always', join(work, 'image'), join(work, 'after'));
      run('mount', '-o', 'loop,noinit_itable', join(work, 'after'), storage);
      await temp.system.start();
      await connect();
      await expectIntact();
    },
    LIMIT_MS,
  );
});
