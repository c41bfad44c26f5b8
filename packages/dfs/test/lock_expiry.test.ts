import { DaosError, pause } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { FileLocks, LOCK_END_MAX, type LockRequest } from '../src/index.js';
import { FakeContainer } from './fake_container.js';

const FILE = { hi: 1n, lo: 7n };
const EXCLUSIVE: LockRequest = { owner: 'x', kind: 'flock', isExclusive: true, start: 0n, end: LOCK_END_MAX, pid: 5 };
const SILENCE_MS = 20_000;

/** A client whose clocks and RPCs the test controls. */
class Client {
  readonly time = { monotonicMs: 0, wallMs: 0 };
  readonly lost: unknown[] = [];
  readonly locks: FileLocks;
  /** RPCs that wait for the end of a pause. */
  blocked: (() => void)[] = [];
  /** Decides which RPCs block, by method and key. */
  blocks: (method: string, dkey: string) => boolean = () => false;
  /** As during a rollback. */
  isReadOnly = false;

  constructor(container: FakeContainer) {
    const object = container.objOpen({ hi: 0n, lo: 1n });
    const gated = Object.create(object) as typeof object;
    for (const method of ['fetch', 'update', 'punchDkey'] as const) {
      const call = object[method].bind(object) as (...args: unknown[]) => Promise<never>;
      gated[method] = async (...args: unknown[]) => {
        if (this.blocks(method, String(args[1]))) await new Promise<void>((resolve) => this.blocked.push(resolve));
        if (this.isReadOnly && method !== 'fetch') throw new DaosError('BUSY');
        return call(...args);
      };
    }
    const clock = { monotonicMs: () => this.time.monotonicMs, wallMs: () => this.time.wallMs };
    this.locks = new FileLocks(container, gated, (oids) => this.lost.push(...oids), undefined, clock);
  }

  advance(ms: number): void {
    this.time.monotonicMs += ms;
    this.time.wallMs += ms;
  }

  resume(): void {
    this.blocks = () => false;
    for (const resolve of this.blocked.splice(0)) resolve();
  }
}

describe('the locks of a paused client', () => {
  let container: FakeContainer;
  let a: Client;
  let b: Client;
  let c: Client;
  beforeEach(async () => {
    container = new FakeContainer();
    [a, b, c] = [new Client(container), new Client(container), new Client(container)];
    await a.locks.tryLock(FILE, EXCLUSIVE);
  });
  afterEach(async () => {
    for (const client of [a, b, c]) client.resume();
    for (const client of [a, b, c]) await client.locks.close();
  });

  async function takeOver(): Promise<void> {
    a.blocks = () => true;
    let isTaken = false;
    void b.locks.lock(FILE, EXCLUSIVE).then(() => (isTaken = true));
    await until(() => (b.advance(SILENCE_MS / 4), isTaken));
  }

  it('are confirmed without an RPC during the lease, and with one heartbeat after it', async () => {
    expect(a.locks.confirm(FILE)).toBeUndefined();
    a.advance(SILENCE_MS);
    expect(a.locks.confirm({ hi: 1n, lo: 8n })).toBeUndefined();
    const confirming = a.locks.confirm(FILE);
    expect(confirming).toBeDefined();
    await confirming;
    expect([a.lost, a.locks.confirm(FILE)]).toEqual([[], undefined]);
  });

  it('are confirmed after ten heartbeats that slow servers have acknowledged too late', async () => {
    let late = 0;
    a.blocks = (method) => {
      if (method === 'update' && late++ < 10) a.advance(3000);
      return false;
    };
    a.advance(3000);
    await a.locks.confirm(FILE);
    expect([late, a.lost]).toEqual([11, []]);
  });

  it.each([
    ['SIGSTOP', { monotonicMs: SILENCE_MS, wallMs: SILENCE_MS }],
    ['a suspend, which stops the monotonic clock', { wallMs: SILENCE_MS }],
    ['SIGSTOP while the wall clock was set back', { monotonicMs: SILENCE_MS, wallMs: -SILENCE_MS }],
  ])('are reported lost by the first confirmation after %s', async (_, time) => {
    await takeOver();
    Object.assign(a.time, time);
    a.resume();
    await a.locks.confirm(FILE);
    expect(a.lost).toEqual([FILE]);
  });

  it('are not granted from its cache after another client has taken them over', async () => {
    await a.locks.unlock(FILE, EXCLUSIVE);
    await takeOver();
    a.advance(SILENCE_MS);
    a.resume();
    expect(await a.locks.tryLock(FILE, EXCLUSIVE)).toBeDefined();
  });

  it('do not replace those of the next holder when it writes its cache back', async () => {
    // the recall is seen, and the pause begins before the write-back reads the record
    let reads = 0;
    a.blocks = (method) => method === 'fetch' && ++reads > 1;
    const finding = b.locks.find(FILE, EXCLUSIVE);
    await until(() => a.blocked.length > 0);
    await takeOver();
    await finding;
    a.resume();
    await a.locks.find(FILE, EXCLUSIVE);
    expect(await c.locks.tryLock(FILE, EXCLUSIVE)).toBeDefined();
  });

  it('stay its own if its heartbeat arrives while another client is declaring it dead', async () => {
    for (let half = 0; half < 2; half++) {
      await b.locks.find(FILE, EXCLUSIVE);
      b.advance(SILENCE_MS / 2);
    }
    b.blocks = (method) => method === 'punchDkey';
    const trying = b.locks.tryLock(FILE, EXCLUSIVE);
    await until(() => b.blocked.length > 0);
    a.advance(SILENCE_MS);
    await a.locks.confirm(FILE);
    b.resume();
    expect([await trying, a.lost]).toEqual([expect.objectContaining({ pid: 5 }), []]);
  });

  it('stay its own if a rollback has refused its heartbeats, and expire by the silence after that', async () => {
    await b.locks.find(FILE, EXCLUSIVE);
    b.isReadOnly = true;
    b.advance(SILENCE_MS - 1);
    expect(await b.locks.session.isAlive(a.locks.session.id)).toBe(true);
    b.isReadOnly = false;
    b.advance(1);
    expect(await b.locks.tryLock(FILE, EXCLUSIVE)).toBeDefined();
    await takeOver();
  });

  it('stay its own if its heartbeat follows an aborted rollback that the other client has not seen', async () => {
    await b.locks.find(FILE, EXCLUSIVE);
    for (const client of [a, b]) client.advance(SILENCE_MS);
    const trying = b.locks.tryLock(FILE, EXCLUSIVE);
    await pause(250);
    await a.locks.confirm(FILE);
    expect([await trying, a.lost]).toEqual([expect.objectContaining({ pid: 5 }), []]);
  });

  it('block a wait that can still be cancelled, and that takes no lock afterwards', async () => {
    await a.locks.unlock(FILE, EXCLUSIVE);
    a.blocks = () => true;
    expect(await b.locks.lock(FILE, EXCLUSIVE, () => false)).toBe(false);
    a.resume();
    await b.locks.find(FILE, EXCLUSIVE);
    expect(await c.locks.tryLock(FILE, EXCLUSIVE)).toBeUndefined();
  });
});
