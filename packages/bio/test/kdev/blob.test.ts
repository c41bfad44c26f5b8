import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { seededRandom } from '@daos/gurt';
import { HAS_LOOP_DEVICES, LoopDevice, seedsOf } from '@daos/gurt/testing';

import { BioFile } from '../../src/index.js';
import { BlobStore, RawDevice, kdevCheckContent, kdevFormat, withDevice } from '../../src/internal.js';
import { blobMapDecode } from '../../src/kdev/blob_map.js';

const MIB = 1024 * 1024;
const BLOCK = 4096;
const SPACE = 128 * MIB;
const SEEDS = seedsOf('kdev/blob', 1);

(HAS_LOOP_DEVICES ? describe : describe.skip).each([512, 4096])('a block device with sectors of %d bytes', (sectorBytes) => {
  let work: string;
  let loop: LoopDevice;
  let store: BlobStore;

  const owner = (systemName = 'one', name = 'scm') => ({ systemName, storageDir: join(work, name) });
  const exclusively = <T>(use: (device: RawDevice) => Promise<T>) => withDevice(RawDevice.open(loop.path, { isExclusive: true }), use);
  const check = (who = owner()) => exclusively((device) => kdevCheckContent(device, who));
  const blob = (name: string) => join(store.directory, 'pool', name);
  const freeBytes = async () => (await store.space(loop.path)).freeBytes;
  const put = (bytes: Uint8Array) => writeFileSync(loop.path, bytes, { flag: 'r+', flush: true });
  const create = async (name: string, bytes = MIB) => (await BioFile.create(blob(name), bytes)).close();

  async function format(): Promise<void> {
    store = await exclusively((device) => kdevFormat(device, owner()));
    mkdirSync(blob(''));
  }

  beforeEach(() => {
    work = mkdtempSync(join(tmpdir(), 'daos-kdev-'));
    loop = new LoopDevice(join(work, 'image'), SPACE + 16 * MIB, sectorBytes);
  });
  afterEach(() => {
    loop.detach();
    rmSync(work, { recursive: true });
  });

  it('is not formatted while it holds anything else, or is in use', async () => {
    const refused = (text: string, who = owner()) => expect(check(who)).rejects.toThrow(`${loop.path} ${text}`);
    execFileSync('mkfs.ext4', ['-q', loop.path]);
    await refused('holds a file system (ext4)');
    mkdirSync(join(work, 'mount'));
    execFileSync('mount', [loop.path, join(work, 'mount')]);
    await refused('is mounted or in use').finally(() => execFileSync('umount', [loop.path]));
    execFileSync('wipefs', ['--all', '--force', loop.path]);
    const mbr = Buffer.alloc(BLOCK);
    mbr.write('00000000830000000008000000080000', 446, 'hex');
    mbr.write('55aa', 510, 'hex');
    put(mbr);
    await refused('holds a partition table (dos)');
    put(Buffer.concat([Buffer.from('SPDKBLOB')], BLOCK));
    await refused('holds an SPDK blobstore');
    put(Buffer.alloc(BLOCK));
    expect(await check()).toBeUndefined();
    await format();
    await refused('has the label of system "one"', owner('two', 'other'));
    await refused('has the label of system "one"', owner('one', 'other'));
    await exclusively(() => refused('is mounted or in use'));
    expect(await check()).toMatchObject({ uuid: store.uuid });
  });

  it.each(SEEDS)('keeps blobs apart that are created, grown, renamed and deleted, and shows no old content: seed %d', async (seed) => {
    put(Buffer.alloc(SPACE + 16 * MIB, 0xee));
    await format();
    const random = seededRandom(seed + sectorBytes);
    const models = new Map<string, Buffer>();
    for (let step = 0; step < 40; step++) {
      const name = `blob-${random.below(4)}`;
      const before = models.get(name);
      const added = (1 + random.below(6000)) * BLOCK;
      if ((before && random.below(5) === 0) || added + MIB > (await freeBytes())) {
        rmSync(blob(name), { force: true });
        models.delete(name);
        continue;
      }
      if (before) renameSync(blob(name), blob('moved'));
      const model = Buffer.concat([before ?? Buffer.alloc(0), Buffer.alloc(added)]);
      const file = await (before ? BioFile.open(blob('moved')) : BioFile.create(blob('moved'), added));
      await file.grow(model.length);
      const offset = random.below(model.length / BLOCK) * BLOCK;
      const data = model.subarray(offset, offset + (1 + random.below(1500)) * BLOCK).fill(random.bytes(251));
      await Promise.all([file.write(offset, [data.subarray(0, 100), data.subarray(100)]), file.flush()]);
      expect([step, model.subarray(1).equals(await file.read(1, model.length - 1))]).toEqual([step, true]);
      await file.close();
      renameSync(blob('moved'), blob(name));
      models.set(name, model);
    }
    rmSync(blob(''), { recursive: true });
    expect(await freeBytes()).toBe(SPACE);
  });

  it('gives its space away once, also to concurrent creations', async () => {
    await format();
    const outcomes = await Promise.all(
      [0, 1, 2, 3, 4].map((name) => create(`${name}`, SPACE / 4 - BLOCK).catch((error: { der: string }) => error.der)),
    );
    expect([outcomes.filter(Boolean), await freeBytes()]).toEqual([['NOSPACE'], 0]);
  });

  it('keeps what was flushed, and leaks no space, when its user is killed', async () => {
    await format();
    for (let round = 0; round < 6; round++) {
      const writer = spawn(process.execPath, [fileURLToPath(new URL('blob_writer.js', import.meta.url)), blob('')]);
      let flushed = '';
      writer.stdout.on('data', (text: Buffer) => (flushed += String(text)));
      await once(writer.stdout, 'data');
      await setTimeout(round * 17);
      writer.kill('SIGKILL');
      await once(writer, 'close');
      const last = Number(flushed.trim().split('\n').at(-1));
      const file = await BioFile.open(blob(`${last}`));
      expect(
        Buffer.alloc(2 * BLOCK, last)
          .fill(0, BLOCK)
          .equals(await file.read(33 * MIB, 2 * BLOCK)),
      ).toBe(true);
      await file.close();
      for (const name of readdirSync(blob(''))) rmSync(blob(name));
      expect(await freeBytes()).toBe(SPACE);
    }
  });

  it('is refused when it or its maps were restored alone, or another device has its path', async () => {
    await format();
    await create('first');
    const label = await exclusively((device) => device.readLabel());
    cpSync(join(work, 'scm'), join(work, 'backup'), { recursive: true });
    rmSync(blob('first'));
    await create('second');
    await expect(BioFile.open(blob('first').replace('/scm/', '/backup/'))).rejects.toThrow(/is newer than its blob maps/);
    await exclusively((device) => device.writeLabel(label!));
    await expect(BioFile.open(blob('second'))).rejects.toThrow(/is older than its blob maps/);
    await expect(create('third')).rejects.toThrow(/is older than its blob maps/);
    await exclusively((device) => kdevFormat(device, owner()));
    await expect(BioFile.open(blob('second'))).rejects.toMatchObject({ der: 'ID_MISMATCH' });
  });

  it('notices every flipped bit and truncation of a map, and then allocates nothing', async () => {
    await format();
    await create('one', 70 * MIB);
    const map = readFileSync(blob('one'));
    for (let bit = 0; bit < map.length * 8; bit++) {
      const damaged = Buffer.from(map);
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      for (const bytes of [damaged, map.subarray(0, bit >> 3)]) expect(() => blobMapDecode(bytes, 'map')).toThrow(/DER_DF_IN/);
    }
    writeFileSync(blob('one'), map.subarray(1));
    await expect(create('two')).rejects.toThrow(`${blob('one')} is damaged`);
  });

  it('reports I/O errors when it is unplugged', async () => {
    await format();
    const file = await BioFile.create(blob('one'), 70 * MIB);
    loop.unplug();
    for (const offset of [0, 69 * MIB]) await expect(file.write(offset, [Buffer.alloc(BLOCK)])).rejects.toMatchObject({ der: 'NVME_IO' });
    await expect(file.read(BLOCK, BLOCK)).rejects.toMatchObject({ der: 'NVME_IO' });
    await file.close();
  });

  it('opens the frozen sample of version 1', async () => {
    execFileSync('tar', ['-xzf', fileURLToPath(new URL('../../../test/kdev/version_1.tar.gz', import.meta.url)), '-C', work]);
    put(readFileSync(join(work, 'sample')));
    [store] = (await BlobStore.list(join(work, 'scm'))) as [BlobStore];
    await exclusively((device) => store.found(device));
    const file = await BioFile.open(blob('grown'));
    const expected = Buffer.alloc(70 * MIB).fill('across two extents', MIB, 3 * MIB);
    expect(expected.equals(await file.read(0, file.capacityBytes))).toBe(true);
    await file.close();
  });
});
