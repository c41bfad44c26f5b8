import { isDaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import type { Context } from '../context.js';
import type { Commit, Committed } from '../store/store.js';
import type { Batch } from './batch.js';

/** With fewer batches in flight, the next is sent at once: two callers would only take turns. */
const IN_FLIGHT_MAX = 2;
/** Together these keep a group within the limits of one batch. A larger batch gains little from sharing. */
const MEMBERS_MAX = 32;
const MEMBER_BYTES_MAX = 128 << 10;
const MEMBER_WEIGHT_MAX = 32;
/** These concern the session or the handle, and after some the commit may have been applied. Any other error may be due to one member. */
const COMMON_ERRORS = ['EP_OLD', 'EP_RO', 'NO_HDL', 'NO_PERM', 'CONT_DESTROYING'] as const;

interface Member {
  readonly commit: Commit;
  /** Those of the session when the commit was made. */
  readonly losses: number;
  readonly resolve: (result: Committed | undefined) => void;
  readonly reject: (error: unknown) => void;
}

interface Queue {
  readonly waiting: Member[];
  inFlight: number;
}

/**
 * Merges the commits of batches that are ready at the same time, and so do not depend on each other. Only those with the same targets are
 * merged: none gets a further participant, or waits for a target that it does not need. No timer delays them.
 */
export class GroupCommit {
  private readonly queues = new Map<string, Queue>();

  constructor(private readonly context: Context) {}

  /** As `VfsStore.commit`. Undefined when nothing was stored, and the commit has to be made again and sent alone. */
  commit(batch: Batch, commit: Commit): Promise<Committed | undefined> {
    const { store } = this.context;
    const isSmall = batch.bytes <= MEMBER_BYTES_MAX && batch.weight <= MEMBER_WEIGHT_MAX;
    if (!commit.isLeased || !isSmall || commit.orphans.length > 0) return store.commit(commit);
    const key = targetsOf(batch).join();
    const queue = this.queues.get(key) ?? { waiting: [], inFlight: 0 };
    this.queues.set(key, queue);
    return new Promise((resolve, reject) => {
      queue.waiting.push({ commit, losses: store.leases.losses, resolve, reject });
      void this.drain(key, queue);
    });
  }

  /** After a lost lease, a commit in flight may be waiting for another client, so none may queue behind it. */
  release(): void {
    for (const { waiting } of this.queues.values()) for (const { resolve } of waiting.splice(0)) resolve(undefined);
  }

  private async drain(key: string, queue: Queue): Promise<void> {
    while (queue.waiting.length > 0 && queue.inFlight < IN_FLIGHT_MAX) {
      const members = queue.waiting.splice(0, MEMBERS_MAX);
      queue.inFlight += members.length;
      await this.send(members);
      queue.inFlight -= members.length;
    }
    if (queue.inFlight === 0) this.queues.delete(key);
  }

  private async send(members: readonly Member[]): Promise<void> {
    const { store } = this.context;
    let result: Committed | undefined;
    try {
      const isCurrent = !members.some(({ losses }) => store.leases.hasLostSince(losses));
      if (isCurrent) result = await store.commit(members.map(({ commit }) => commit).reduce(merged));
    } catch (error) {
      if (members.length === 1 || isDaosError(error, ...COMMON_ERRORS)) return members.forEach(({ reject }) => reject(error));
    }
    for (const { resolve } of members) resolve(result);
  }
}

function targetsOf({ debts, holders, nodes }: Batch): number[] {
  const targets = new Set(debts.flatMap((debt) => [...debt.keys()]));
  const punched = [...nodes].flatMap(([node, { file }]) => (node.state === 'freed' || file?.isTruncated ? [node] : []));
  for (const { lease } of [...holders.keys(), ...punched]) for (const { target } of lease?.links ?? []) targets.add(target);
  return [...targets].sort((a, b) => a - b);
}

function merged(a: Commit, b: Commit): Commit {
  assert(a.isLeased && b.isLeased && a.isGranted && b.isGranted, 'only commits under leases and grants are merged');
  return {
    isLeased: true,
    isGranted: true,
    isWithinBounds: a.isWithinBounds === true && b.isWithinBounds === true,
    entries: [...a.entries, ...b.entries],
    patches: [...a.patches, ...b.patches],
    files: [...a.files, ...b.files],
    freed: [...a.freed, ...b.freed],
    orphans: [...a.orphans, ...b.orphans],
    keptTimes: [...a.keptTimes, ...b.keptTimes],
    links: [...a.links, ...b.links],
    unchanged: [...a.unchanged, ...b.unchanged],
    untouched: [...a.untouched, ...b.untouched],
  };
}
