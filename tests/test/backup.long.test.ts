import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { mkdir, open, readFile, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { ObjectType, objectIdToString } from '@daos/common';
import { ControlClient, loadControlConfig, poolQuery, systemStop } from '@daos/control';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../src/index.js';
import { dumpFiles, dumpObjects } from './container_dump.js';

const MIB = 1024 * 1024;
const REDUNDANT = { rd_fac: '1', rd_lvl: 'rank', ec_cell_sz: '64KiB' };
const random = seededRandom(1);

interface Site {
  readonly temp: TempSystem;
  readonly daos: Daos;
  readonly pool: Pool;
}

/** Nine targets. */
let large: Site;
/** Four targets: fewer than most objects of `large` have shards. */
let small: Site;
let rawArchive: string;

async function startSite(engines: number, targets: number, engineEnv = {}): Promise<Site> {
  const temp = await TempSystem.start({ engines, targets, engineEnv });
  const daos = await daosInit({ agentDir: temp.system.agentDir });
  return { temp, daos, pool: await daos.poolConnect('tank') };
}

async function done({ temp }: Site, command: string): Promise<string> {
  const { code, stdout, stderr } = await temp.daos(command.split(' '));
  expect({ command, code, stderr }).toEqual({ command, code: 0, stderr: '' });
  return stdout;
}

async function refused({ temp }: Site, command: string): Promise<string> {
  const { code, stderr } = await temp.daos(command.split(' '));
  expect({ command, code }).toEqual({ command, code: 1 });
  return stderr;
}

/** Starts a command whose standard streams the test controls. */
function started({ temp }: Site, command: string) {
  const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
  const child = spawn(process.execPath, [join(WORKSPACE, 'apps/daos/bin/daos.mjs'), ...command.split(' ')], { env });
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  child.stdin.on('error', () => undefined);
  const ended = Promise.all([once(child, 'exit'), once(child.stderr, 'end')]).then(([[code]]) => ({ code: code as number, stderr }));
  return { child, ended };
}

async function using<T>({ pool }: Site, label: string, work: (container: Container) => Promise<T>): Promise<T> {
  await using container = await pool.contOpen(label, { mode: 'rw' });
  return await work(container);
}

const labels = async ({ pool }: Site) => (await pool.contList()).map(({ label }) => label).sort();
const snapshots = (label: string) => using(large, label, (container) => container.listSnapshots());

async function metadata(container: Container, ignored: string[] = []) {
  const names = await container.listAttrs();
  const props = (await container.getProps()).filter(({ name }) => !['label', 'status', ...ignored].includes(name));
  return { props, names, values: await container.getAttrs(names) };
}

/** Without the inodes, to which a restore adds times, and without chunks that are holes. */
async function fileExtents(container: Container): Promise<string[]> {
  const inode = Buffer.from('DFS_INODE').toString('hex');
  return (await dumpObjects(container)).filter((line) => !line.includes(inode) && !line.endsWith(' empty'));
}

async function fillRaw(container: Container): Promise<void> {
  await container.setAttrs({ project: 'apollo', binary: random.bytes(3000) });
  await container.updateAcl(['A::bob@:rt']);
  const kv = await container.kv('settings', { class: 'RP_2G4' });
  await Promise.all(Array.from({ length: 200 }, (_, i) => kv.put(`key ${i}`, random.bytes(i))));
  await kv.remove('key 7');
  const array = await container.array('matrix', { class: 'EC_2P1G2', cellSize: 8, chunkSize: 65_536 });
  await array.write({ idx: 5n, nr: 200_000n }, random.bytes(1_600_000));
  await array.write({ idx: 2n ** 40n, nr: 1n }, random.bytes(8));
  for (const name of ['RP_3G2', 'EC_2P1G2']) {
    const oid = container.generateOid({ hi: 0n, lo: await container.allocOids(1) }, ObjectType.MULTI_HASHED, { class: name });
    const object = container.objOpen(oid);
    const scattered = Array.from({ length: 600 }, (_, i) => ({ idx: BigInt(i * 10), nr: 3n }));
    await object.update(undefined, 'mixed', [
      { akey: 'single', type: 'single', value: random.bytes(5 * MIB) },
      { akey: 'one record', type: 'array', recordSize: 40, recxs: [{ idx: 0n, nr: 1n }], value: random.bytes(40) },
      { akey: 'scattered', type: 'array', recordSize: 2, recxs: scattered, value: random.bytes(3600) },
      { akey: 'empty', type: 'single', value: '' },
    ]);
    const long = { akey: 'long', type: 'array', recordSize: 3 } as const;
    await object.update(undefined, Buffer.of(0, 255), [{ ...long, recxs: [{ idx: 7n, nr: 2_000_000n }], value: random.bytes(6_000_000) }]);
    await object.update(undefined, Buffer.of(0, 255), [{ ...long, recxs: [{ idx: 100n, nr: 50n }], value: null }]);
  }
}

async function fillFiles(container: Container): Promise<void> {
  const dfs = await dfsMount(container, { posix: true });
  await dfs.mkdir('/a/b/c', { recursive: true });
  await dfs.mkdir('/wide', { class: 'RP_2G4' });
  await dfs.mkdir('/emptied');
  await Promise.all(Array.from({ length: 30 }, (_, i) => dfs.writeFile(`/wide/${i}`, random.bytes(i * 100))));
  for (const path of ['/a/b/c/file', '/a/dated', '/a/linked', '/a/truncated', '/emptied/gone']) await dfs.writeFile(path, path);
  await dfs.writeFile('/a/large', random.bytes(3 * MIB + 5));
  await dfs.truncate('/a/large', 9n * BigInt(MIB));
  await dfs.truncate('/a/truncated', 0n);
  await dfs.remove('/emptied/gone');
  await dfs.link('/a/linked', '/a/b/second');
  await dfs.symlink('../dated', '/a/b/symlink');
  await dfs.mknod('/a/fifo', { type: 'fifo', mode: 0o640 });
  await dfs.chown('/a/dated', 1234, 5678);
  await dfs.utimes('/a/dated', -1_500_000_001n);
  await dfs.utimes('/a/b', 1_000_000_000_000_000_007n);
  await dfs.umount();
}

describe('with two systems', () => {
  beforeAll(async () => {
    [large, small] = await Promise.all([startSite(3, 3), startSite(4, 1, { CRT_EVENT_DELAY: '1' })]);
    await large.pool.contCreate({ label: 'raw', type: 'PYTHON', props: { ...REDUNDANT, cksum: 'crc64' } });
    await using(large, 'raw', fillRaw);
    await dfsContCreate(large.pool, { label: 'files', props: REDUNDANT, fileClass: 'EC_2P1G2' });
    await using(large, 'files', fillFiles);
    rawArchive = join(large.temp.work, 'raw.daosarc');
    await done(large, `container backup tank raw --file ${rawArchive}`);
  });
  afterAll(() => Promise.all([large, small].map(({ daos, temp }) => daos.close().finally(() => temp.remove()))));

  describe('a container that is restored into a smaller system', () => {
    it('has the objects, properties, ACL and attributes of the original, and allocates no ID again', async () => {
      expect(await done(small, `container verify-backup --file ${rawArchive}`)).toMatch(
        /intact: container raw as of .* \(5 objects, 24 MB\)/,
      );
      expect(await done(small, `container restore tank --file ${rawArchive}`)).toBe(
        'Successfully restored container raw (5 objects, 24 MB)\n',
      );
      const original = await using(large, 'raw', dumpObjects);
      expect(original.length).toBeGreaterThan(200);
      expect(await using(small, 'raw', dumpObjects)).toEqual(original);
      expect(await using(small, 'raw', metadata)).toEqual(await using(large, 'raw', metadata));
      await using(small, 'raw', async (container) => {
        expect(await (await container.kv('settings', { create: false })).size('key 199')).toBe(199);
        expect(await (await container.array('matrix', { create: false })).getSize()).toBe(2n ** 40n + 1n);
        const next = await container.allocOids(1);
        for await (const { lo } of container.objects()) expect(lo).toBeLessThan(next);
      });
      expect(await snapshots('raw')).toEqual([]);
      expect((await stat(rawArchive)).mode & 0o777).toBe(0o600);
    });

    it('through a pipe has the same files, times, hard links and holes, and can be modified', async () => {
      const [backup, restore] = [started(large, 'container backup tank files --file -'), started(small, 'container restore tank --file -')];
      backup.child.stdout.pipe(restore.child.stdin);
      expect([await backup.ended, await restore.ended]).toEqual(Array(2).fill({ code: 0, stderr: '' }));
      expect(await using(small, 'files', dumpFiles)).toEqual(await using(large, 'files', dumpFiles));
      expect(await using(small, 'files', fileExtents)).toEqual(await using(large, 'files', fileExtents));
      await using(small, 'files', async (container) => {
        const dfs = await dfsMount(container);
        await dfs.writeFile('/a/dated', 'new');
        await dfs.writeFile('/a/b/second', 'both');
        await dfs.remove('/wide', { force: true });
        expect((await dfs.stat('/a/dated')).mtimeNs).toBeGreaterThan(0n);
        expect(await dfs.readFile('/a/linked', 'utf8')).toBe('both');
        await dfs.umount();
      });
    });

    it('from an archive of version 1 has its files, keys and times', async () => {
      await done(
        small,
        `container restore tank --take-ownership --file ${join(WORKSPACE, 'packages/archive/test/frozen/version1.daosarc')}`,
      );
      await using(small, 'frozen', async (container) => {
        const dfs = await dfsMount(container);
        expect(await dfs.readFile('/dir/link', 'utf8')).toBe('hello');
        expect((await dfs.stat('/dir/file')).mtimeNs).toBe(1_000_000_000_000_000_007n);
        expect(await (await container.kv('settings', { create: false })).get('color', 'utf8')).toBe('blue');
        await dfs.umount();
      });
    });
  });

  describe('a restore leaves no container', () => {
    let before: Awaited<ReturnType<typeof labels>>;
    beforeEach(async () => void (before = await labels(small)));
    afterEach(async () => expect(await labels(small)).toEqual(before));

    it('of a truncated or damaged archive', async () => {
      const archive = await readFile(rawArchive);
      const file = join(small.temp.work, 'bad');
      await writeFile(file, archive.subarray(0, -1));
      expect(await refused(small, `container restore tank bad --file ${file}`)).toContain('the archive is truncated');
      const at = archive.length - 20;
      await writeFile(file, archive.fill(archive.readUInt8(at) ^ 1, at, at + 1));
      expect(await refused(small, `container restore tank bad --file ${file}`)).toContain('the archive is damaged');
      expect(await refused(small, `container verify-backup --file ${file}`)).toContain('the archive is damaged');
    });

    it('when the label is taken, or the pool has too few fault domains', async () => {
      expect(await refused(small, `container restore tank home --file ${rawArchive}`)).toContain('already has a container "home"');
      expect(await refused(small, `container restore tank x --file ${rawArchive} --properties rd_fac:0`)).toContain(
        'rd_fac cannot be changed',
      );
      expect(await refused(small, `container restore tank x --file ${rawArchive} --properties rd_lvl:node`)).toContain('fault domains');
    });

    it.each(['standard input', 'a named pipe'])('after Ctrl-C, while %s stalls', async (input) => {
      const fifo = input === 'a named pipe' ? join(small.temp.work, 'fifo') : undefined;
      if (fifo) execFileSync('mkfifo', [fifo]);
      const { child, ended } = started(small, `container restore tank stalled --file ${fifo ?? '-'}`);
      const stream = fifo ? createWriteStream(fifo) : child.stdin;
      const archive = await readFile(rawArchive);
      await new Promise((resolve) => stream.write(archive.subarray(0, 12 * MIB), resolve));
      expect((await labels(small)).filter((label) => !before.includes(label))).toEqual([expect.stringMatching(/^incomplete\./)]);
      child.kill('SIGINT');
      expect(await ended).toEqual({ code: 130, stderr: 'ERROR: daos: restore interrupted; no container was created or changed\n' });
      stream.destroy();
    });
  });

  describe('a backup', () => {
    it.each(['SIGINT', 'SIGHUP', 'a broken pipe'] as const)('fails and destroys its snapshot after %s', async (event) => {
      const { child, ended } = started(large, 'container backup tank raw --file -');
      await once(child.stdout, 'readable');
      expect(await snapshots('raw')).toHaveLength(1);
      if (event === 'a broken pipe') child.stdout.destroy();
      else child.kill(event);
      const [code, message] =
        event === 'a broken pipe' ? [1, /failed to back up container raw: .*(EPIPE|ECONNRESET)/] : [130, /backup interrupted/];
      expect(await ended).toEqual({ code, stderr: expect.stringMatching(message) });
      expect(await snapshots('raw')).toEqual([]);
    });

    it('fails when its snapshot is destroyed while it runs', async () => {
      const { child, ended } = started(large, 'container backup tank raw --file -');
      await once(child.stdout, 'readable');
      const [epoch = 0n] = await snapshots('raw');
      await using(large, 'raw', (container) => container.destroySnapshot(epoch));
      child.stdout.resume();
      expect(await ended).toEqual({ code: 1, stderr: expect.stringContaining('the snapshot was destroyed') });
    });

    it('goes through a named pipe, and to /dev/stdout without a message', async () => {
      const fifo = join(large.temp.work, 'fifo');
      execFileSync('mkfifo', [fifo]);
      const [verified] = await Promise.all([
        done(large, `container verify-backup --file ${fifo}`),
        done(large, `container backup tank raw --file ${fifo}`),
      ]);
      expect(verified).toContain('intact: container raw');
      const [backup, verify] = [
        started(large, 'container backup tank files --file /dev/stdout'),
        started(large, 'container verify-backup --file -'),
      ];
      backup.child.stdout.pipe(verify.child.stdin);
      expect([await backup.ended, await verify.ended]).toEqual(Array(2).fill({ code: 0, stderr: '' }));
    });

    it('that fails leaves no file, and keeps the one that it was to replace', async () => {
      const directory = join(large.temp.work, 'kept');
      const file = join(directory, 'archive');
      await mkdir(directory);
      await writeFile(file, 'previous');
      expect(await refused(large, `container backup tank raw --file ${file}`)).toContain('exists; --force replaces it');
      expect(await refused(large, `container backup tank raw --file ${file} --force --epc 1`)).toContain('no snapshot 0x1');
      expect([await readdir(directory), await readFile(file, 'utf8')]).toEqual([['archive'], 'previous']);
    });
  });

  describe('container clone', () => {
    it('copies the snapshot that --epc selects, and keeps it', async () => {
      await large.pool.contCreate({ label: 'live' });
      const { epoch, original } = await using(large, 'live', async (container) => {
        const kv = await container.kv('state');
        await kv.put('key', 'before');
        const taken = { original: await dumpObjects(container), epoch: await container.createSnapshot() };
        await kv.put('key', 'after');
        await (await container.kv('later')).put('key', 'after');
        return taken;
      });
      expect(await done(large, `container clone -S /tank/live -D daos://tank/past --epc ${epoch}`)).toBe(
        'Successfully copied to destination container past\n',
      );
      expect(await using(large, 'past', dumpObjects)).toEqual(original);
      expect(await snapshots('live')).toEqual([epoch]);
      expect(await refused(large, 'container clone -S daos://tank/live -D daos://tank/past')).toContain('DER_EXIST');
      expect(await snapshots('live')).toEqual([epoch]);
    });

    it('copies a file system into a container without a label', async () => {
      const { response } = JSON.parse(await done(large, '-j container clone -S daos://tank/files -D /tank'));
      expect(await using(large, response.dst_cont, dumpFiles)).toEqual(await using(large, 'files', dumpFiles));
      expect(await using(large, response.dst_cont, async ({ label }) => label)).toBeUndefined();
    });
  });

  it('filesystem copy --preserve-props carries properties, ACL and attributes through a local file system', async () => {
    const [directory, props] = [join(large.temp.work, 'tree'), join(large.temp.work, 'props')];
    await done(large, 'container create tank tuned --type POSIX --properties cksum:sha256 --attrs project:apollo');
    await done(large, 'container update-acl tank tuned --entry A::bob@:rt');
    await done(large, `filesystem copy -s daos://tank/tuned -d ${directory} --preserve-props ${props}`);
    await done(small, `filesystem copy -s ${directory} -d daos://tank/tuned --preserve-props ${props}`);
    const saved = (container: Container) => metadata(container, ['alloc_oid']);
    expect(await using(small, 'tuned', saved)).toEqual(await using(large, 'tuned', saved));
    expect(await refused(small, `filesystem copy -s ${directory} -d daos://tank/x -m ${props}.missing`)).toContain(
      'failed to read the properties',
    );
    expect(await refused(small, `container restore tank x --file ${props}`)).toContain('only properties and attributes');
    expect(await labels(small)).not.toContain('x');
  });

  describe('container check', () => {
    // The scrubber would repair the damage before the check finds it.
    beforeAll(async () => expect((await large.temp.dmg(['pool', 'set-prop', 'tank', 'scrub:off'])).code).toBe(0));

    /** Flips a bit of the first stored copy of some bytes. */
    async function damageOneCopy(marker: Buffer): Promise<void> {
      const root = large.temp.work;
      // Data files are sparse, and are filled from the start.
      const head = Buffer.alloc(128 * MIB);
      for (const name of (await readdir(root, { recursive: true })).filter((path) => path.endsWith('.data'))) {
        const file = await open(join(root, name), 'r+');
        const { bytesRead } = await file.read(head, 0, head.length, 0);
        const at = head.subarray(0, bytesRead).indexOf(marker);
        if (at >= 0) await file.write(Buffer.of(marker.readUInt8(0) ^ 1), 0, 1, at);
        await file.close();
        if (at >= 0) return;
      }
      throw new Error('the value is in no data file');
    }

    it('finds replicated and erasure-coded objects consistent', async () => {
      expect(await done(large, 'container check tank raw')).toContain('checked: 5\nskipped: 0\ninconsistent: 0\n');
      expect(await snapshots('raw')).toEqual([]);
    });

    it('has the servers repair a value that does not match its checksum', async () => {
      await large.pool.contCreate({ label: 'summed', props: REDUNDANT });
      const value = random.bytes(MIB);
      await using(large, 'summed', async (container) => (await container.kv('damaged', { class: 'RP_2G1' })).put('key', value));
      await damageOneCopy(value.subarray(8192, 8256));
      expect(await done(large, 'container check tank summed')).toContain('inconsistent: 1\nrepaired: 1\n');
      expect(await done(large, 'container check tank summed')).toContain('inconsistent: 0\n');
    });

    it.each([
      ['off', 'RP_2G1', 1, 'has no copy of 1 dkey that is known to be intact'],
      ['off', 'RP_3G1', 0, 'rewrote 1 dkey on rank'],
      ['off', 'EC_2P1G1', 0, 'recomputed the parity of 1 dkey'],
    ])(
      'with checksums %s names an object of class %s that has one damaged shard, and --repair exits with %i',
      async (cksum, name, exitCode, report) => {
        const label = `${cksum}-${name}`;
        await large.pool.contCreate({ label, props: { ...REDUNDANT, cksum } });
        const value = random.bytes(MIB);
        const oid = await using(large, label, async (container) => {
          const kv = await container.kv('damaged', { class: name });
          await kv.put('key', value);
          return kv.oid;
        });
        await damageOneCopy(value.subarray(8192, 8256));
        const { code, stdout, stderr } = await large.temp.daos(['container', 'check', 'tank', label]);
        expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringContaining('checked: 2\nskipped: 0\ninconsistent: 1\n') });
        expect(stderr).toContain(`object ${objectIdToString(oid)} is inconsistent`);
        expect(stderr).toContain(`run: daos container check --repair tank ${label}`);
        const repair = await large.temp.daos(['container', 'check', '--repair', 'tank', label]);
        expect([repair.code, repair.stdout + repair.stderr]).toEqual([exitCode, expect.stringContaining(report)]);
        expect((await large.temp.daos(['container', 'check', 'tank', label])).code).toBe(exitCode);
      },
    );
  });

  it('objects with more shards than the pool has targets are rebuilt after the loss of an engine', async () => {
    await done(small, `container restore tank rebuilt --file ${rawArchive}`);
    const admin = new ControlClient(await loadControlConfig(small.temp.system.controlConfig));
    await systemStop(admin, { ranks: '3', force: true });
    await until(async () => {
      const { rebuild, disabledRanks } = await poolQuery(admin, 'tank', ['rebuild', 'disabled_engines']);
      return `${disabledRanks}` === '3' && rebuild?.derivedState === 'done';
    }, 200);
    admin.close();
    expect(await using(small, 'rebuilt', dumpObjects)).toEqual(await using(large, 'raw', dumpObjects));
    expect(await done(small, 'container check tank rebuilt')).toContain('checked: 5\nskipped: 0\ninconsistent: 0\n');
  });
});

it('a restore refuses an erasure code that has more shards than there are targets in service', async () => {
  const site = await startSite(3, 1);
  try {
    const file = join(site.temp.work, 'coded.daosarc');
    await site.pool.contCreate({ label: 'coded', props: REDUNDANT });
    await using(site, 'coded', async (container) => (await container.kv('coded', { class: 'EC_2P1G1' })).put('key', 'value'));
    await done(site, `container backup tank coded --file ${file}`);
    expect(await site.temp.dmg(['pool', 'exclude', '--force', '--ranks=2', 'tank'])).toMatchObject({ code: 0 });
    expect(await refused(site, `container restore tank again --file ${file}`)).toContain('needs 3 targets, the pool has 2');
  } finally {
    await site.daos.close().finally(() => site.temp.remove());
  }
}, 300_000);

it('a clone has every snapshot of its source, with the same or more redundancy, and leaves no hold', async () => {
  const site = await startSite(2, 1);
  const names = ['empty', 'first', 'unchanged', 'second'];
  const historyOf = async (container: Container): Promise<unknown[]> => {
    const states: unknown[] = [(await container.snapshots()).map(({ name, holds }) => [name, holds])];
    for (const name of [...names, undefined]) states.push(await dumpFiles(container, name));
    const [table, tx] = [await container.kv('table'), container.txOpenSnap(await container.findSnapshot('first'))];
    return [...states, await table.get('key', { tx }), await table.get('key')];
  };
  try {
    const expected = await using(site, 'home', async (home) => {
      await using dfs = await dfsMount(home);
      await home.createSnapshot({ name: 'empty' });
      const table = await home.kv('table');
      await table.put('key', 'value');
      await dfs.mkdir('/directory');
      for (const name of ['same', 'rewritten', 'removed']) await dfs.writeFile(`/directory/${name}`, Buffer.alloc(2 * MIB, name));
      for (const name of ['first', 'unchanged']) await home.createSnapshot({ name });
      await table.remove('key');
      await dfs.writeFile('/directory/rewritten', Buffer.from('short'));
      await dfs.rename('/directory/same', '/directory/removed');
      await home.createSnapshot({ name: 'second' });
      await dfs.rename('/directory', '/renamed');
      return await historyOf(home);
    });
    for (const factor of [0, 1]) {
      await done(site, `container clone -S /tank/home -D /tank/copy${factor} --with-snapshots --properties rd_fac:${factor},rd_lvl:rank`);
      for (const label of ['home', `copy${factor}`]) expect(await using(site, label, historyOf)).toEqual(expected);
    }
  } finally {
    await site.daos.close().finally(() => site.temp.remove());
  }
}, 300_000);
