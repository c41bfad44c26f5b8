import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { runCommand } from '../../src/commands.js';
import { LocalService } from '../../src/local/local_service.js';

const TIMEOUT_MS = 900_000;

let cwd: string;
let service: LocalService;
let objects: Buffer[];

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'daos-disks-'));
  for (const name of 'abcde') mkdirSync(join(cwd, name));
  [service, objects] = [new LocalService(join(cwd, 'system')), []];
});
afterEach(async () => {
  await service.kill();
  rmSync(cwd, { recursive: true });
});

const start = (disks: string, ...options: string[]) =>
  service.start([...disks.split('').map((name) => `--disk=${join(cwd, name)}`), '--s3=0', '--bucket=data', ...options]);
const local = (line: string) =>
  runCommand('local', 'daos_local', line.split(' '), { cwd, env: { DAOS_LOCAL_DIR: service.dir }, timeoutMs: TIMEOUT_MS });
const succeeds = async (line: string) => expect(await local(line)).toMatchObject({ code: 0, stderr: '' });
const fails = async (line: string, message: RegExp) =>
  expect(await local(line)).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
const output = () => readFileSync(join(service.dir, 'log/daos_local.out'), 'utf8');

async function writeAndCompare(): Promise<void> {
  const body = randomBytes(1_500_000);
  expect(await service.s3().outcome(`PUT /data/${objects.push(body) - 1}`, { body })).toBe('200');
  for (const [key, data] of objects.entries()) expect((await service.s3().send(`GET /data/${key}`)).body.equals(data)).toBe(true);
}

/** Kills the system when the command has reached `step`. */
async function killedAt(line: string, step: string): Promise<void> {
  const [from, command] = [output().length, local(line)];
  let hasEnded = false;
  void command.then(() => (hasEnded = true));
  await until(() => hasEnded || output().includes(step, from), 50);
  await service.kill();
  expect((await command).stderr).toMatch(/run the command again/);
}

/** Also starts the system, and repeats the command. */
async function interrupted(line: string, step: string): Promise<void> {
  await killedAt(line, step);
  await start('');
  await succeeds(line);
}

async function daos(line: string): Promise<number | null> {
  return (await runCommand('daos', 'daos', line.split(' '), { cwd, env: { DAOS_AGENT_DRPC_DIR: join(service.dir, 'run') } })).code;
}

/** Stores a file without redundancy, as `plain/file` in `tank`. */
async function storeUnreplicated(): Promise<Buffer> {
  const data = randomBytes(4_000_000);
  writeFileSync(join(cwd, 'file'), data);
  await daos('container create tank plain --type=POSIX --properties=rd_fac:0 --file-oclass=SX');
  expect(await daos('filesystem copy --src file --dst daos://tank/plain/file')).toBe(0);
  return data;
}

/** Repeats each call until `work` is done. */
async function failuresDuring(work: Promise<void>, calls: readonly (() => Promise<unknown>)[]): Promise<string[]> {
  const failures = new Set<string>();
  let isDone = false;
  const repeat = async (call: () => Promise<unknown>): Promise<void> => {
    for (; !isDone; await sleep(100)) await call().catch((error: unknown) => failures.add(String(error)));
  };
  await Promise.all([work.finally(() => (isDone = true)), ...calls.map(repeat)]);
  return [...failures];
}

describe('daos_local on disks', () => {
  it(
    'exchanges one of two while it serves, resumes from the new one, and completes an interrupted replacement',
    async () => {
      await start('ab');
      await writeAndCompare();
      await fails('start --dir second --disk a --disk b', /in use by a running system/);
      await succeeds('disk replace b c');
      await writeAndCompare();

      renameSync(join(cwd, 'a'), join(cwd, 'away'));
      await until(() => output().includes('ended with 1'), 100);
      await fails('start', /too few disks.* --disk \S+\/c --degraded/);
      const { key } = service;
      service = new LocalService(join(cwd, 'elsewhere'));
      await start('c', '--degraded');
      expect(service.key).toEqual(key);
      await writeAndCompare();
      await interrupted('disk replace disk0 away', 'formatting');
      expect(readdirSync(join(cwd, 'away'))).not.toContain('engine.replaced');
      expect(await service.status()).toMatchObject({ code: 0, failures_tolerated: 0, next: null });
      await writeAndCompare();
    },
    TIMEOUT_MS,
  );

  it(
    'moves the data without redundancy of each pool to the disks that replace working ones',
    async () => {
      await start('ab', '--size=200MB');
      const create = ['-o', join(service.dir, 'daos_control.yml'), 'pool', 'create', '--scm-size=48MiB', '--nvme-size=64MiB', 'second'];
      expect(await runCommand('dmg', 'dmg', create, { cwd })).toMatchObject({ code: 0, stderr: '' });
      const data = randomBytes(4_000_000);
      writeFileSync(join(cwd, 'file'), data);
      for (const pool of ['tank', 'second']) {
        await daos(`container create ${pool} plain --type=POSIX --properties=rd_fac:0 --file-oclass=SX`);
        expect(await daos(`filesystem copy --src file --dst daos://${pool}/plain/file`)).toBe(0);
      }
      await succeeds('disk replace b c');
      await succeeds('disk replace a d');
      await service.stop();
      for (const name of 'ab') renameSync(join(cwd, name), join(cwd, `${name}.old`));
      await start('dc');
      for (const pool of ['tank', 'second']) {
        expect(await daos(`filesystem copy --src daos://${pool}/plain/file --dst ${pool}`)).toBe(0);
        expect(readFileSync(join(cwd, pool)).equals(data)).toBe(true);
      }
    },
    TIMEOUT_MS,
  );

  it(
    'does not give up a disk that worked when its replacement was ordered, and is absent when that is resumed or repeated',
    async () => {
      await start('abc', '--size=200MB');
      const data = await storeUnreplicated();
      await killedAt('disk replace a e', 'formatting');
      renameSync(join(cwd, 'a'), join(cwd, 'away'));
      const from = output().length;
      await start('');
      await until(() => /e (is|was not put) in service/.test(output().slice(from)), 500);
      const remedy = /\/a has failed: bring it back, or give it up with daos_local disk replace \S+\/e /;
      expect(output().slice(from)).toMatch(remedy);
      await until(
        async () => /disk replace \S+\/e .* only if the old disk is lost for good/.test((await service.status()).next ?? ''),
        2000,
      );
      await fails('disk replace a e', remedy);

      renameSync(join(cwd, 'away'), join(cwd, 'a'));
      await until(async () => (await service.status()).disks[0]?.state === 'ok', 2000);
      await succeeds('disk replace a e');
      expect(await daos('filesystem copy --src daos://tank/plain/file --dst back')).toBe(0);
      expect(readFileSync(join(cwd, 'back')).equals(data)).toBe(true);
    },
    TIMEOUT_MS,
  );

  it(
    'gives up a damaged disk that is being started again when its replacement is ordered',
    async () => {
      await start('abc', '--size=200MB');
      await storeUnreplicated();
      await service.stop();
      writeFileSync(join(cwd, 'a/engine/scm/superblock'), 'damaged');
      await start('abc');
      await until(async () => /only if the old disk is lost for good/.test((await service.status()).next ?? ''), 2000);
      const from = output().length;
      await until(() => output().includes(`starting the server of ${join(cwd, 'a')} again`, from), 50);
      // The attempt now lasts for the whole replacement.
      const { pid } = service
        .processes()
        .find(({ name, pid: id }) => name === 'daos_server' && readFileSync(`/proc/${id}/cmdline`, 'utf8').includes('daos_server.yml'))!;
      process.kill(pid, 'SIGSTOP');
      await succeeds('disk replace a e');
      expect((await service.status()).disks.map(({ state }) => state)).toEqual(['ok', 'ok', 'ok']);
    },
    TIMEOUT_MS,
  );

  it(
    'readmits a disk that returns after a resume, with its data without redundancy',
    async () => {
      await start('ab', '--size=200MB');
      const data = randomBytes(4_000_000);
      writeFileSync(join(cwd, 'file'), data);
      await daos('container create tank plain --type=POSIX --properties=rd_fac:0');
      expect(await daos('filesystem copy --src file --dst daos://tank/plain/file')).toBe(0);
      await service.stop();
      renameSync(join(cwd, 'b'), join(cwd, 'away'));
      await start('a', '--degraded');
      expect((await service.status()).next).toMatch(/disk replace \S+\/b .* only if the old disk is lost for good/);

      renameSync(join(cwd, 'away'), join(cwd, 'b'));
      await until(async () => output().includes('outdated') || (await service.status()).code === 0, 2000);
      expect(await daos('filesystem copy --src daos://tank/plain/file --dst back')).toBe(0);
      expect(readFileSync(join(cwd, 'back')).equals(data)).toBe(true);
    },
    TIMEOUT_MS,
  );

  it(
    'leaves disks as they are that return after their data was given up, so that they can start alone',
    async () => {
      await start('abc', '--size=200MB');
      for (let i = 0; i < 4; i++) await writeAndCompare();
      await service.stop();
      for (const name of 'ab') renameSync(join(cwd, name), join(cwd, `${name}.away`));
      const { dir } = service;
      await service.start([`--disk=${join(cwd, 'c')}`, '--degraded', '--accept-loss']);
      for (const name of 'ab') renameSync(join(cwd, `${name}.away`), join(cwd, name));
      await until(() => output().includes('readmitting') || output().split('--accept-loss gave up').length > 2, 500);
      expect(output()).not.toContain('readmitting');
      await service.stop();
      service = new LocalService(`${dir}.other`);
      await start('ab', '--degraded');
      await writeAndCompare();
    },
    TIMEOUT_MS,
  );

  it(
    'advises to destroy a pool that was lost with a disk, which can then be replaced',
    async () => {
      await start('ab', '--size=200MB');
      const dmg = (line: string) => runCommand('dmg', 'dmg', ['-o', join(service.dir, 'daos_control.yml'), ...line.split(' ')]);
      const { membership } = JSON.parse(readFileSync(join(service.dir, 'disks.json'), 'utf8'));
      await dmg(`pool create solo --scm-size=48MiB --nvme-size=64MiB --ranks=${membership.members[1].rank}`);
      await service.stop();
      renameSync(join(cwd, 'b'), join(cwd, 'away'));
      await expect(start('a', '--degraded')).rejects.toThrow(/pool solo is lost entirely.* --accept-loss/);
      await start('a', '--degraded', '--accept-loss');
      const [, command = ''] = /^dmg -o \S+ (.*solo) {2}#/.exec((await service.status()).next ?? '') ?? [];
      expect(await dmg(command)).toMatchObject({ code: 0 });
      await succeeds('disk replace b c');
      expect(await service.status()).toMatchObject({ code: 0, failures_tolerated: 0, next: null });
    },
    TIMEOUT_MS,
  );

  it(
    'makes running clients wait, and not fail, while two disks resume from one',
    async () => {
      await start('ab');
      await using client = await daosInit({ agentDir: join(service.dir, 'run') });
      const pool = await client.poolConnect('tank', { mode: 'rw' });
      await pool.contCreate({ label: 'values' });
      const values = await (await pool.contOpen('values', { mode: 'rw' })).kvCreate();
      const patient = { timeoutMs: TIMEOUT_MS };
      const calls = [() => pool.query(patient), () => values.put('key', Buffer.from('value'), patient), () => values.get('key', patient)];

      await service.kill();
      renameSync(join(cwd, 'b'), join(cwd, 'away'));
      expect(await failuresDuring(start('a', '--degraded'), calls)).toEqual([]);
      await succeeds('disk replace b c');
      expect(await failuresDuring(succeeds('disk replace a d'), calls)).toEqual([]);
    },
    TIMEOUT_MS,
  );

  it(
    'completes a replacement only when the pool service has replaced the replica of the old disk',
    async () => {
      // Each of three disks has a replica, and an empty pool is filled before the service turns to the lost one.
      await start('abc', '--size=200MB');
      await service.stop();
      writeFileSync(join(cwd, 'a/engine/scm/superblock'), 'damaged');
      await start('abc');
      await succeeds('disk replace a');
      // These directories share a device, so only the pool can say what it tolerates.
      const query = await runCommand('dmg', 'dmg', ['-o', join(service.dir, 'daos_control.yml'), 'pool', 'query', 'tank']);
      expect(query.stdout).toMatch(/Failures tolerated: data 1 .*, pool service 1, management service 1/);
      expect(await service.status()).toMatchObject({ code: 0, failures_tolerated: 0, next: null });
    },
    TIMEOUT_MS,
  );

  it(
    'counts a damaged disk as failed while it tries to start that again, until its engine joins',
    async () => {
      await start('abc', '--size=200MB');
      await service.stop();
      const path = join(cwd, 'a/engine/scm/superblock');
      const intact = readFileSync(path);
      writeFileSync(path, 'damaged');
      await start('abc');
      const from = output().length;
      await until(() => output().includes(`starting the server of ${join(cwd, 'a')} again`, from), 50);
      const [{ disks }] = await Promise.all([service.status(), fails('disk replace b e', /a is not in service/)]);
      expect(disks[0]).toMatchObject({ state: 'failed', problem: expect.stringContaining('its engine does not start') });
      await fails('disk add e', /a is not in service/);
      expect(readdirSync(join(cwd, 'e'))).toEqual([]);

      writeFileSync(path, intact);
      await until(async () => (await service.status()).disks.every(({ state }) => state === 'ok'), 2000);
    },
    TIMEOUT_MS,
  );

  it(
    'grows from two to four, and then starts with a damaged one',
    async () => {
      await start('ab', '--size=200MB');
      await writeAndCompare();
      await succeeds('disk add c');
      await writeAndCompare();
      await interrupted('disk add d', 'filling');
      await succeeds('resize 2GB');
      await service.stop();

      writeFileSync(join(cwd, 'a/engine/scm/superblock'), 'damaged');
      await start('abe');
      expect(readdirSync(join(cwd, 'e'))).toEqual([]);
      await writeAndCompare();
      await fails('disk replace b e', /a is not in service/);
      await succeeds('disk replace a');
      expect(await service.status()).toMatchObject({ code: 0, failures_tolerated: 0, next: null, disks: { length: 4 } });
      await writeAndCompare();
    },
    TIMEOUT_MS,
  );
});
