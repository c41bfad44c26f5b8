import { forEachLimit } from '@daos/gurt';

import type { Request } from '../../protocol/request.js';
import type { Caching } from '../caching.js';
import { ErrnoError } from '../errno.js';
import type { Surroundings } from '../mounted.js';
import type { Node, NodeTable } from './node_table.js';
import { wayKey, type Way } from './ways.js';

/** For what is on its way between the kernel and this process. */
const SLACK_MS = 1000;
const READS_IN_FLIGHT = 16;

/**
 * The kernel relies on a name for a while, and does not say by which one it has come to a file. Where another client has taken that name away, a
 * file with no other is found to be gone. But one may live on under another name: `> old` would empty it then. And `mv old new`
 * would succeed a second time: the kernel finds one file under both names, and does not even ask.
 */
export class LostNames {
  /** Those that the kernel is being told of. */
  private readonly untold = new Set<{ readonly node: Node; readonly key: string }>();

  constructor(
    private readonly table: NodeTable,
    private readonly caching: Caching,
    private readonly surroundings: Pick<Surroundings, 'doubtName'>,
  ) {}

  /** A name has turned out to be gone. Nobody waits until the kernel knows: that needs the lock of the folder, which the caller may hold. */
  found(node: Node, way: Way, seenMs: number): void {
    if (seenMs < this.trustedSinceMs(node)) return;
    const untold = { node, key: wayKey(way) };
    this.untold.add(untold);
    node.ways.lostCount++;
    const told = (): void => {
      this.untold.delete(untold);
      node.ways.lostCount--;
      node.ways.toldLostMs = performance.now();
    };
    this.surroundings.doubtName(way.parent, way.name).then(told, told);
  }

  /** The kernel moves what it takes for the file of a name to another name, also where it is wrong. */
  renamed(from: Way, to: Way, isExchange: boolean): void {
    for (const { node, key } of [...this.untold]) {
      if (key === wayKey(from)) this.found(node, to, performance.now());
      else if (isExchange && key === wayKey(to)) this.found(node, from, performance.now());
    }
  }

  /** False when the kernel must not learn of a node under a new name yet: it may be in the middle of a call that relies on the old one. */
  mayTell(node: Node, { isRetry }: Pick<Request, 'isRetry'>): boolean {
    return isRetry || node.ways.lostCount === 0;
  }

  /** Before a file is changed that a program has given by its path. ESTALE when that may be a lost name: the kernel looks it up again. */
  async check(node: Node, { isRetry }: Pick<Request, 'isRetry'>): Promise<void> {
    if (isRetry) return;
    // a call may have passed the name before the kernel was told
    const wasLost = node.ways.lostCount > 0 || performance.now() - node.ways.toldLostMs < SLACK_MS;
    const lost = this.table.isShared(node) ? await this.lostWays(node) : [];
    for (const way of lost) this.table.lost(node, way);
    if (wasLost || lost.length > 0) throw new ErrnoError('ESTALE', `${node.path} was renamed or unlinked by another client`);
  }

  /** Resolves when the kernel trusts no name of an open file that is gone. Only for callers that hold no lock of a folder. */
  async doubtLost(node: Node): Promise<void> {
    for (const { parent, name } of await this.lostWays(node)) await this.surroundings.doubtName(parent, name);
  }

  /** Of the names by which the kernel may come to a node without asking, those that do not lead to it any more. */
  private async lostWays(node: Node): Promise<Way[]> {
    const { table } = this;
    const lost: Way[] = [];
    await forEachLimit(node.ways.seenSince(this.trustedSinceMs(node)), READS_IN_FLIGHT, async (way) => {
      const found = await table.get(way.parent)?.folder?.find(way.name, 'open');
      if (!found || table.find(found.inode) !== node) lost.push(way);
    });
    return lost;
  }

  private trustedSinceMs({ folder }: Node): number {
    const trustedMs = folder ? this.caching.folderNameMs : this.caching.nameMs;
    return trustedMs === 0 ? Infinity : performance.now() - trustedMs - SLACK_MS;
  }
}
