import { LeaseLevel } from '@daos/client';
import { isDaosError } from '@daos/common';
import { LruMap, getLogger } from '@daos/gurt';

import { isFile } from '../../layout.js';
import type { Context } from '../context.js';
import { isSmall } from './chunk_cache.js';
import { keyOf } from './inode_cache.js';
import type { Holder, Node } from './node.js';
import { Sweeps, type Sweep } from './sweeps.js';
import { WalkOrder } from './walk_order.js';

/** What a program does with the entries of a directory, and for how many that is prepared at a time. */
const WINDOWS = { lookup: 256, list: 16, read: 64, remove: 256 } as const;
type Visit = keyof typeof WINDOWS;

/** A walk is over after this long without a visit. */
const IDLE_MS = 1000;
const WALKS_MAX = 64;
const BATCHES_MAX = 8;
/** A larger directory is not listed ahead to its end. */
const LISTED_ENTRIES_MAX = 512;
/** A call waits for a batch for at most this long, because another of its inodes may be leased to a client that does not respond. */
const WAIT_MS = 250;

/** A program's pass over a directory that it has listed. */
interface Walk {
  visitedMs: number;
  readonly orders: Partial<Record<Visit, WalkOrder>>;
  /** By kind, the first inode that was visited here or below; `true` from the second on. */
  readonly seen: Partial<Record<Visit, Node | true>>;
}

/**
 * Loads what a program that walks a tree needs next. It only fills the cache, whose leases decide what may be used, so a wrong prediction
 * or a failure costs time and nothing else.
 *
 * 1. Listing a directory starts a walk of it, which continues that of its parent.
 * 2. When a second entry is visited in the same way, a batch prepares that kind of visit for the next entries.
 * 3. A call for an inode of a batch waits for that batch.
 *
 * Reads of small files that no walk has predicted start a `Sweep` of their directory, which each further read advances by a batch.
 */
export class WalkAhead {
  private readonly walks = new LruMap<Holder, Walk>(WALKS_MAX);
  private readonly batches = new Set<Promise<void>>();
  private readonly sweeps: Sweeps;
  private isClosed = false;

  constructor(private readonly context: Context) {
    this.sweeps = new Sweeps(context);
  }

  /** Before a directory is listed. */
  async listing(node: Node): Promise<void> {
    const { clock, usesLeases, isImmutable } = this.context.options;
    if (!node.directory || !(usesLeases || isImmutable)) return;
    await this.visit('list', node);
    this.walks.set(node.directory, { visitedMs: clock.monotonicMs(), orders: {}, seen: { ...this.walkOf(node.home.holder)?.seen } });
  }

  /** Keeps a walk going while its directory is being read. */
  listed(holder: Holder): void {
    const walk = this.walks.get(holder);
    if (walk) walk.visitedMs = this.context.options.clock.monotonicMs();
  }

  /** Before a call for an inode, which should wait for the result. It never rejects. */
  visit(kind: Visit, node: Node | undefined): Promise<void> | undefined {
    if (!node) return undefined;
    const walk = this.walkOf(node.home.holder);
    if (walk) this.follow(walk, kind, node);
    if (kind === 'read') this.sweepAround(node, walk !== undefined);
    if (kind === 'remove') this.sweeps.release(node);
    return node.loadingAhead;
  }

  /** Resolves when nothing is added to the cache any more. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all(this.batches);
  }

  private get mayStart(): boolean {
    return this.batches.size < BATCHES_MAX && !this.isClosed;
  }

  private follow(walk: Walk, kind: Visit, node: Node): void {
    this.note(kind, node);
    if (walk.seen[kind] !== true || !this.mayStart) return;
    const { holder, key } = node.home;
    const order = (walk.orders[kind] ??= new WalkOrder(namesFor(kind, holder)));
    // Once it has recalled a writer's lease to shared, a target grants no exclusive one for a while.
    const level = walk.seen.remove === true ? LeaseLevel.EXCLUSIVE : LeaseLevel.SHARED;
    const next = order.visit(key, WINDOWS[kind]).flatMap((name) => holder.entries.get(name)?.node ?? []);
    const nodes = next.filter((one) => this.lacksLease(one, level) || this.lacksContent(kind, one));
    if (nodes.length > 0) this.start(this.holding(nodes, this.load(kind, nodes, level)));
  }

  /** Counts a read as a hit or a miss, and loads the next batch of its directory if that is due. */
  private sweepAround(node: Node, isWalked: boolean): void {
    const { sweeps } = this;
    const { cache, chunks, loader } = this.context;
    const { holder } = node.home;
    const isPrepared = node.loadingAhead !== undefined || chunks.hasFile(node);
    const isHit = sweeps.release(node) && isPrepared;
    // A program that reads back what this mount has written says nothing about the other files.
    const isMiss = isSmall(node) && !node.hasPages && node.lease?.level !== LeaseLevel.EXCLUSIVE && !(isWalked && isPrepared);
    if (isHit) sweeps.hit();
    if (!(isHit || isMiss) || !this.maySweep(holder)) return;
    const sweep = sweeps.use(holder);
    if (!isHit && sweeps.miss(sweep, isWalked)) sweep.pages = loader.names(holder, WINDOWS.read);
    if (!sweep.pages || sweep.isLoading || !sweeps.hasCredit || !this.mayStart) return;
    if (cache.isFull || !chunks.canPin((this.batches.size + 1) * WINDOWS.read)) return;
    sweep.isLoading = true;
    const batch = this.advance(sweep, sweep.pages).catch((error: unknown) => (sweep.pages = leaveToCaller(error)));
    this.start(batch.finally(() => (sweep.isLoading = false)));
  }

  /** Without the directory's lease, its entries could not be used, and reading them would delay the client that changes it. */
  private maySweep({ owner, lease }: Holder): boolean {
    const { cache, options } = this.context;
    return owner !== undefined && this.isSettled(owner) && (options.isImmutable === true || cache.leases.holds(lease, LeaseLevel.SHARED));
  }

  private async advance(sweep: Sweep, pages: NonNullable<Sweep['pages']>): Promise<void> {
    const { sweeps } = this;
    const { cache, chunks, loader, options } = this.context;
    const { holder } = sweep;
    const { value: names, done } = await pages.next();
    if (done) sweep.pages = undefined;
    sweep.passed += names.length;
    if (!this.maySweep(holder)) return;
    const unknown: Buffer[] = [];
    const files: Node[] = [];
    const add = (node: Node): void => {
      files.push(node);
      sweeps.reserve(sweep, node);
    };
    for (const name of names) {
      const { node, at = 0 } = holder.entries.get(keyOf(name)) ?? {};
      if (!node || !cache.isLeased(at, holder.lease)) unknown.push(name);
      if (node && isUnread(node) && !(node.unreadIn && chunks.hasFile(node))) add(node);
    }
    sweeps.spend(Math.min(names.length, unknown.length + files.length));
    try {
      if (unknown.length > 0) await loader.files(holder, unknown, options.isImmutable ? LeaseLevel.NONE : LeaseLevel.SHARED, true, add);
      const lacking = files.filter((node) => isUnread(node) && !chunks.hasFile(node));
      if (lacking.length > 0) await this.holding(lacking, this.load('read', lacking, LeaseLevel.SHARED));
    } finally {
      for (const node of files) if (!chunks.hasFile(node)) sweeps.release(node);
    }
  }

  private walkOf(holder: Holder | undefined): Walk | undefined {
    const walk = holder && this.walks.peek(holder);
    return walk && this.context.options.clock.monotonicMs() - walk.visitedMs < IDLE_MS ? walk : undefined;
  }

  /** A visit counts for the walks above too. A removal does not: it says nothing about the siblings of its directory. */
  private note(kind: Visit, node: Node): void {
    const nowMs = this.context.options.clock.monotonicMs();
    let holder: Holder | undefined = node.home.holder;
    for (let depth = 0; holder && depth < WALKS_MAX; depth++, holder = holder.owner?.home.holder) {
      const walk = kind === 'list' ? this.walks.get(holder) : this.walks.peek(holder);
      if (!walk || nowMs - walk.visitedMs >= IDLE_MS) return;
      walk.visitedMs = nowMs;
      if (depth === 0 || kind !== 'remove') walk.seen[kind] = (walk.seen[kind] ?? node) === node ? node : true;
    }
  }

  private start(loading: Promise<void>): void {
    const batch: Promise<void> = loading.finally(() => this.batches.delete(batch));
    this.batches.add(batch);
  }

  /** Makes calls for the nodes wait until they are loaded. */
  private holding(nodes: readonly Node[], loading: Promise<void>): Promise<void> {
    const { cache, options } = this.context;
    // These references keep the nodes in the cache.
    for (const node of nodes) node.lookups++;
    const batch = loading.finally(() => {
      for (const node of nodes) {
        if (node.loadingAhead === wait) node.loadingAhead = undefined;
        node.lookups--;
        cache.release(node);
      }
    });
    const wait = new Promise<void>((resolve) => {
      const timer = options.clock.setTimer(WAIT_MS, resolve);
      void batch.then(() => resolve(timer.cancel()));
    });
    for (const node of nodes) node.loadingAhead = wait;
    return batch;
  }

  private async load(kind: Visit, nodes: readonly Node[], level: LeaseLevel): Promise<void> {
    const { cache, chunks } = this.context;
    await Promise.all(new Set(nodes.flatMap(({ loadingAhead }) => loadingAhead ?? [])));
    await this.lease(nodes, level);
    const leased = nodes.filter((node) => this.lacksContent(kind, node) && cache.isLeased(node.contentAt, node.lease));
    if (kind === 'read') await chunks.readAhead(leased, leaveToCaller);
    if (kind !== 'list') return;
    const children = await Promise.all(leased.map(({ directory }) => this.list(directory as Holder).catch(leaveToCaller)));
    await this.lease([...new Set(children.flatMap((some) => some ?? []))], level);
  }

  /** Returns the entries, unless there are too many. */
  private async list(holder: Holder): Promise<Node[]> {
    const { cache, loader } = this.context;
    let count = 0;
    for await (const page of loader.list(holder)) if ((count += page.length) >= LISTED_ENTRIES_MAX || cache.isFull) return [];
    return [...holder.entries.values()].flatMap(({ node }) => node ?? []);
  }

  /** This also loads their attributes. */
  private async lease(nodes: readonly Node[], level: LeaseLevel): Promise<void> {
    const lacking = nodes.filter((node) => this.lacksLease(node, level));
    if (lacking.length > 0) await this.context.loader.contents(lacking, level).catch(leaveToCaller);
  }

  private lacksLease(node: Node, level: LeaseLevel): boolean {
    const { cache } = this.context;
    const { lease } = node;
    if (!lease || !this.isSettled(node) || !cache.leases.mayGet(lease, level)) return false;
    return !cache.isLeased(node.contentAt, lease) || (level === LeaseLevel.EXCLUSIVE && lease.level < level);
  }

  private lacksContent(kind: Visit, node: Node): boolean {
    const { cache, chunks } = this.context;
    if (!this.isSettled(node)) return false;
    if (node.directory) return kind === 'list' && !cache.isFull && !cache.isLeased(node.directory.completeAt, node.lease);
    return kind === 'read' && (!node.hasPages || node.reads !== undefined) && chunks.lacksFile(node);
  }

  /** The store has all that this client has done to it. */
  private isSettled(node: Node): boolean {
    const { cache, streams } = this.context;
    const isChanging = node.batches.length > 0 || (node.directory?.batches.length ?? 0) > 0 || streams.has(node);
    return node.state === 'linked' && !isChanging && !cache.isEvicted(node) && !this.isClosed;
  }
}

/** A file that may be small, and that no program has read or is about to. */
function isUnread(node: Node): boolean {
  return isFile(node.inode) && !node.hasPages && node.openCount === 0 && (node.contentAt === 0 || isSmall(node));
}

function namesFor(kind: Visit, { entries }: Holder): string[] {
  const suits = (node: Node): boolean => (kind === 'list' ? node.directory !== undefined : kind !== 'read' || isFile(node.inode));
  return [...entries.values()].filter(({ node }) => node && suits(node)).map(({ key }) => key);
}

/** The call that needs the data meets the error again, and reports it. */
function leaveToCaller(error: unknown): undefined {
  getLogger('dfs')[isDaosError(error) ? 'debug' : 'error'](`reading ahead in a directory: ${String(error)}`);
}
