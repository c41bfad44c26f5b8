import { Opcode } from '../src/protocol/opcodes.js';
import { Retries } from '../src/protocol/retries.js';

describe('a call that was told ESTALE', () => {
  let retries: Retries;
  beforeEach(() => {
    retries = new Retries();
    retries.toldStale({ thread: 7 }, 0);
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

  it('is forgotten after a second', () => {
    expect([retries.isRetry({ thread: 7, opcode: Opcode.OPEN }, 1001), retries.isEmpty]).toEqual([false, true]);
  });

  it('is forgotten when its path leads nowhere', () => {
    retries.walkEnded({ thread: 7 });
    expect(retries.isRetry({ thread: 7, opcode: Opcode.OPEN }, 1)).toBe(false);
  });
});
