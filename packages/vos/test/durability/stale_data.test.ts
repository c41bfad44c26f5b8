import { cpSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { BioFile } from '@daos/bio';
import { StaleDataError } from '@daos/bio/internal';

import { vosPoolOpen, vosPoolRepair, vosPoolReplace } from '../../src/index.js';
import { vosPoolDataFault } from '../../src/internal.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { MIB, TestObject, TestPool, bytes } from '../fixture.js';

const LARGE = 64 * 1024;
const LOGGED = 8 * 1024;
const GENERATION_AT = 512;
const STALE = /is older than its index/;

let test: TestPool;
let file: BioFile;
let container: string;
let epoch = 0n;

const dataPath = (): string => join(test.dir, 'data');
const copy = (): Buffer => readFileSync(dataPath());
const object = (): TestObject => new TestObject(test.pool.containerOpen(container));
const write = (size = LARGE): Promise<void> => object().updateSingle(++epoch, bytes('d'), bytes('a'), `${epoch}`.padEnd(size));
const expectLastWrite = async (): Promise<void> =>
  expect((await object().fetchSingle(epoch, bytes('d'), bytes('a'))).trim()).toBe(`${epoch}`);

async function reopenWith(data: Buffer): Promise<void> {
  await test.pool.close();
  writeFileSync(dataPath(), data);
  await test.open();
}

/** Goes on with the files as they are now, closed. */
async function kill(): Promise<void> {
  await test.pool.flush();
  cpSync(test.dir, `${test.dir}k`, { recursive: true });
  await test.pool.close();
  test.dir += 'k';
}

beforeEach(async () => {
  test = await TestPool.create({ nvmeBytes: 4 * MIB }, { openData: async (path) => (file = await BioFile.open(path)) });
  container = (await test.newContainer()).uuid;
});
afterEach(() => test.destroy());

describe('an older copy of a data file', () => {
  it.each([LARGE, LOGGED])('is refused after a clean stop if it lacks one value of %d bytes', async (size) => {
    await write();
    const old = copy();
    await write(size);
    await expect(reopenWith(old)).rejects.toThrow(STALE);
  });

  it('is refused after a crash, and changes nothing: the current file then opens with all writes', async () => {
    const old = copy();
    await write(LOGGED);
    await write();
    await kill();
    const current = copy();
    await expect(reopenWith(old)).rejects.toThrow(STALE);
    await expect(vosPoolOpen({ dir: test.dir, uuid: test.uuid, readOnly: true })).rejects.toThrow(STALE);
    expect(await vosPoolDataFault({ dir: test.dir, dataPath: undefined })).toBeInstanceOf(StaleDataError);
    expect(copy().equals(old)).toBe(true);
    writeFileSync(dataPath(), current);
    expect(await vosPoolDataFault({ dir: test.dir, dataPath: undefined })).toBeUndefined();
    expect(copy().equals(current)).toBe(true);
    await test.open();
    await expectLastWrite();
  });

  it('is refused after a crash if it lacks only the end of a burst', async () => {
    await write();
    const [old, generation] = [copy(), file.generation];
    await write();
    while (file.generation === generation) await setTimeout(20);
    await file.flush();
    await setTimeout();
    await kill();
    await expect(reopenWith(old)).rejects.toThrow(STALE);
  });

  it('is completed from the log if that has all it lacks', async () => {
    const old = copy();
    await write(LOGGED);
    await kill();
    await reopenWith(old);
    await expectLastWrite();
    await expect(reopenWith(old)).rejects.toThrow(STALE);
  });

  it('is refused after a repair of the index, and by the shard that has replaced its own', async () => {
    await write();
    const old = copy();
    await test.pool.close();
    await vosPoolRepair(test.dir);
    await expect(reopenWith(old)).rejects.toThrow(STALE);
    await vosPoolReplace({ dir: test.dir, dataPath: undefined });
    await (await test.open()).containerCreate(container);
    await write();
    await expect(reopenWith(old)).rejects.toThrow(STALE);
  });

  it('is refused if it is from before a resize, until it is accepted', async () => {
    await write();
    const old = copy();
    await test.pool.grow({ scmBytes: 64 * MIB, nvmeBytes: 8 * MIB });
    await expect(reopenWith(old)).rejects.toBeInstanceOf(StaleDataError);
    await (await vosPoolOpen({ dir: test.dir, uuid: test.uuid, acceptsStaleData: true })).close();
    await test.open();
    await expectLastWrite();
  });

  it('opens if no data was written since', async () => {
    await write();
    await test.reopen();
    const old = copy();
    await test.reopen();
    await reopenWith(old);
    await expectLastWrite();
  });
});

it('reads the frozen row of a generation', async () => {
  test.pool.store.umem.put(new IndexKey().assign(Buffer.from('0100', 'hex')), Buffer.from('011f71fb04cb4150000000000000', 'hex'));
  await expect(test.reopen()).rejects.toThrow('lacks the writes up to 2009-02-13T23:31:30.123Z');
});

it.each([0, 100, MIB])('a data file that is truncated to %d bytes is refused', async (length) => {
  await test.pool.close();
  truncateSync(dataPath(), length);
  await expect(test.open()).rejects.toBeInstanceOf(StaleDataError);
});

it.each(['damaged', 'erased by the resize of an older release'])('a generation that is %s is renewed', async (how) => {
  const old = copy();
  await write();
  await test.pool.close();
  if (how !== 'damaged') {
    const grown = await BioFile.open(dataPath());
    await grown.grow(8 * MIB).finally(() => grown.close());
  }
  await reopenWith(copy().fill(0, GENERATION_AT, GENERATION_AT + (how === 'damaged' ? 6 : 512)));
  await test.reopen();
  await expectLastWrite();
  expect(file.generation).toBeGreaterThan(0);
  await expect(reopenWith(old)).rejects.toThrow(STALE);
});
