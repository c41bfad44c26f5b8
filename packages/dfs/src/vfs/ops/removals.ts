import { objectIdEquals } from '@daos/common';
import { errorMessage, forEachLimit, getLogger, type Timer } from '@daos/gurt';

import { objectLife } from '../../file_system.js';
import type { Node } from '../cache/node.js';
import type { Context } from '../context.js';

const log = getLogger('dfs');

/** Half of the time for which the targets keep the punch that proves a removal. */
const CHECK_MS = 10_000;
const CHECKS_IN_FLIGHT = 8;

/**
 * Frees what this client has written to a file that another client has removed. No entry or orphan record leads to such data.
 *
 * 1. A file is watched from its first open for writing to its last close.
 * 2. While a lease covers the file or its entry, it cannot have been removed. Otherwise the targets are asked for its punch, at intervals
 *    and at the last close.
 * 3. The last close of a punched file truncates it. Another punch would let readers take this data for the file before its removal.
 */
export class Removals {
  private timer: Timer | undefined;
  private isClosed = false;

  constructor(private readonly context: Context) {}

  watch(node: Node): void {
    node.watchedAt ??= this.context.cache.tick();
    if (!this.isClosed) this.timer ??= this.context.options.clock.setTimer(CHECK_MS, () => void this.checkAll());
  }

  /** After the last close. Undefined when that needs no RPC. Never rejects. */
  unwatch(node: Node): Promise<void> | undefined {
    const mayBeRemoved = node.wasPunched || this.needsCheck(node);
    node.watchedAt = undefined;
    return mayBeRemoved ? this.freeIfRemoved(node) : undefined;
  }

  /** Treats the files that are still open as closed. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.timer?.cancel();
    await forEachLimit(this.watched(), CHECKS_IN_FLIGHT, async (node) => this.unwatch(node));
  }

  private watched(): Node[] {
    return [...this.context.cache.nodes].filter(({ watchedAt }) => watchedAt !== undefined);
  }

  private needsCheck(node: Node): boolean {
    const { watchedAt, wasPunched, state, lease, home } = node;
    if (watchedAt === undefined || wasPunched || state !== 'linked' || (lease && lease.heldSince < watchedAt)) return false;
    return home.node !== node || !this.context.cache.isLeased(home.at, home.holder.lease);
  }

  private async check(node: Node): Promise<void> {
    const { store, cache } = this.context;
    const at = cache.tick();
    if ((await objectLife(store.life(node.inode))).isPunched) node.wasPunched = true;
    else if (node.watchedAt !== undefined) node.watchedAt = at;
  }

  private async checkAll(): Promise<void> {
    const unleased = this.watched().filter((node) => this.needsCheck(node));
    await forEachLimit(unleased, CHECKS_IN_FLIGHT, (node) => this.check(node)).catch((error: unknown) =>
      log.debug(`checking whether open files were removed: ${errorMessage(error)}`),
    );
    this.timer = undefined;
    const [node] = this.watched();
    if (node) this.watch(node);
  }

  private async freeIfRemoved(node: Node): Promise<void> {
    const { store, cache, journal, streams, loader } = this.context;
    const generation = this.context.generations.current;
    try {
      if (!node.wasPunched) await this.check(node);
      if (!node.wasPunched || node.state !== 'linked') return;
      await Promise.all([journal.flush(node), streams.settled(node)]);
      if ((await store.readContent(node.inode)).size === 0n) return;
      // An overwrite punches too, and only its epochs tell it from a removal. They alone must not destroy a file.
      node.wasPunched = false;
      const [atHome] = await store.readEntries(node.home.holder.oid, [node.home.name]);
      if (atHome instanceof Error || (atHome && objectIdEquals(atHome.inode.oid, node.oid)) || (await loader.isInTree([node]))) return;
      if (generation?.aborted) return;
      await store.setSize(node.inode, 0n, generation);
      cache.invalidateContent(node);
    } catch (error) {
      const remedy = 'if another client has removed it, free its space with `daos filesystem check --flags remove`';
      log.warn(`cannot check ${node.path} at its last close; ${remedy}: ${errorMessage(error)}`);
    }
  }
}
