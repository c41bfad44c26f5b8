import { setImmediate as nextTurn } from 'node:timers/promises';

import { ERRNO } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { LockKernel, type Call, type Descriptor, type LockKind, type LockType, type Process } from './lock_kernel.js';

const BYTES = 4;
const KINDS: readonly LockKind[] = ['flock', 'ofd', 'posix'];
const TYPES: readonly LockType[] = ['read', 'write', 'write', 'unlock'];

const write = (kind: LockKind, start = 0, end = start): Call => ({ kind, type: 'write', start, end });

/** The locks of a local file system, byte by byte. Owners are the processes and open files themselves. */
class LocalFile {
  private held: { readonly owner: object; readonly isFlock: boolean; readonly at: number; readonly type: LockType }[] = [];

  conflicts({ process, file }: Descriptor, { kind, type, start, end }: Call): boolean {
    const owner = kind === 'posix' ? process : file;
    const overlapping = this.held.filter(({ isFlock, at }) => isFlock === (kind === 'flock') && start <= at && at <= end);
    return type !== 'unlock' && overlapping.some((lock) => lock.owner !== owner && (type === 'write' || lock.type === 'write'));
  }

  set({ process, file }: Descriptor, { kind, type, start, end }: Call): void {
    const [owner, isFlock] = [kind === 'posix' ? process : file, kind === 'flock'];
    this.held = this.held.filter((lock) => lock.owner !== owner || lock.isFlock !== isFlock || lock.at < start || end < lock.at);
    for (let at = start; type !== 'unlock' && at <= end; at++) this.held.push({ owner, isFlock, at, type });
  }

  closed({ process, file }: Descriptor): void {
    this.held = this.held.filter(({ owner }) => owner !== process && (owner !== file || file.descriptors > 0));
  }
}

describe('under a kernel that reuses addresses and releases files late', () => {
  it.each(seedsOf('lock_requests', 40))('random programs get the results of a local file system (seed %d)', async (seed) => {
    const random = seededRandom(seed);
    const any = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
    const kernel = new LockKernel(() => (random.below(2) ? nextTurn() : undefined));
    const local = new LocalFile();
    const processes = [kernel.spawn(), kernel.spawn(), kernel.spawn()];
    const descriptors = new Set<Descriptor>();
    const close = async (descriptor: Descriptor): Promise<void> => {
      descriptors.delete(descriptor);
      await kernel.close(descriptor);
      local.closed(descriptor);
    };
    const replace = async (process: Process): Promise<void> => {
      for (const descriptor of descriptors) if (descriptor.process === process) await close(descriptor);
      kernel.exit(process);
      processes[processes.indexOf(process)] = kernel.spawn();
    };
    const lock = async (descriptor: Descriptor): Promise<void> => {
      const [kind, a, b] = [any(KINDS), random.below(BYTES), random.below(BYTES)];
      const call = { kind, type: any(TYPES), start: kind === 'flock' ? 0 : Math.min(a, b), end: kind === 'flock' ? 0 : Math.max(a, b) };
      const conflicts = local.conflicts(descriptor, call);
      const isHeldBack = kernel.isCongested && kernel.unreleased.length > 0;
      let isRefused: boolean;
      if (kind !== 'flock' && call.type !== 'unlock' && random.below(3) === 0) {
        isRefused = (await kernel.get(descriptor, call)) !== undefined;
      } else {
        const waits = !conflicts && random.below(3) === 0;
        const [errno] = await Promise.all([kernel.set(descriptor, call, waits), waits && nextTurn().then(() => kernel.sendReleases())]);
        expect(waits ? [0] : [0, ERRNO.EAGAIN]).toContain(errno);
        isRefused = errno !== 0;
        if (!isRefused) local.set(descriptor, call);
      }
      // Only a RELEASE that the kernel holds back excuses a refusal. Nothing excuses a grant.
      if (conflicts || !isHeldBack) expect(isRefused).toBe(conflicts);
    };

    for (let step = 0; step < 300; step++) {
      const choice = random.below(20);
      if (descriptors.size < 2 || (choice < 4 && descriptors.size < 5)) descriptors.add(kernel.open(any(processes)));
      else if (choice < 7) await close(any([...descriptors]));
      else if (choice === 7) descriptors.add(kernel.duplicate(any([...descriptors]), any(processes)));
      else if (choice === 8) await replace(any(processes));
      else if (choice === 9) void kernel.sendReleases(1 + random.below(2));
      else if (choice === 10) kernel.isCongested = random.below(2) === 0;
      else await lock(any([...descriptors]));
    }
    for (const descriptor of descriptors) await close(descriptor);
    await kernel.sendReleases();
    const last = kernel.open(kernel.spawn());
    expect([await kernel.set(last, write('flock')), await kernel.set(last, write('ofd', 0, BYTES))]).toEqual([0, 0]);
  });

  it.each(['flock', 'ofd'] as const)("a late RELEASE leaves the %s lock of the file that has the closed one's address", async (kind) => {
    const kernel = new LockKernel();
    const [closed, rival] = [kernel.open(kernel.spawn()), kernel.open(kernel.spawn())];
    await kernel.set(closed, write(kind));
    await kernel.close(closed);
    const next = kernel.open(kernel.spawn());
    expect(next.file.address).toBe(closed.file.address);
    const locking = kernel.set(next, write(kind), true);
    await nextTurn();
    await kernel.sendReleases();
    expect([await locking, await kernel.set(rival, write(kind))]).toEqual([0, ERRNO.EAGAIN]);
  });

  it('a closed file is no part of a deadlock', async () => {
    const kernel = new LockKernel();
    const [closed, other] = [kernel.open(kernel.spawn()), kernel.open(kernel.spawn())];
    await Promise.all([kernel.set(closed, write('ofd', 0)), kernel.set(other, write('posix', 1))]);
    await kernel.close(closed);
    const otherEnds = kernel.set(other, write('posix', 0), true).then((errno) => kernel.close(other).then(() => errno));
    await nextTurn();
    const errno = await kernel.set(kernel.open(kernel.spawn()), write('ofd', 1), true);
    await kernel.sendReleases();
    expect([errno, await otherEnds]).toEqual([0, 0]);
  });
});

describe('POSIX locks', () => {
  it('fail with EDEADLK when two processes would wait for each other', async () => {
    const kernel = new LockKernel();
    const [first, second] = [kernel.open(kernel.spawn()), kernel.open(kernel.spawn())];
    await Promise.all([kernel.set(first, write('posix', 0)), kernel.set(second, write('posix', 1))]);
    const waiting = kernel.set(first, write('posix', 1), true);
    await nextTurn();
    const errno = await kernel.set(second, write('posix', 0), true);
    await kernel.close(second);
    expect([errno, await waiting]).toEqual([ERRNO.EDEADLK, 0]);
  });

  it('are released by a close even if another thread closed a descriptor while they were awaited', async () => {
    const kernel = new LockKernel();
    const [holder, waiter] = [kernel.open(kernel.spawn()), kernel.open(kernel.spawn())];
    await kernel.set(holder, write('posix'));
    const waiting = kernel.set(waiter, write('posix'), true);
    await nextTurn();
    await kernel.close(kernel.open(waiter.process));
    await kernel.set(holder, { ...write('posix'), type: 'unlock' });
    expect(await waiting).toBe(0);
    await kernel.close(kernel.open(waiter.process));
    expect(await kernel.get(holder, write('posix'))).toBeUndefined();
  });

  it('that a process took through several descriptors are reported as one', async () => {
    const kernel = new LockKernel();
    const process = kernel.spawn();
    for (const at of [1, 3, 0, 2, 5]) await kernel.set(kernel.open(process), write('posix', at));
    expect(await kernel.get(kernel.open(kernel.spawn()), write('posix', 2))).toEqual({ type: 'write', start: 0, end: 3 });
  });
});

describe('flock', () => {
  it('lets two holders of a shared lock upgrade it, one after the other', async () => {
    const kernel = new LockKernel();
    const holders = [kernel.open(kernel.spawn()), kernel.open(kernel.spawn())];
    for (const holder of holders) await kernel.set(holder, { ...write('flock'), type: 'read' });
    const events: string[] = [];
    const upgrade = async (holder: Descriptor): Promise<void> => {
      events.push(`locked: ${await kernel.set(holder, write('flock'), true)}`);
      await nextTurn();
      events.push('unlocking');
      await kernel.set(holder, { ...write('flock'), type: 'unlock' });
    };
    await Promise.all(holders.map(upgrade));
    expect(events).toEqual(['locked: 0', 'unlocking', 'locked: 0', 'unlocking']);
  });
});
