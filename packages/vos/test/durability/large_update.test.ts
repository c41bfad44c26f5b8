import { BIO_BLOCK_BYTES, BioFile, type WriteRun } from '@daos/bio';
import { FaultyIo, MemoryIo } from '@daos/bio/testing';
import { Cond } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { itLong, until } from '@daos/gurt/testing';

import { DtxHandle, type VosIntake, type VosUpdate } from '../../src/index.js';
import { NODE_LOG_FILES, type LogFiles } from '../../src/umem/log/log_files.js';
import { HASHED, MIB, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const NVME_BYTES = 32 * MIB;
const KIB = 1024;
const VALUE = Buffer.alloc(17 * MIB, seededRandom(1).bytes(4099));

/** A sparse file that records its writes, and whose flushes can be held back. */
class WatchedIo extends FaultyIo {
  isSparse = true;
  writtenBytes = 0;
  writebacks = 0;
  /** Those with data. A timer adds others, for the generation in the superblock. */
  flushes = 0;
  private hasUnflushedData = false;
  barrier: Promise<void> | undefined;

  isAllocated(): boolean {
    return !this.isSparse;
  }

  async allocate(): Promise<void> {
    await new Promise(setImmediate);
    this.isSparse = false;
  }

  startWriteback(): void {
    this.writebacks++;
  }

  override async write(runs: readonly WriteRun[], sync: boolean): Promise<void> {
    const hasData = this.hasUnflushedData || runs.some(({ offset, length }) => offset + length > BIO_BLOCK_BYTES);
    this.hasUnflushedData = hasData && !sync;
    await super.write(runs, false);
    for (const { length } of runs) this.writtenBytes += length;
    if (!sync) return;
    if (hasData) this.flushes++;
    await this.barrier;
    await super.write([], true);
  }
}

let test: TestPool;
let memory: MemoryIo;
let io: WatchedIo;
let uuid: string;
let logWrites: number;

beforeEach(async () => {
  memory = new MemoryIo();
  await BioFile.createOn(memory, NVME_BYTES);
  const openData = () => BioFile.openOn((io = new WatchedIo(memory)));
  test = await TestPool.create({ nvmeBytes: NVME_BYTES }, { openData, logFiles: countingLog() });
  ({ uuid } = await test.newContainer());
  logWrites = 0;
});

afterEach(() => test.destroy());

function countingLog(): LogFiles {
  const open = async (path: string) => {
    const file = await NODE_LOG_FILES.open(path);
    const write = file.writeDurably.bind(file);
    file.writeDurably = (...args) => write(...args).then(() => void logWrites++);
    return file;
  };
  return { ...NODE_LOG_FILES, open };
}

const container = () => test.pool.containerOpen(uuid);
const where = { oid: unitOid(1), flavours: HASHED, flags: 0, dkey: bytes('d') };

function updateOf(value: Uint8Array, isSingle = false): VosUpdate {
  const iod = isSingle ? single(bytes('a'), value.length) : array(bytes('a'), 1, [0, value.length]);
  return { ...where, epoch: 1n, iods: [iod], values: [value] };
}

async function stored({ iods }: VosUpdate): Promise<'nothing' | 'the value' | 'garbage'> {
  const [found] = await container().fetch({ ...where, epoch: 9n, iods });
  const data = Buffer.concat((found?.pieces ?? []).map((piece) => piece.data));
  if (data.length === 0) return 'nothing';
  return data.length === (iods[0]?.recxs[0] ? Number(iods[0].recxs[0].nr) : iods[0]?.size) && data.equals(VALUE.subarray(0, data.length))
    ? 'the value'
    : 'garbage';
}

/** An update whose buffer is filled piece by piece. */
function arriving(length: number): { update: VosUpdate; intake: VosIntake; receive: (upTo: number) => void } {
  const buffer = Buffer.alloc(length);
  const request = updateOf(buffer);
  const intake = container().intake?.(request) as VosIntake;
  const receive = (upTo: number): void => {
    VALUE.copy(buffer, 0, 0, upTo);
    if (upTo < length) intake.received(upTo);
  };
  return { update: { ...request, intake }, intake, receive };
}

describe('a large update that is alone and lands on new blocks', () => {
  it.each([
    ['20,000 bytes', 20_000, false],
    ['1 MiB', MIB, false],
    ['a single value in three pieces', 17 * MIB, true],
  ])('flushes its data and its log record at the same time, once each: %s', async (_, length, isSingle) => {
    const update = updateOf(VALUE.subarray(0, length), isSingle);
    const flushEnded = gate();
    let isAcknowledged = false;
    const done = container()
      .update(update)
      .then(() => (isAcknowledged = true));
    await until(() => io.flushes === 1 && logWrites === 1, 5);
    expect([isAcknowledged, await stored(update)]).toEqual([false, 'the value']);
    flushEnded();
    await done;
    expect([io.flushes, logWrites]).toEqual([1, 1]);
  });
});

describe('a transaction with a small and a large value', () => {
  it('flushes the data and its log record at the same time', async () => {
    io.isSparse = false;
    const large = updateOf(VALUE.subarray(0, MIB));
    const small = { ...updateOf(bytes('v'), true), dkey: bytes('other') };
    const handle = new DtxHandle({ id: { uuid, hlc: 1n }, epoch: 1n, isSolo: true, modificationCount: 2 });
    handle.borrowed = [];
    const flushEnded = gate();
    const done = Promise.all([container().update(small, handle), container().update(large, handle)]);
    expect(handle.isComplete).toBe(true);
    await until(() => io.flushes === 1 && logWrites === 1, 5);
    flushEnded();
    await done;
    expect([io.flushes, logWrites, handle.borrowed.length, await stored(large)]).toEqual([1, 1, 1, 'the value']);
  });
});

describe('a transaction with values of 1 MiB', () => {
  /** Makes the updates as a target does: each as soon as the one before is in the index. Returns how many are there before a flush ends. */
  async function madeDuringFirstFlush(count: number): Promise<number> {
    io.isSparse = false;
    const updates = Array.from({ length: count }, (_, i) => ({ ...updateOf(VALUE.subarray(0, MIB)), dkey: bytes(`chunk ${i}`) }));
    const handle = new DtxHandle({ id: { uuid, hlc: 1n }, epoch: 1n, isSolo: true, modificationCount: count });
    handle.borrowed = [];
    const flushEnded = gate();
    const making = (async () => {
      const durable = [];
      for (const [i, update] of updates.entries()) {
        durable.push(container().update(update, handle));
        if (handle.madeCount === i) await handle.made(i + 1);
      }
      await Promise.all(durable);
    })();
    await until(() => io.flushes > 0, 5);
    const made = handle.madeCount;
    flushEnded();
    await making;
    return made;
  }

  it('writes eight of them beside one log record', async () => {
    const made = await madeDuringFirstFlush(8);
    // The flush of the first value starts at once, and the others share the next.
    expect({ made, flushes: io.flushes, logWrites }).toEqual({ made: 8, flushes: 2, logWrites: 1 });
  });

  it('does not let other updates wait for more than that', async () => {
    expect(await madeDuringFirstFlush(12)).toBe(8);
  });
});

describe('an update that is still being received', () => {
  it('is written as it arrives, each byte once, and flushed once', async () => {
    const { update, intake, receive } = arriving(3 * MIB);
    for (const [received, written] of [
      [300 * KIB, 256 * KIB],
      [2 * MIB + 5, 2 * MIB],
    ] as const) {
      receive(received);
      await until(() => io.writtenBytes === written, 5);
    }
    await until(() => io.writebacks === 1, 5);
    expect([io.flushes, logWrites, await stored(update)]).toEqual([0, 0, 'nothing']);
    receive(3 * MIB);
    await container().update(update);
    intake.release();
    // with the superblock, for its generation
    expect([io.writtenBytes, io.flushes, logWrites]).toEqual([3 * MIB + 4096, 1, 1]);
    // recovery verifies the checksum that was computed in pieces
    await powerLoss();
    expect(await stored(update)).toBe('the value');
  });

  it.each([1, 2, 3])('is absent after a power loss that kept its log record and only some of its data (seed %i)', async (seed) => {
    const { update, receive } = arriving(MIB);
    receive(MIB / 2);
    receive(MIB);
    const flushEnded = gate();
    const done = container()
      .update(update)
      .catch((error: unknown) => error);
    await until(() => io.flushes === 1 && logWrites === 1, 5);
    await powerLoss({ seed }, flushEnded);
    expect(await done).toMatchObject({ der: 'NVME_IO' });
    expect([await stored(update), test.pool.query().nvme.freeBytes]).toEqual(['nothing', NVME_BYTES]);
  });

  it('is written again when an early write has failed', async () => {
    const { update, receive } = arriving(MIB);
    io.inject({ step: 'write', times: 1, effect: { kind: 'fail', code: 'ENOSPC' } });
    receive(MIB / 2);
    receive(MIB);
    await container().update(update);
    await powerLoss();
    expect(await stored(update)).toBe('the value');
  });

  it('frees its blocks when the sender disappears or the update is rejected', async () => {
    const abandoned = arriving(MIB);
    abandoned.receive(MIB / 2);
    abandoned.intake.release();
    const rejected = arriving(MIB);
    rejected.receive(MIB / 2);
    await expect(container().update({ ...rejected.update, flags: Cond.DKEY_UPDATE })).rejects.toMatchObject({ der: 'NONEXIST' });
    rejected.intake.release();
    await until(() => test.pool.query().nvme.freeBytes === NVME_BYTES, 5);
    expect(await stored(rejected.update)).toBe('nothing');
  });

  itLong('counts its blocks once in a pool that has space for it once', async () => {
    const { update, receive } = arriving(17 * MIB);
    expect(container().intake?.(updateOf(VALUE))).toBeUndefined();
    receive(17 * MIB);
    await container().update(update);
    expect(await stored(update)).toBe('the value');
  });
});

/** Holds back flushes of the data file until the result is called. */
function gate(): () => void {
  let open = (): void => undefined;
  io.barrier = new Promise((resolve) => (open = resolve));
  return open;
}

function powerLoss(loss: Parameters<FaultyIo['crash']>[0] = 'all', afterwards?: () => void): Promise<unknown> {
  const lost = io;
  return test.crash(async () => {
    await lost.crash(loss);
    afterwards?.();
  });
}
