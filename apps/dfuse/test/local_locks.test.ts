import { setImmediate as nextTurn } from 'node:timers/promises';

import type { LockRequest } from '@daos/dfs';

import { LocalLocks } from '../src/fs/locks/local_locks.js';

const FILE = { hi: 1n, lo: 1n };
const byte = (owner: string, at: bigint): LockRequest => ({ owner, kind: 'range', isExclusive: true, start: at, end: at, pid: 1 });

describe('locks among the programs of one mount', () => {
  it('go to one of two who ask at the same moment', async () => {
    const locks = new LocalLocks();
    const inTheWay = await Promise.all([locks.tryLock(FILE, byte('a', 0n)), locks.tryLock(FILE, byte('b', 0n))]);
    expect(inTheWay.map((lock) => lock?.owner)).toEqual([undefined, 'a']);
  });

  it('pass to a waiter when they are freed, without a pause', async () => {
    const locks = new LocalLocks();
    await locks.lock(FILE, byte('a', 0n));
    const waiting = locks.lock(FILE, byte('b', 0n));
    await nextTurn();
    await locks.unlock(FILE, byte('a', 0n));
    expect(await Promise.race([waiting, nextTurn('still waiting')])).toBe(true);
  });
});
