import { setImmediate as nextTurn } from 'node:timers/promises';

import { DaosError } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { LOCK_END_MAX, type Dfs, type FileLocks, type LockRequest } from '../src/index.js';
import { conflictOf, withLock, withoutRange, type Lock } from '../src/locks/lock_list.js';
import { decodeLocks, encodeLocks } from '../src/locks/lock_record.js';
import type { FakeContainer } from './fake_container.js';
import { fakeMount } from './fake_mount.js';

const BYTES = 16;
const OWNERS = ['a', 'b', 'c'];

/** A lock of each byte by each owner: r, w or nothing. */
type Model = Map<string, string[]>;

function heldBy(locks: readonly Lock[]): Model {
  const held: Model = new Map(OWNERS.map((owner) => [owner, Array.from({ length: BYTES }, () => '-')]));
  for (const { owner, start, end, isExclusive } of locks) {
    for (let at = start; at <= end; at++) held.get(owner)?.splice(Number(at), 1, isExclusive ? 'w' : 'r');
  }
  return held;
}

describe('the locks of a file', () => {
  it.each(seedsOf('locks', 30))('are, byte by byte, what each owner asked for last (seed %d)', (seed) => {
    const random = seededRandom(seed);
    const model = heldBy([]);
    let locks: Lock[] = [];
    for (let step = 0; step < 100; step++) {
      const owner = OWNERS[random.below(OWNERS.length)] as string;
      const [a, b] = [random.below(BYTES), random.below(BYTES)];
      const range = { session: 's', owner, kind: 'range' as const, start: BigInt(Math.min(a, b)), end: BigInt(Math.max(a, b)) };
      const bytes = Array.from({ length: Math.abs(a - b) + 1 }, (_, i) => Math.min(a, b) + i);
      const type = ['-', 'r', 'w'][random.below(3)] as string;
      if (type === '-') {
        locks = withoutRange(locks, range);
        for (const at of bytes) model.get(owner)?.splice(at, 1, '-');
      } else {
        const wanted = { ...range, isExclusive: type === 'w', pid: 1 };
        const hinders = (held: string | undefined): boolean => held === 'w' || (held === 'r' && type === 'w');
        const firstInTheWay = bytes.find((at) => OWNERS.some((other) => other !== owner && hinders(model.get(other)?.[at])));
        const conflict = conflictOf(locks, wanted);
        expect(conflict && Math.max(Number(conflict.start), Number(range.start))).toBe(firstInTheWay);
        if (conflict) continue;
        locks = withLock(locks, wanted);
        for (const at of bytes) model.get(owner)?.splice(at, 1, type);
      }
      locks = [...decodeLocks(encodeLocks({ locks })).locks];
      expect(heldBy(locks)).toEqual(model);
    }
  });
});

describe('locks of several programs', () => {
  const oid = { hi: 1n, lo: 7n };
  const whole = (owner: string): LockRequest => ({ owner, kind: 'flock', isExclusive: true, start: 0n, end: LOCK_END_MAX, pid: 5 });
  let container: FakeContainer;
  let dfs: Dfs;
  let first: FileLocks;
  let second: FileLocks;
  beforeEach(async () => {
    ({ container, dfs } = await fakeMount());
    [first, second] = [dfs.fileLocks(), dfs.fileLocks()];
  });
  afterEach(async () => {
    await Promise.all([first.close(), second.close()]);
    await dfs.umount();
  });

  it('one has it, the others are told who that is, and get it when it is free', async () => {
    expect(await first.tryLock(oid, whole('x'))).toBeUndefined();
    expect(await second.tryLock(oid, whole('x'))).toMatchObject({ owner: 'x', pid: 5 });
    expect(await second.find(oid, whole('y'))).toMatchObject({ isExclusive: true });
    const waiting = second.lock(oid, whole('x'));
    await first.unlock(oid, whole('x'));
    expect(await waiting).toBe(true);
    expect(await first.tryLock(oid, whole('x'))).toBeDefined();
  });

  it('are released by handle after they were stored, in a record without new fields', async () => {
    const byte = (at: bigint): LockRequest => ({ ...whole('x'), kind: 'range', start: at, end: at });
    await first.tryLock(oid, { ...byte(0n), handle: 'closed' });
    await first.tryLock(oid, { ...byte(1n), handle: 'open' });
    const found = (await second.find(oid, byte(0n))) as Lock;
    expect(encodeLocks({ locks: [found] }).toString()).not.toContain('handle');
    await first.unlock(oid, { ...whole('x'), kind: 'range', handle: 'closed' });
    expect([await second.find(oid, byte(0n)), await second.find(oid, byte(1n))]).toMatchObject([undefined, { owner: 'x', start: 1n }]);
  });

  it('refuse a request that must not wait while their holder does not say whether it has closed the file', async () => {
    let answer = (): void => undefined;
    await first.tryLock(oid, { ...whole('x'), handle: 'file' });
    await second.tryLock(oid, whole('y'));
    await first.markClosing(oid, 'file', () => new Promise((resolve) => (answer = resolve)));
    expect(await second.tryLock(oid, whole('y'))).toMatchObject({ owner: 'x', closing: {} });
    answer();
  }, 20_000);

  it('cost nothing as long as one program alone locks the file', async () => {
    await first.tryLock(oid, whole('x'));
    container.calls = [];
    for (let i = 0; i < 100; i++) {
      await first.unlock(oid, whole('x'));
      await first.tryLock(oid, whole('x'));
    }
    expect(container.calls.length).toBeLessThan(10);
    expect(await first.tryLock(oid, whole('y'))).toMatchObject({ owner: 'x' });
  });

  it('exclude each other, whoever keeps them', async () => {
    let holders = 0;
    const work = async (locks: FileLocks, owner: string) => {
      for (let i = 0; i < 20; i++) {
        await locks.lock(oid, whole(owner));
        expect(++holders).toBe(1);
        await new Promise((resolve) => setTimeout(resolve, i % 3));
        holders--;
        await locks.unlock(oid, whole(owner));
      }
    };
    await Promise.all([work(first, 'a'), work(first, 'b'), work(second, 'a')]);
  });

  it('can be had again after a time when the system did not answer', async () => {
    container.callsLeft = 0;
    await expect(first.tryLock(oid, whole('x'))).rejects.toThrow();
    container.callsLeft = Infinity;
    expect(await first.tryLock(oid, whole('x'))).toBeUndefined();
  });

  describe('after a commit whose reply is lost', () => {
    const byte = (owner: string, at: bigint): LockRequest => ({ ...whole(owner), kind: 'range', start: at, end: at });
    function loseNextReply(): void {
      const { runTx } = container;
      container.runTx = async (...args) => {
        container.runTx = runTx;
        await container.runTx(...args);
        throw new DaosError('TIMEDOUT', 'the reply is lost');
      };
    }

    it('are freed without another call of their owner', async () => {
      await first.find(oid, whole('x'));
      loseNextReply();
      await expect(first.tryLock(oid, whole('x'))).rejects.toThrow(/the reply is lost/);
      expect(await second.lock(oid, whole('y'))).toBe(true);
    });

    it('still hold where they were granted before', async () => {
      await second.tryLock(oid, byte('a', 1n));
      await first.tryLock(oid, byte('b', 2n));
      await second.unlock(oid, byte('a', 1n));
      loseNextReply();
      await expect(first.tryLock(oid, byte('c', 3n))).rejects.toThrow(/the reply is lost/);
      expect(await second.tryLock(oid, byte('d', 2n))).toMatchObject({ owner: 'b' });
    });
  });

  it('refuse the last of three owners who would wait in a circle over two files, and let the others go on', async () => {
    const byte = (owner: string, at: bigint): LockRequest => ({ ...whole(owner), kind: 'range', start: at, end: at });
    const other = { hi: 1n, lo: 8n };
    for (const [file, owner, at] of [
      [oid, 'a', 0n],
      [oid, 'b', 1n],
      [other, 'c', 0n],
    ] as const)
      await first.lock(file, byte(owner, at));
    const [a, b] = [first.lock(oid, byte('a', 1n)), first.lock(other, byte('b', 0n))];
    await nextTurn();
    await expect(first.lock(oid, byte('c', 0n))).rejects.toMatchObject({ code: 'EDEADLK' });
    await first.unlock(other, byte('c', 0n));
    expect(await Promise.race([b, nextTurn('still waiting')])).toBe(true);
    // nothing is left of the circle: b may wait for a, who no longer waits for it
    await first.unlock(oid, byte('b', 1n));
    const again = first.lock(oid, byte('b', 0n));
    expect(await a).toBe(true);
    await first.unlock(oid, byte('a', 0n));
    expect(await again).toBe(true);
  });

  it('stop to wait when nobody wants the lock any more', async () => {
    await first.tryLock(oid, whole('x'));
    let looks = 0;
    expect(await second.lock(oid, whole('x'), () => looks++ < 3)).toBe(false);
  });

  it('go with the program that had them', async () => {
    const third = dfs.fileLocks();
    await third.tryLock(oid, whole('x'));
    await third.close();
    expect(await first.tryLock(oid, whole('x'))).toBeUndefined();
  });
});
