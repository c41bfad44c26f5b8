import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';

import { RolledBack } from '../error.js';
import type { Node } from './cache/node.js';
import type { Context } from './context.js';

const READS_IN_FLIGHT = 16;

/** A generation of the container. It is aborted when the next begins. A client that does not reconnect stays in one. */
export type Generation = AbortSignal | undefined;

export function requireCurrent(generation: Generation, syscall: string, node?: Node): void {
  if (generation?.aborted) throw new RolledBack(syscall, node?.path ?? '');
}

/**
 * Takes a Vfs into a new generation of its container. Each open file, call and buffered change belongs to the one in which it began.
 *
 * 1. The generation ends, so none of those sends another modification. All leases end, and with them the kernel's caches.
 * 2. The buffered changes fail, are reported and leave the cache. Operations wait meanwhile.
 * 3. The cache forgets what needs no lease to stay true within a generation: that an inode was removed.
 */
export class Generations {
  /** What was read before this tick is void. */
  beganAt = 0;
  /** Steps 2 and 3. Never rejects. */
  entering: Promise<void> | undefined;

  constructor(private readonly context: Context) {}

  get current(): Generation {
    return this.context.store.generation;
  }

  begin(): Promise<void> {
    const { cache, pages, sizes } = this.context;
    this.beganAt = cache.tick();
    sizes.invalidate();
    cache.leases.hasLostSince(cache.leases.losses);
    // Dirty pages have to be refused now. Later they could be written back through a file of the new generation.
    for (const node of cache.nodes) if (node.writerCount > 0) void pages.drop(node);
    const entering: Promise<void> = this.enter(this.entering).then(() => {
      if (this.entering === entering) this.entering = undefined;
    });
    return (this.entering = entering);
  }

  private async enter(previous: Promise<void> | undefined): Promise<void> {
    const { cache, journal, streams } = this.context;
    await Promise.all([previous, journal.flushAll(), streams.allSettled()]);
    for (const node of cache.nodes) {
      cache.invalidateContent(node);
      [node.absence, node.wasPunched] = [undefined, false];
      // It may be a working directory, which no lookup would find again.
      if (node.state === 'freed' && node.directory) node.state = 'linked';
    }
    const orphans = [...cache.nodes].filter(({ state }) => state === 'orphan');
    await forEachLimit(orphans, READS_IN_FLIGHT, (node) => this.relink(node)).catch((error: unknown) =>
      // Their next lookup tells, and none is freed without its record.
      getLogger('dfs').warn(`cannot check which unlinked open files a rollback has brought back: ${errorMessage(error)}`),
    );
  }

  /** A rollback erases the record of an orphan that it gives a name again. */
  private async relink(node: Node): Promise<void> {
    if (!(await this.context.store.ownsOrphan(node.oid))) node.state = 'linked';
  }
}
