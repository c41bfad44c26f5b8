import type { ObjectId } from '@daos/common';
import type { MountedVfs } from '@daos/dfs/vfs';
import { InvariantError, type Simulation } from '@daos/simulation';

import type { Client, Step, Workload } from './workload.js';

type FileLocks = NonNullable<MountedVfs['locks']>;

/** A lock needs no file. */
const FILE: ObjectId = { hi: 1n, lo: 1n };
const WHOLE = { kind: 'flock', isExclusive: true, start: 0n, end: 0n, pid: 1 } as const;
const HOLD_MS_MAX = 3000;
/** A dead client's lock is free 20 s after another has first met it. */
const FREE_MS_MAX = 60_000;

/** A time in which a client has had every reason to rely on the lock. */
interface Hold {
  readonly owner: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** The mounts compete for one lock, each time as a new process that does not repeat a failed call. No two hold it, and none leaks it. */
export class Locks implements Workload {
  private readonly holds: Hold[] = [];
  private count = 0;

  constructor(
    private readonly simulation: Simulation<never>,
    private readonly locksOf: (client: Client) => FileLocks,
  ) {}

  async start(client: Client): Promise<Step[]> {
    const locks = this.locksOf(client);
    return [() => this.hold(client, locks)];
  }

  async finish(client: Client): Promise<void> {
    const [locks, endMs] = [this.locksOf(client), this.simulation.nowMs + FREE_MS_MAX];
    const request = { ...WHOLE, owner: 'the last' };
    if (!(await locks.lock(FILE, request, () => this.simulation.nowMs < endMs))) {
      throw new InvariantError(`the lock of ${(await locks.find(FILE, request))?.owner} has leaked`);
    }
    await locks.unlock(FILE, request);
  }

  private async hold({ name, thread, random }: Client, locks: FileLocks): Promise<void> {
    const request = { ...WHOLE, owner: `${name} ${++this.count}` };
    if (await locks.tryLock(FILE, request)) return;
    const [session, fromMs] = [locks.session.id, this.simulation.nowMs];
    try {
      await thread.sleep(HOLD_MS_MAX * random.next() ** 3);
      const toMs = this.simulation.nowMs;
      await locks.confirm(FILE);
      if (locks.session.id === session) this.record({ owner: request.owner, fromMs, toMs });
    } finally {
      await locks.unlock(FILE, request);
    }
  }

  private record(hold: Hold): void {
    const other = this.holds.find(({ fromMs, toMs }) => fromMs < hold.toMs && hold.fromMs < toMs);
    if (other) throw new InvariantError(`two have held an exclusive lock: ${JSON.stringify([other, hold])}`);
    this.holds.push(hold);
  }
}
