import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { SimFileSystem } from '../../src/node/file_system.js';
import { fsModule } from '../../src/node/fs_modules.js';
import { Simulation } from '../../src/simulation.js';

const dir = fs.mkdtempSync(join(tmpdir(), 'daos-sim-fs-'));
afterAll(() => fs.rmSync(dir, { recursive: true }));

function hostOf(seed: number) {
  const simulation = new Simulation({ seed });
  const host = simulation.process('host', () => {});
  const files = new SimFileSystem(host.disk, undefined, host.mounts);
  return { simulation, host, files, simulated: fsModule(files, () => {}) as typeof fs };
}

it.each(seedsOf('node/file_system', 5))('random calls succeed and fail as on a real file system, seed %d', (seed) => {
  const { simulated } = hostOf(seed);
  const random = seededRandom(seed);
  const root = join(dir, `${seed}`);
  const path = () => join(root, ...Array.from({ length: 1 + random.below(2) }, () => 'abc'[random.below(3)]!));
  for (const one of [fs, simulated]) one.mkdirSync(root, { recursive: true });
  let successes = 0;
  for (let step = 0; step < 1000; step++) {
    const [a, b, bytes, at, recursive] = [path(), path(), random.bytes(random.below(6000)), random.below(9000), random.below(2) === 0];
    const edit = (one: typeof fs, change: (fd: number) => unknown) => {
      const fd = one.openSync(a, 'r+');
      change(fd);
      one.closeSync(fd);
    };
    const calls: ((one: typeof fs) => unknown)[] = [
      (one) => one.mkdirSync(a, { recursive }),
      (one) => one.writeFileSync(a, bytes, { flag: recursive ? 'w' : 'wx' }),
      (one) => edit(one, (fd) => one.writeSync(fd, bytes, 0, bytes.length, at)),
      (one) => edit(one, (fd) => one.ftruncateSync(fd, at)),
      (one) => one.readFileSync(a, 'hex'),
      (one) => one.readdirSync(a).sort().join(),
      (one) => one.renameSync(a, b),
      (one) => one.rmdirSync(a),
      (one) => one.rmSync(a, { recursive }),
    ];
    const call = calls[random.below(calls.length)]!;
    const [wanted, found] = [fs, simulated].map((one) => {
      try {
        return { result: call(one) };
      } catch {
        return 'fails';
      }
    });
    expect([`${call}`, a, b, found]).toEqual([`${call}`, a, b, wanted]);
    if (found !== 'fails') successes++;
  }
  expect(successes).toBeGreaterThan(100);
});

it('a full disk accepts only writes to blocks that a file owns, also after a power loss', async () => {
  const { simulation, host, files, simulated } = hostOf(1);
  const fd = files.open('/file', 'w');
  const write = (block: number) => () => files.write(fd, Buffer.alloc(4096, 1), 4096 * block);
  files.write(fd, Buffer.alloc(4096), 0);
  files.allocate(fd, 2 * 4096, 3 * 4096);
  await simulation.complete('the flush', 1000, files.sync(files.open('/')));
  const free = host.disk.fill();
  host.disk.crash();
  for (const block of [0, 2, 3]) expect(write(block)).not.toThrow();
  expect(simulated.fstatSync(fd)).toMatchObject({ size: 4 * 4096, blocks: 32 });
  expect(simulated.statfsSync('/').bavail).toBe(0);
  files.inodeOf(fd).punchHole(0, 4096);
  simulated.ftruncateSync(fd, 3 * 4096);
  const refused = [...[0, 1, 3, 4].map(write), () => files.mkdir('/dir'), () => files.allocate(fd, 0, 1 << 20)];
  for (const call of refused) expect(call).toThrow('ENOSPC');
  free();
  for (const call of refused) expect(call).not.toThrow();
});

it('a mounted disk fails alone, and takes its files along when it is removed', async () => {
  const { simulation, host, files } = hostOf(1);
  const disk = host.newDisk('data').format('/data');
  files.mkdir('/data');
  host.mounts.set('/data', disk);
  const fds = ['/data/file', '/database'].map((path) => files.open(path, 'w'));
  expect(() => files.rename('/database', '/data/other')).toThrow('EXDEV');
  expect(files.list('/data')).toEqual(['file']);
  host.mounts.delete('/data');
  expect(files.list('/data')).toEqual([]);
  disk.impair(1);
  const flushes = await simulation.complete('the flushes', 1000, Promise.allSettled(fds.map((fd) => files.sync(fd))));
  expect(flushes).toMatchObject([{ reason: { code: 'EIO' } }, { status: 'fulfilled' }]);
});

it('a block device has a fixed size, and one exclusive user', () => {
  const { host, files } = hostOf(1);
  host.mounts.set('/sdb', host.newDisk('sdb').format('/sdb', 8192));
  const open = () => files.open('/sdb', fs.constants.O_RDWR | fs.constants.O_EXCL);
  const fd = open();
  expect(files.stat(fd).isBlockDevice()).toBe(true);
  expect(() => files.write(fd, Buffer.alloc(8192), 4096)).toThrow('ENOSPC');
  expect(open).toThrow('EBUSY');
  files.close(fd);
  expect(open).not.toThrow();
});

it('a power loss keeps a write with O_DSYNC, and can lose a plain write and a name that was not flushed', async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    const { simulation, host, files, simulated } = hostOf(seed);
    const work = async () => {
      const durable = files.open('/log', fs.constants.O_RDWR | fs.constants.O_CREAT | fs.constants.O_DSYNC);
      await files.sync(files.open('/'));
      files.write(files.open('/log', 'r+'), Buffer.from('plain'), 4096);
      await files.writeAsync(durable, Buffer.from('durable'), 0);
      files.open('/new', 'w');
    };
    await simulation.complete('the writes', 1000, work());
    host.crash();
    outcomes.add(`${simulated.readFileSync('/log', 'latin1').replaceAll('\0', '')} ${simulated.existsSync('/new')}`);
  }
  expect([...outcomes].sort()).toEqual(['durable false', 'durable true', 'durableplain false', 'durableplain true']);
});
