import { setImmediate as nextTurn } from 'node:timers/promises';

import { until } from '@daos/gurt/testing';

import { Interrupts, hasFatalSignal } from '../src/protocol/interrupts.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { Request } from '../src/protocol/request.js';

function requestOf(opcode: number, node: bigint): Request {
  const bytes = Buffer.alloc(40);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt32LE(opcode, 4);
  bytes.writeBigUInt64LE(node, 16);
  return new Request(bytes);
}

describe('an interrupted request', () => {
  function interruptedWrite() {
    const caller = { isKilled: false, checks: 0, released: [] as Request[] };
    const isKilled = (): boolean => ++caller.checks > 0 && caller.isKilled;
    const interrupts = new Interrupts((request) => caller.released.push(request), isKilled, 1);
    const write = requestOf(Opcode.WRITE, 7n);
    interrupts.interrupt(write);
    return { caller, interrupts, write };
  }

  it('keeps its caller waiting for the result until the caller is killed', async () => {
    const { caller, write } = interruptedWrite();
    await until(() => caller.checks >= 3);
    expect([write.isInterrupted, write.isAbandoned, caller.released]).toEqual([true, false, []]);
    caller.isKilled = true;
    await until(() => write.isAbandoned);
    expect(caller.released).toEqual([write]);
  });

  it('delays the release of locks of its file, and nothing else, while it runs for a killed caller', async () => {
    const { caller, interrupts, write } = interruptedWrite();
    caller.isKilled = true;
    await until(() => write.isAbandoned);
    const turn = interrupts.turnOf(requestOf(Opcode.RELEASE, 7n));
    await Promise.all([interrupts.turnOf(requestOf(Opcode.RELEASE, 8n)), interrupts.turnOf(requestOf(Opcode.READ, 7n))]);
    expect(await Promise.race([turn, nextTurn('waiting')])).toBe('waiting');
    interrupts.ended(write);
    await turn;
    expect(interrupts.turnOf(requestOf(Opcode.RELEASE, 7n))).toBeUndefined();
  });
});

describe('a pending signal', () => {
  it.each([
    ['SIGKILL', { SigPnd: '100' }, true],
    ['SIGTERM with the default action', { ShdPnd: '4000' }, true],
    ['SIGQUIT beside a handled SIGALRM', { ShdPnd: '2004', SigCgt: '2000' }, true],
    ['SIGKILL under a debugger', { SigPnd: '100', TracerPid: '12' }, true],
    ['SIGTERM under a debugger', { ShdPnd: '4000', TracerPid: '12' }, false],
    ['a handled SIGTERM', { ShdPnd: '4000', SigCgt: '4000' }, false],
    ['a blocked SIGTERM', { ShdPnd: '4000', SigBlk: '4000' }, false],
    ['SIGSTOP', { ShdPnd: '40000' }, false],
    ['none', {}, false],
  ])('is fatal or not: %s', (_, fields, isFatal) => {
    const status = { TracerPid: '0', SigPnd: '0', ShdPnd: '0', SigBlk: '0', SigIgn: '0', SigCgt: '0', ...fields };
    const lines = Object.entries(status).map(([name, value]) => `${name}:\t${value}\n`);
    expect(hasFatalSignal(lines.join(''))).toBe(isFatal);
  });
});
