import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  openSync,
  statSync,
  truncateSync,
  utimesSync,
  writeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { jest } from '@jest/globals';

import { seededRandom } from '@daos/gurt';
import { HAS_LOOP_DEVICES, LoopDevice, byTier, itLong, seedsOf } from '@daos/gurt/testing';
import { fileTryLock } from '@daos/native/internal';

import { BioFile } from '../../src/index.js';
import { BlobStore, RawDevice, StaleDataError, eraseLabelsCommand, kdevCheckContent, kdevFormat, withDevice } from '../../src/internal.js';
import { blobMapDecode } from '../../src/kdev/blob_map.js';

const MIB = 1024 * 1024;
const BLOCK = 4096;
const SPACE = 128 * MIB;
const SEEDS = seedsOf('kdev/blob', 1);

(HAS_LOOP_DEVICES ? describe : describe.skip).each(byTier({ quick: [4096], long: [512, 4096] }))(
  'a block device with sectors of %d bytes',
  (sectorBytes) => {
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

    const restart = (): Promise<void> => exclusively((device) => store.found(device));

    async function fill(name: string): Promise<void> {
      const file = await BioFile.create(blob(name), MIB);
      await Promise.all([file.write(0, [Buffer.alloc(BLOCK, name)]), file.flush()]);
      await file.close();
    }

    async function expectFilled(name: string, text = name): Promise<void> {
      const file = await BioFile.open(blob(name));
      expect(Buffer.alloc(BLOCK, text).equals(await file.read(0, BLOCK).finally(() => file.close()))).toBe(true);
    }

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

    itLong('keeps what was flushed, and leaks no space, when its user is killed', async () => {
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
      await fill('third');
      await fill('fourth');
      await expectFilled('third');
      await expect(BioFile.open(blob('second'))).rejects.toBeInstanceOf(StaleDataError);
      await exclusively((device) => kdevFormat(device, owner()));
      await expect(BioFile.open(blob('second'))).rejects.toMatchObject({ der: 'ID_MISMATCH' });
    });

    it('notices every flipped bit and truncation of a map', async () => {
      await format();
      await create('one', 70 * MIB);
      const map = readFileSync(blob('one'));
      for (let bit = 0; bit < map.length * 8; bit++) {
        const damaged = Buffer.from(map);
        damaged[bit >> 3]! ^= 1 << (bit & 7);
        for (const bytes of [damaged, map.subarray(0, bit >> 3)]) expect(() => blobMapDecode(bytes, 'map')).toThrow(/DER_DF_IN/);
      }
    });

    it.each(SEEDS)('repairs any one file of its store, and allocates beside it: seed %d', async (seed) => {
      const random = seededRandom(seed + sectorBytes);
      const flipped = (bytes: Buffer, at: number): Buffer => bytes.fill(bytes[at]! ^ (1 << random.below(8)), at, at + 1);
      const damages: ((bytes: Buffer) => Uint8Array)[] = [
        (bytes) => flipped(bytes, bytes.length - 1),
        (bytes) => flipped(bytes, random.below(bytes.length)),
        (bytes) => bytes.subarray(0, random.below(bytes.length)),
        (bytes) => random.bytes(bytes.length),
      ];
      await format();
      await fill('one');
      const map = readFileSync(blob('one'));
      for (const [round, damage] of damages.entries()) {
        for (const name of ['../catalog', '../block_device', 'one']) {
          writeFileSync(blob(name), damage(readFileSync(blob(name))));
          await restart();
        }
        await fill(`beside-${round}`);
        await expectFilled('one');
        expect(readFileSync(blob('one'))).toEqual(map);
      }
    });

    it('finds the copy of a map that was renamed over another, or restored', async () => {
      await format();
      await fill('old');
      await fill('new');
      renameSync(blob('new'), blob('old'));
      truncateSync(blob('old'));
      await expectFilled('old', 'new');
      renameSync(join(work, 'scm'), join(work, 'backup'));
      cpSync(join(work, 'backup'), join(work, 'scm'), { recursive: true });
      truncateSync(blob('old'));
      await expectFilled('old', 'new');
    });

    it('loses only the blob whose map and copy are damaged, and reuses its space when it cannot be open', async () => {
      await format();
      await fill('lost');
      await fill('kept');
      const map = readFileSync(blob('lost'));
      for (const name of ['lost', '../catalog']) truncateSync(blob(name));
      await expectFilled('kept');
      await expect(create('new')).rejects.toThrow(`${blob('lost')} and its copy are damaged`);
      await restart();
      await fill('new');
      await expectFilled('kept');
      writeFileSync(blob('lost'), map);
      await expect(BioFile.open(blob('lost'))).rejects.toBeInstanceOf(StaleDataError);
    });

    it('repairs either label, but not over the format of another program', async () => {
      await format();
      await fill('one');
      for (const [offset, bytes] of [
        [30, 1],
        [7 * MIB, MIB],
        [0, MIB],
        [7 * MIB + 8, 1],
        [8, 1],
      ] as const) {
        const fd = openSync(loop.path, 'r+');
        writeSync(fd, Buffer.alloc(bytes), 0, bytes, offset);
        closeSync(fd);
        await restart();
      }
      await expectFilled('one');
      execFileSync('mkswap', ['-q', loop.path]);
      await expect(restart()).rejects.toThrow('now holds a volume (swap)');
      execFileSync('sh', ['-c', `${eraseLabelsCommand(loop.path)} status=none`]);
      expect(await check()).toBeUndefined();
    });

    it('refuses the blobs that reach beyond its end', async () => {
      await format();
      await fill('whole');
      await create('long', 70 * MIB);
      truncateSync(join(work, 'image'), 40 * MIB);
      execFileSync('losetup', ['--set-capacity', loop.path]);
      await expect(BioFile.open(blob('long'))).rejects.toBeInstanceOf(StaleDataError);
      await expectFilled('whole');
    });

    it('allocates without reading other maps', async () => {
      await format();
      await create('one');
      utimesSync(blob('one'), 0, 0);
      await create('two');
      expect(statSync(blob('one')).atimeMs).toBe(0);
    });

    it('stops waiting for a lock that is never released', async () => {
      await format();
      const fd = openSync(store.directory, 'r');
      fileTryLock(fd);
      let nowMs = 0;
      const clock = jest.spyOn(performance, 'now').mockImplementation(() => (nowMs += 10_000));
      await expect(create('one').finally(() => clock.mockRestore())).rejects.toMatchObject({ der: 'TIMEDOUT' });
      closeSync(fd);
    });

    it('reports I/O errors when it is unplugged', async () => {
      await format();
      const file = await BioFile.create(blob('one'), 70 * MIB);
      loop.unplug();
      for (const offset of [0, 69 * MIB]) await expect(file.write(offset, [Buffer.alloc(BLOCK)])).rejects.toMatchObject({ der: 'NVME_IO' });
      await expect(file.read(BLOCK, BLOCK)).rejects.toMatchObject({ der: 'NVME_IO' });
      await file.close();
    });

    it.each(['version_1', 'second_copies'])('opens the frozen sample %s, and repairs it', async (sample) => {
      execFileSync('tar', ['-xzf', fileURLToPath(new URL(`../../../test/kdev/${sample}.tar.gz`, import.meta.url)), '-C', work]);
      put(readFileSync(join(work, 'sample')));
      [store] = (await BlobStore.list(join(work, 'scm'))) as [BlobStore];
      // the start of an engine adds the copies
      if (sample === 'version_1') await restart();
      put(Buffer.alloc(BLOCK));
      for (const name of ['other', '../block_device']) truncateSync(blob(name));
      await restart();
      await (await BioFile.open(blob('other'))).close();
      const file = await BioFile.open(blob('grown'));
      expect(file.generation).toBe(sample === 'version_1' ? 0 : 1_234_567_890_123);
      const expected = Buffer.alloc(70 * MIB).fill('across two extents', MIB, 3 * MIB);
      expect(expected.equals(await file.read(0, file.capacityBytes))).toBe(true);
      await file.close();
    });
  },
);
