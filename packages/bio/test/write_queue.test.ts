import { DaosError, uuidGenerate } from '@daos/common';

import { BioDevice, BioFile, DeviceRole, type WriteRun } from '../src/index.js';
import { MemoryIo } from '../src/testing/index.js';
import { QUEUED_BYTES_MAX, WriteQueue } from '../src/write_queue.js';

const BLOCK = 4096;
const LARGE = 256 * 1024;
const EIO_AT = (syscall: string): Error => Object.assign(new Error(`EIO: injected, ${syscall}`), { code: 'EIO', syscall });

/** A call that waits at the device until a test ends it. */
interface HeldCall {
  readonly offsets: readonly number[];
  readonly sync: boolean;
  end(error?: Error): void;
}

class HeldIo extends MemoryIo {
  /** Those that have not ended, oldest first. */
  readonly held: HeldCall[] = [];

  override write(runs: readonly WriteRun[], sync: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const call: HeldCall = {
        offsets: runs.map(({ offset }) => offset),
        sync,
        end: (error) => {
          this.held.splice(this.held.indexOf(call), 1);
          if (error) reject(error);
          else resolve();
        },
      };
      this.held.push(call);
    });
  }

  /** What is at the device: places of the writes, and `flush` for calls that end with one. */
  get underWay(): string[] {
    return this.held.map(({ offsets, sync }) => [...offsets.map((offset) => offset / LARGE), ...(sync ? ['flush'] : [])].join(' '));
  }

  end(index = 0, error?: Error): void {
    this.held[index]?.end(error);
  }
}

let io: HeldIo;
let queue: WriteQueue;

beforeEach(() => {
  io = new HeldIo();
  queue = new WriteQueue(io);
});

/** Lets everything go on that waits for nothing. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function large(place: number, bytes = LARGE): Promise<string> {
  return outcome(queue.write(place * LARGE, [Buffer.alloc(bytes)]));
}

function small(place: number): Promise<string> {
  return outcome(queue.write(place * LARGE, [Buffer.alloc(BLOCK)]));
}

function outcome(promise: Promise<void>): Promise<string> {
  return promise.then(
    () => 'done',
    (error: unknown) => (error instanceof DaosError ? error.der : String(error)),
  );
}

/** How promises have ended so far. */
async function outcomes(...promises: Promise<string>[]): Promise<string[]> {
  await turn();
  return Promise.all(promises.map((promise) => Promise.race([promise, Promise.resolve('waits')])));
}

describe('beside a flush', () => {
  let flushed: Promise<string>;

  beforeEach(async () => {
    void small(0);
    flushed = outcome(queue.flush());
    await turn();
  });

  it('large writes go ahead, and are acknowledged before it ends', async () => {
    const ahead = large(1);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '1']);
    io.end(1);
    expect(await outcomes(flushed, ahead)).toEqual(['waits', 'done']);
  });

  it('small writes that nobody wants durable go ahead, one batch at a time', async () => {
    const first = small(1);
    await turn();
    const rest = [small(3), small(5)];
    await turn();
    expect(io.underWay).toEqual(['0 flush', '1']);
    io.end(1);
    expect(await outcomes(flushed, first, ...rest)).toEqual(['waits', 'done', 'waits', 'waits']);
    expect(io.underWay).toEqual(['0 flush', '3 5']);
    // a caller that wants them durable now waits for both
    const second = outcome(queue.flush());
    io.end(0);
    expect(await outcomes(flushed, second)).toEqual(['done', 'waits']);
    io.end();
    await turn();
    expect(io.underWay).toEqual(['flush']);
    io.end();
    expect(await outcomes(second, ...rest)).toEqual(['done', 'done', 'done']);
  });

  it('small writes that are to be durable wait for the next one', async () => {
    const later = [small(1), small(3), outcome(queue.flush())];
    await turn();
    expect(io.underWay).toEqual(['0 flush']);
    io.end();
    await turn();
    expect(io.underWay).toEqual(['1 3 flush']);
    io.end();
    expect(await outcomes(...later)).toEqual(['done', 'done', 'done']);
  });

  it('no other flush runs; the next one starts when the writes before it have ended', async () => {
    const ahead = large(1);
    const second = outcome(queue.flush());
    await turn();
    expect(io.underWay).toEqual(['0 flush', '1']);
    io.end(0);
    const late = large(2);
    expect(await outcomes(flushed, ahead, second, late)).toEqual(['done', 'waits', 'waits', 'waits']);
    expect(io.underWay).toEqual(['1', '2']);
    io.end();
    await turn();
    expect(io.underWay).toEqual(['2', 'flush']);
    io.end(1);
    expect(await outcomes(ahead, second, late)).toEqual(['done', 'done', 'waits']);
  });

  it('a write to a place that is at the device waits for its turn, and so do those after it', async () => {
    void large(2);
    await turn();
    void large(2);
    void large(4);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '2']);
    io.end(1);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '2 4']);
    void large(0);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '2 4']);
  });

  it('three batches go ahead, and what comes then shares the next', async () => {
    for (const place of [1, 3, 5, 7, 9]) {
      void large(place);
      await turn();
    }
    expect(io.underWay).toEqual(['0 flush', '1', '3', '5']);
    io.end(2);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '1', '5', '7 9']);
  });

  it('nothing that went ahead is acknowledged when it fails, nor anything later', async () => {
    const all = [large(1), outcome(queue.flush()), flushed];
    await turn();
    all.push(small(3));
    io.end(0, EIO_AT('fdatasync'));
    expect(await outcomes(...all)).toEqual(['waits', 'NVME_IO', 'NVME_IO', 'NVME_IO']);
    io.end();
    expect(await outcomes(...all)).toEqual(['NVME_IO', 'NVME_IO', 'NVME_IO', 'NVME_IO']);
    expect(await Promise.all([small(5), outcome(queue.flush())])).toEqual(['NVME_IO', 'NVME_IO']);
    expect(io.underWay).toEqual([]);
  });

  it('a write that went ahead and fails fails the flush that waits for it, and no other', async () => {
    const ahead = large(1);
    const second = outcome(queue.flush());
    await turn();
    io.end(1, EIO_AT('pwritev'));
    io.end(0);
    expect(await outcomes(flushed, ahead, second)).toEqual(['done', 'NVME_IO', 'NVME_IO']);
    const third = outcome(queue.flush());
    await turn();
    io.end();
    expect(await outcomes(third)).toEqual(['done']);
  });

  it('a read waits for the writes that it touches, and for none that comes later', async () => {
    void large(1);
    void large(2);
    await turn();
    const ended = outcome(queue.writesEnded(2 * LARGE - BLOCK, 2 * BLOCK));
    void large(4);
    await turn();
    expect(io.underWay).toEqual(['0 flush', '1', '4']);
    io.end(1);
    expect(await outcomes(ended)).toEqual(['done']);
    expect(io.underWay).toEqual(['0 flush', '4']);
  });
});

describe('many bytes that are to be durable', () => {
  const EACH = 1024 * 1024;
  let flushed: Promise<string>[];

  function durable(place: number): Promise<string> {
    void large(place, EACH);
    return outcome(queue.flush());
  }

  beforeEach(async () => {
    flushed = [0, 10, 20, 30, 40, 50, 60, 70].map(durable);
    await turn();
  });

  it('are flushed in parts, each while the next is written', async () => {
    expect(io.underWay).toEqual(['0 10 20 30 flush', '40 50 60 70']);
    io.end(0);
    expect(await outcomes(...flushed)).toEqual(['done', 'done', 'done', 'done', 'waits', 'waits', 'waits', 'waits']);
    const next = [durable(100), durable(110)];
    await turn();
    expect(io.underWay).toEqual(['40 50 60 70', '100 110']);
    io.end(0);
    await turn();
    expect(io.underWay).toEqual(['100 110', 'flush']);
    io.end(1);
    expect(await outcomes(...flushed.slice(4), ...next)).toEqual(['done', 'done', 'done', 'done', 'waits', 'waits']);
    io.end(0);
    await turn();
    expect(io.underWay).toEqual(['flush']);
    io.end();
    expect(await outcomes(...next)).toEqual(['done', 'done']);
  });

  it('are flushed without what is gathered behind them', async () => {
    io.end(1);
    await turn();
    const next = durable(100);
    io.end(0);
    await turn();
    expect(io.underWay).toEqual(['100', 'flush']);
    io.end(1);
    expect(await outcomes(...flushed, next)).toEqual([...flushed.map(() => 'done'), 'waits']);
  });

  it('are lost together with those that were written beside a flush that fails, and a failed part fails its own alone', async () => {
    io.end(1, EIO_AT('pwritev'));
    io.end(0);
    expect(await outcomes(...flushed)).toEqual(['done', 'done', 'done', 'done', 'NVME_IO', 'NVME_IO', 'NVME_IO', 'NVME_IO']);
    const again = [0, 10, 20, 30, 40].map(durable);
    await turn();
    expect(io.underWay).toEqual(['0 10 20 30 flush', '40']);
    io.end(0, EIO_AT('fdatasync'));
    io.end(0);
    expect(await outcomes(...again)).toEqual(again.map(() => 'NVME_IO'));
  });

  it('keep their order where they overlap', async () => {
    io.end(1);
    io.end(0);
    await turn();
    io.end(0);
    await turn();
    for (const place of [0, 1, 2, 3, 4, 5]) void large(place, EACH);
    await turn();
    expect(io.underWay).toEqual(['0 1 2 3']);
    io.end();
    await turn();
    expect(io.underWay).toEqual(['4 5']);
  });
});

it('refuses more bytes than may wait, those at the device included', async () => {
  const buffer = Buffer.alloc(QUEUED_BYTES_MAX / 8);
  const writes: Promise<string>[] = [];
  for (let i = 0; i < 8; i++) {
    writes.push(outcome(queue.write(i * buffer.length, [buffer])));
    await turn();
  }
  expect(io.held.length).toBe(4);
  expect(queue.refusal(0)).toBeUndefined();
  expect(queue.refusal(1)?.der).toBe('OVERLOAD_RETRY');
  expect(await outcome(queue.write(0, [Buffer.alloc(1)]))).toBe('OVERLOAD_RETRY');
  io.end();
  expect(await outcomes(...writes)).toEqual(['done', ...Array.from({ length: 7 }, () => 'waits')]);
  expect(queue.refusal(buffer.length)).toBeUndefined();
  expect(queue.refusal(buffer.length + 1)?.der).toBe('OVERLOAD_RETRY');
});

it('is idle, and says so, when its device ceases to serve what had not begun', async () => {
  const device = new BioDevice({ uuid: uuidGenerate(), roles: DeviceRole.DATA });
  queue = new WriteQueue(io, device);
  const ends = [small(1), outcome(queue.flush()), outcome(queue.idle())];
  device.moveTo('FAULTY', 'test');
  expect(await outcomes(...ends)).toEqual(['NVME_IO', 'NVME_IO', 'done']);
  expect([queue.isIdle, io.underWay]).toEqual([true, []]);
});

/** Every run of a call takes a number of turns of the event loop. */
class SlowIo extends MemoryIo {
  together = 0;
  most = 0;

  constructor(private readonly turnsOf: () => number) {
    super();
  }

  override async write(runs: readonly WriteRun[], sync: boolean): Promise<void> {
    this.most = Math.max(this.most, ++this.together);
    for (const run of runs) {
      for (let left = this.turnsOf(); left > 0; left--) await turn();
      await super.write([run], false);
    }
    if (sync) await turn();
    this.together--;
  }
}

it('leaves what writes one after the other would, however their calls overlap', async () => {
  const size = 64 * 64 * 1024;
  let state = 7;
  const random = (limit: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  const slow = new SlowIo(() => random(8));
  const file = await BioFile.createOn(slow, size);
  const model = Buffer.alloc(size);
  for (let step = 1; step < 400; step++) {
    const offset = random(56) * 64 * 1024;
    const data = Buffer.alloc((1 + random(8)) * 64 * 1024, step);
    void file.write(offset, [data]);
    data.copy(model, offset);
    if (random(3) === 0) void file.flush();
    if (random(3) === 0) await turn();
    if (random(8) > 0) continue;
    const from = random(size - LARGE);
    expect(Buffer.compare(await file.read(from, LARGE), model.subarray(from, from + LARGE))).toBe(0);
  }
  await file.flush();
  expect(Buffer.compare(await file.read(0, size), model)).toBe(0);
  expect(slow.most).toBeGreaterThan(1);
  await file.close();
});
