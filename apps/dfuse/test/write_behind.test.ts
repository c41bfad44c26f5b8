import { setImmediate as nextTurn } from 'node:timers/promises';

import fc from 'fast-check';

import { DataRequests } from '../src/fs/content/data.js';
import { BEHIND_BYTES_MIN, PIECES_MAX, WriteBehind, checkWrites, reportWrites, type Writer } from '../src/fs/content/write_behind.js';
import type { Mounted } from '../src/fs/mounted.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { Request } from '../src/protocol/request.js';

const MIB = 2 ** 20;

/** A file whose writes end when the test says so, in any order. */
class SlowFile {
  readonly stored = Buffer.alloc(4 * MIB);
  readonly node = { writeFailure: undefined };
  readonly sent: [offset: number, length: number][] = [];
  readonly underWay: ((error?: Error) => void)[] = [];

  open(fence: Writer['fence'] = () => undefined): Writer {
    return { node: this.node, file: this, knownFailure: this.node.writeFailure, fence };
  }

  write(data: Uint8Array, offset: bigint): Promise<void> {
    this.sent.push([Number(offset), data.length]);
    return new Promise((resolve, reject) => {
      this.underWay.push((error) => {
        if (error) return reject(error);
        if (offset < this.stored.length) this.stored.set(data, Number(offset));
        resolve();
      });
    });
  }

  /** Ends writes, the newest first, until `work` is done. */
  async during(work: Promise<unknown> | undefined, error?: Error): Promise<void> {
    const state = { isDone: false };
    void Promise.resolve(work).then(() => (state.isDone = true));
    for (await nextTurn(); !state.isDone; await nextTurn()) this.underWay.pop()?.(error);
  }
}

describe('writes that are answered before they are stored', () => {
  it('leave what the writes would in their order, though pieces overtake each other', async () => {
    const write = fc.record({ who: fc.nat(1), at: fc.option(fc.nat(2 * MIB), { freq: 2 }), length: fc.integer({ min: 1, max: MIB }) });
    const property = fc.asyncProperty(fc.array(write, { maxLength: 20 }), async (steps) => {
      const [writes, file, model] = [new WriteBehind(), new SlowFile(), Buffer.alloc(4 * MIB)];
      const writers = [file.open(), file.open()];
      let end = 0;
      for (const [i, { who, at, length }] of steps.entries()) {
        const offset = at ?? end % (3 * MIB);
        const data = Buffer.alloc(length, i + 1);
        model.set(data, offset);
        await file.during(writes.write(writers[who] as Writer, data, BigInt(offset)));
        // the buffer of a request is used again
        data.fill(0xff);
        end = offset + length;
      }
      await file.during(writes.settled(file.node));
      expect(file.stored.equals(model)).toBe(true);
    });
    await fc.assert(property, { numRuns: 40 });
  });

  it('are small ones from the third in a row on, unless the program pauses, goes elsewhere, or would wait for others', async () => {
    let nowMs = 0;
    const [writes, file] = [new WriteBehind(() => nowMs), new SlowFile()];
    const writer = file.open();
    const takes = (offset: number): boolean => writes.takes(writer, BigInt(offset), 10);
    const after = async (offset: number): Promise<boolean> => {
      await file.during(writes.writeThrough(writer, Buffer.alloc(10), BigInt(offset)));
      return takes(offset + 10);
    };
    expect([await after(0), await after(10), takes(21), await after(50), await after(60)]).toEqual([false, true, false, false, true]);
    nowMs += 11;
    expect([takes(70), await after(70), await after(80)]).toEqual([false, false, true]);
    for (let i = 0; i < PIECES_MAX; i++) await writes.write(file.open(), Buffer.alloc(MIB), BigInt((i + 1) * MIB));
    expect(takes(90)).toBe(false);
    await file.during(writes.allSettled());
    expect(takes(90)).toBe(true);
  });

  it('are stored in order where they are small', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    const writer = file.open();
    for (const offset of [MIB - 10, MIB]) await writes.write(writer, Buffer.alloc(10), BigInt(offset));
    const stored = writes.allSettled();
    await nextTurn();
    expect(file.sent).toEqual([[MIB - 10, 10]]);
    await file.during(stored);
    expect(file.sent.at(-1)).toEqual([MIB, 10]);
  });

  it('are joined into whole chunks, however the kernel has cut them', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    const writer = file.open();
    let offset = 0;
    for (const length of [MIB - 16, 16, MIB / 2, MIB, 1]) {
      expect(writes.takes(writer, BigInt(offset), length)).toBe(true);
      await writes.write(writer, Buffer.alloc(length), BigInt(offset));
      offset += length;
    }
    expect([writes.takes(writer, 5n, BEHIND_BYTES_MIN - 1), writes.takes(file.open(), BigInt(offset), 1)]).toEqual([false, false]);
    await file.during(writes.allSettled());
    expect(file.sent).toEqual([
      [0, MIB],
      [MIB, MIB],
      [2 * MIB, MIB / 2 + 1],
    ]);
    expect(writes.settled(file.node)).toBeUndefined();
  });

  it('are sent soon, also when nothing follows', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    await writes.write(file.open(), Buffer.alloc(BEHIND_BYTES_MIN), 0n);
    while (file.sent.length === 0) await nextTurn();
    expect(file.sent).toEqual([[0, BEHIND_BYTES_MIN]]);
  });

  it('keep their writer waiting when the store does not keep up', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    const writing = writes.write(file.open(), Buffer.alloc((PIECES_MAX + 1) * MIB), BigInt(8 * MIB));
    expect(await Promise.race([writing, nextTurn('waits')])).toBe('waits');
    expect(file.sent).toHaveLength(PIECES_MAX);
    await file.during(writing);
    expect(file.sent).toHaveLength(PIECES_MAX + 1);
  });

  it('tell a failure once to each descriptor that was open then', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    const writers = [file.open(), file.open()];
    await writes.write(writers[0] as Writer, Buffer.alloc(MIB), 0n);
    await file.during(writes.settled(file.node), new Error('no room'));
    for (const writer of writers) {
      expect(() => checkWrites(writer)).toThrow('no room');
      expect(() => reportWrites(writer)).toThrow('no room');
      expect(() => reportWrites(writer)).not.toThrow();
    }
    expect(() => checkWrites(file.open())).not.toThrow();
  });

  it('are discarded, and fail the next fsync, if their lock is lost before they are sent', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    let isLost = false;
    const writer = file.open(() => (isLost ? Promise.reject(new Error('lock lost')) : undefined));
    await writes.write(writer, Buffer.alloc(BEHIND_BYTES_MIN), 0n);
    isLost = true;
    await file.during(writes.settled(file.node));
    expect(file.sent).toEqual([]);
    expect(() => reportWrites(writer)).toThrow('lock lost');
  });

  it('tell a failure to the fsync that follows one which was interrupted', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    const writer = file.open();
    const mounted = { files: new Map([[0n, writer]]), nodes: { writes } } as unknown as Mounted;
    const handler = new Map(new DataRequests(mounted).handlers()).get(Opcode.FSYNC)!;
    const [interrupted, again] = [0, 1].map(() => {
      const bytes = Buffer.alloc(56);
      bytes.writeUInt32LE(bytes.length);
      return new Request(bytes);
    }) as [Request, Request];
    await writes.write(writer, Buffer.alloc(MIB), 0n);
    const answers = Promise.allSettled([interrupted, again].map(async (request) => handler(request)));
    interrupted.isAbandoned = true;
    await file.during(answers, new Error('no room'));
    expect((await answers)[1]).toMatchObject({ status: 'rejected', reason: { message: 'no room' } });
  });

  it('tell a failure that no fsync has told of to that of a later descriptor, whose writes go on', async () => {
    const [writes, file] = [new WriteBehind(), new SlowFile()];
    await writes.write(file.open(), Buffer.alloc(MIB), 0n);
    await file.during(writes.settled(file.node), new Error('no room'));
    const later = file.open();
    expect(() => checkWrites(later)).not.toThrow();
    expect(() => reportWrites(later)).toThrow('no room');
    expect(() => reportWrites(later)).not.toThrow();
    expect(() => reportWrites(file.open())).not.toThrow();
  });
});
