import type { Daos, Pool } from '@daos/client';
import { isDaosError, isUuid } from '@daos/common';
import type { ContainerLink } from '@daos/dfs';
import { ROOT_ID, type Unstored } from '@daos/dfs/vfs';
import { getLogger } from '@daos/gurt';

import { Opcode } from '../protocol/opcodes.js';
import type { NodeEntry } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { ErrnoError, asErrno } from './errno.js';
import { IndexPart } from './index_part.js';
import { Losses } from './losses.js';
import type { Surroundings } from './mounted.js';
import { partOf, rootOf } from './node_ids.js';
import { OwnXattrs, type Entrance, type Notifier } from './own_xattrs.js';
import { MODIFYING_OPCODES, snapshotIndex } from './snapshots.js';
import { Volume, identityOf, type Part, type VolumeOptions } from './volume.js';

const log = getLogger('dfuse');

/** Requests that are answered elsewhere, or that the kernel does without an answer to. */
const NOT_ROUTED = new Set<number>([Opcode.INIT, Opcode.INTERRUPT]);

/** A container that nobody refers to stays open for so long: the kernel lets go of what it looks up again at once. */
const UNUSED_KEPT_MS = 5000;

export interface PartsOptions extends VolumeOptions {
  /** Without a container the root shows those of the pool; without a pool, the pools of the system. */
  readonly pool: string | undefined;
  readonly container: string | undefined;
}

/** All that one mount shows: the container or list at its root, and the containers that are entered from there. */
export class Parts implements Surroundings {
  readonly losses = new Losses();
  private readonly parts = new Map<number, Part>();
  /** Containers that were left, until their buffered changes are stored. */
  private readonly closing = new Map<Volume, Promise<void>>();
  private readonly pools = new Map<string, Promise<Pool>>();
  /** Open containers, and those that are being opened, by pool and name. */
  private readonly containers = new Map<string, Promise<Volume>>();
  /** Where the kernel sees roots of containers. */
  private readonly entrances = new Map<bigint, Entrance>();
  private readonly own: OwnXattrs;
  /** Of containers, by their UUIDs: inodes keep them when an unused container is closed and opened again. */
  private readonly numbers = new Map<string, number>();
  private nextNumber = 0;

  constructor(
    private readonly daos: Daos,
    private readonly options: PartsOptions,
    readonly notifier: Notifier,
  ) {
    this.own = new OwnXattrs(notifier, {
      losses: this.losses,
      volumes: () => this.volumes,
      pools: () => [...this.pools.keys()].filter(isUuid).length,
      entranceOf: (node) => this.entrances.get(node),
    });
  }

  /** Opens what the root shows. */
  async open(): Promise<Part> {
    const { pool, container } = this.options;
    const root =
      pool === undefined
        ? this.poolIndex()
        : container === undefined
          ? await this.containerIndex(pool)
          : await this.container(pool, container, this.options.snapshot);
    // the kernel keeps the root as long as the mount
    await root.enter();
    return root;
  }

  /** Handlers that pass each request to the part that its node is of. */
  handlers(): ReadonlyMap<number, Handler> {
    const route: Handler = (request) => this.answer(request);
    const routed = Object.values(Opcode).filter((opcode) => !NOT_ROUTED.has(opcode));
    return new Map<number, Handler>([
      ...routed.map((opcode): [number, Handler] => [opcode, route]),
      [Opcode.FORGET, (request) => this.forget(request.node, Number(request.u64()))],
      [Opcode.BATCH_FORGET, (request) => this.forgetAll(request)],
      [Opcode.SYNCFS, () => this.sync()],
      [Opcode.DESTROY, () => this.sync()],
    ]);
  }

  async enter(link: ContainerLink, parent: bigint, name: Buffer): Promise<NodeEntry> {
    const entry = await this.enterContainer(link).catch((error: unknown) => {
      throw isDaosError(error, 'NONEXIST') ? new ErrnoError('ENOLINK', `container ${link.container} does not exist`) : asErrno(error);
    });
    this.entrances.set(entry.node, { parent, name: Buffer.from(name) });
    return entry;
  }

  enterSnapshots(number: number): Promise<NodeEntry> {
    const volume = this.parts.get(number);
    if (!(volume instanceof Volume)) throw new ErrnoError('ESTALE', 'the container was closed');
    const { pool, container } = volume.mounted.source;
    const index = snapshotIndex(container, (epoch) => this.container(pool.uuid, container.uuid, epoch));
    return (volume.snapshots ??= this.newIndex(index, true)).enter();
  }

  forget(node: bigint, lookups: number): undefined {
    const part = this.parts.get(partOf(node));
    part?.forget(node, lookups);
    if (part instanceof Volume && part.number !== 0 && !part.isUsed) setTimeout(() => this.leave(part), UNUSED_KEPT_MS).unref();
  }

  ownXattr(node: bigint, name: string): Promise<string | undefined> {
    return this.own.get(node, name);
  }

  async close(): Promise<void> {
    await Promise.all([...[...this.parts.values()].map((part) => part.close()), ...this.closing.values()]);
    for (const pool of new Set(await Promise.all(this.pools.values())))
      await pool.close().catch((error: unknown) => log.warn(`unmounting: ${String(error)}`));
  }

  /** The changes that would be lost if the process ended now. */
  unstored(): (Unstored & { readonly container: string })[] {
    return [...this.volumes, ...this.closing.keys()].flatMap(({ mounted: { vfs, source } }) =>
      vfs.unstored().map((change) => ({ ...change, container: source.container.label ?? source.container.uuid })),
    );
  }

  private get volumes(): Volume[] {
    return [...this.parts.values()].filter((part) => part instanceof Volume);
  }

  /** Resolves when the buffered changes of all containers have ended. */
  private async sync(): Promise<undefined> {
    const outcomes = await Promise.allSettled([
      ...this.volumes.map(({ mounted }) => mounted.vfs.syncDirectory(ROOT_ID)),
      ...this.closing.values(),
    ]);
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  private answer(request: Request): Answer | Promise<Answer> {
    const part = this.parts.get(partOf(request.node));
    if (!part) throw new ErrnoError('ESTALE', `node ${request.node}`);
    if (!part.isWritable && MODIFYING_OPCODES.has(request.opcode)) throw new ErrnoError('EROFS', 'this part of the mount is read-only');
    const handler = part.handlerOf(request.opcode);
    if (!handler) throw new ErrnoError('EOPNOTSUPP', `request ${request.opcode} for a list of containers`);
    return handler(request);
  }

  private forgetAll(request: Request): undefined {
    const count = request.u32();
    request.skip(4);
    for (let i = 0; i < count; i++) this.forget(request.u64(), Number(request.u64()));
  }

  private async enterContainer({ pool, container }: ContainerLink): Promise<NodeEntry> {
    const volume = await this.container(pool, container);
    if (volume.number === 0) throw new ErrnoError('ELOOP', 'a link to the container at the root of the mount');
    try {
      return await volume.enter();
    } catch (error) {
      // it may have been destroyed, or this process evicted: whether it can be opened tells
      log.info(`reopening container ${container}: ${String(error)}`);
      this.remove(volume);
      return (await this.container(pool, container)).enter();
    }
  }

  /** Closes a container that nobody uses. The next look opens it anew. */
  private leave(part: Volume): void {
    if (!part.isUsed) this.remove(part);
  }

  private remove(part: Volume): void {
    if (this.parts.get(part.number) !== part) return;
    this.parts.delete(part.number);
    if (part.snapshots) this.parts.delete(part.snapshots.number);
    // Its successor counts nodes and handles from the start, and those that the kernel still has must not name other files.
    if (part.isUsed) this.numbers.delete(part.identity);
    this.entrances.delete(rootOf(part.number));
    for (const key of part.keys) this.containers.delete(key);
    this.closing.set(
      part,
      part.close().finally(() => this.closing.delete(part)),
    );
  }

  /** A connection by label serves those who know the UUID, too. */
  private pool(name: string): Promise<Pool> {
    return remembered(this.pools, name, async () => {
      const pool = await this.daos.poolConnect(name, { mode: 'ro', reconnect: true });
      if (pool.uuid !== name) this.pools.set(pool.uuid, Promise.resolve(pool));
      return pool;
    });
  }

  private container(pool: string, name: string, snapshot?: bigint | string): Promise<Volume> {
    const key = `${pool}/${identityOf(name, snapshot)}`;
    return remembered(this.containers, key, async () => {
      const place = { pool: await this.pool(pool), surroundings: this, numberOf: (uuid: string) => this.numberOf(uuid) };
      // what is entered from a snapshot is the present, and the kernel changes nothing in such a mount
      const readOnly = this.options.readOnly || this.options.snapshot !== undefined;
      // a link in `.snapshots` would lead to the present, and to writable files
      const followsLinks = this.options.followsLinks && (snapshot === undefined || snapshot === this.options.snapshot);
      const opened = await Volume.open(place, name, { ...this.options, readOnly, snapshot, followsLinks });
      // It may be open under its other name, and node IDs must stay those of one Vfs.
      const volume = this.volumes.find(({ number }) => number === opened.number) ?? opened;
      if (volume !== opened) void opened.close();
      volume.keys.add(key).add(`${place.pool.uuid}/${volume.identity}`);
      for (const other of volume.keys) if (other !== key) this.containers.set(other, Promise.resolve(volume));
      return this.add(volume);
    });
  }

  private numberOf(uuid: string): number {
    const number = this.numbers.get(uuid) ?? this.nextNumber++;
    this.numbers.set(uuid, number);
    return number;
  }

  private async containerIndex(poolName: string): Promise<Part> {
    const pool = await this.pool(poolName);
    return this.newIndex({
      list: async () => (await pool.contList()).map(({ uuid, label }) => label ?? uuid),
      find: (name) => orNothing(this.container(poolName, name)),
    });
  }

  private poolIndex(): Part {
    const known = new Map<string, Promise<Part>>();
    return this.newIndex({
      list: async () => (await this.daos.poolList()).map(({ uuid, label }) => label || uuid),
      find: (name) => orNothing(remembered(known, name, () => this.containerIndex(name))),
    });
  }

  private newIndex(index: ConstructorParameters<typeof IndexPart>[1], readOnly = this.options.readOnly): Part {
    return this.add(new IndexPart(this.nextNumber++, index, { ...this.options, readOnly }, (node, lookups) => this.forget(node, lookups)));
  }

  private add<T extends Part>(part: T): T {
    this.parts.set(part.number, part);
    return part;
  }
}

/** What is made for a name once. A failure is not kept. */
function remembered<T>(known: Map<string, Promise<T>>, name: string, make: () => Promise<T>): Promise<T> {
  const found = known.get(name);
  if (found) return found;
  const made = make();
  known.set(name, made);
  made.catch(() => known.delete(name));
  return made;
}

async function orNothing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (isDaosError(error, 'NONEXIST')) return undefined;
    throw asErrno(error);
  }
}
