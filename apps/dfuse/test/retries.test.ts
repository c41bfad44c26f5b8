import { Opcode } from '../src/protocol/opcodes.js';
import { Retries } from '../src/protocol/retries.js';

describe('a call that was told ESTALE', () => {
  let retries: Retries;
  beforeEach(() => {
    retries = new Retries();
    retries.toldStale({ thread: 7, opcode: Opcode.OPEN }, 0);
  });

  it('is known along its path and in its request, and no later call of its thread or of another', () => {
    const asked = [
      [8, Opcode.LOOKUP],
      [7, Opcode.GETATTR],
      [7, Opcode.LOOKUP],
      [7, Opcode.OPEN],
      [7, Opcode.LOOKUP],
    ] as const;
    expect(asked.map(([thread, opcode]) => retries.isRetry({ thread, opcode }, 1))).toEqual([false, true, true, true, false]);
  });

  it('has found the node that it has looked up last since then, and no other', () => {
    const hasFound = () => [1n, 2n].map((node) => retries.hasFound({ thread: 7, node }));
    expect(hasFound()).toEqual([false, false]);
    for (const node of [1n, 2n]) retries.found({ thread: 7 }, node);
    expect(hasFound()).toEqual([false, true]);
    retries.toldStale({ thread: 7, opcode: Opcode.GETATTR }, 1);
    expect(hasFound()).toEqual([false, false]);
  });

  it('is not expected again when it has no path', () => {
    retries.toldStale({ thread: 8, opcode: Opcode.READ }, 0);
    expect(retries.isRetry({ thread: 8, opcode: Opcode.OPEN }, 1)).toBe(false);
  });

  it('is forgotten after a second', () => {
    expect([retries.isRetry({ thread: 7, opcode: Opcode.OPEN }, 1001), retries.isEmpty]).toEqual([false, true]);
  });

  it('is forgotten when its path leads nowhere', () => {
    retries.walkEnded({ thread: 7 });
    expect(retries.isRetry({ thread: 7, opcode: Opcode.OPEN }, 1)).toBe(false);
  });
});
