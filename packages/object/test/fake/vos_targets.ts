import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { targetTag, type Endpoint, type RpcDef, type RpcHandler, type RpcReply } from '@daos/cart';
import { DaosError, Hlc, uuidGenerate } from '@daos/common';
import type { DsContHandle } from '@daos/container/ds';
import { Dtx, type DtxHost, type DtxParticipant, type DtxPlace, type DtxShard } from '@daos/dtx/ds';
import type { Xstream } from '@daos/engine';
import { fileSystemSpaceSync, systemClock } from '@daos/gurt';
import { vosDtxActive, vosPoolCreate, vosPoolOpen, type VosContainer, type VosPool } from '@daos/vos';

import { serveEncoding } from '../../src/ds/ec/encode/serve.js';
import type { GroupHost } from '../../src/ds/ec/encode/group_shards.js';
import { serveObjects } from '../../src/ds/index.js';
import { serveRepairs } from '../../src/ds/repair/serve_repairs.js';

const MIB = 1024 * 1024;
const POOL = uuidGenerate();
const CONTAINER = uuidGenerate();
const HANDLE = uuidGenerate();

/** Looks at a call on its way; what it throws, the caller gets. */
export type OnCall = (name: string, to: number, dataBytes?: number) => void | Promise<void>;

/** One target: the object service and transactions on a shard on disk. */
class VosTarget {
  dtx!: Dtx;
  container!: VosContainer;
  /** For what encodes stripes here. */
  groupHost!: GroupHost;
  pool!: VosPool;
  private served!: ReturnType<typeof serveObjects>;
  private readonly handlers = new Map<unknown, RpcHandler<never, unknown>>();

  constructor(
    private readonly system: VosTargets,
    readonly index: number,
    private readonly dir: string,
  ) {}

  get rank(): number {
    return this.system.hasOneRank ? 0 : this.index;
  }

  private get target(): number {
    return this.system.hasOneRank ? this.index : 0;
  }

  private get hlc(): Hlc {
    return this.system.clockOf(this.index);
  }

  async create(): Promise<void> {
    await vosPoolCreate({ dir: this.dir, uuid: POOL, scmBytes: 16 * MIB, nvmeBytes: 16 * MIB });
    const pool = await vosPoolOpen({ dir: this.dir, uuid: POOL });
    await pool.containerCreate(CONTAINER);
    await pool.close();
    await this.start();
  }

  async start(): Promise<void> {
    const { index, system, handlers, hlc } = this;
    this.pool = await vosPoolOpen({ dir: this.dir, uuid: POOL, now: () => hlc.get() });
    const container = this.pool.containerOpen(CONTAINER);
    this.container = container;
    this.dtx = new Dtx(this.host(hlc));
    const found: DsContHandle = {
      handle: HANDLE,
      poolUuid: POOL,
      containerUuid: CONTAINER,
      canRead: true,
      isRefused: false,
      isPoolReadOnly: false,
      get poolMapVersion() {
        return system.mapVersion;
      },
      get checksum() {
        return system.checksum;
      },
      container,
      get canWrite() {
        return system.canWrite;
      },
    };
    const cart = {
      call: async (to: Endpoint, rpc: RpcDef<unknown, unknown>, input: unknown, { data = [] }: { data?: readonly Uint8Array[] } = {}) =>
        system.call(
          system.indexOf({ rank: to.rank, target: to.tag - targetTag(0) }),
          rpc,
          input,
          Buffer.concat(data),
          system.at(index).rank,
        ),
    };
    const xs = {
      kind: 'target',
      target: this.target,
      hlc,
      engine: { rank: this.rank },
      tls: () => this.dtx,
      cart,
      handle: (rpc: unknown, handler: RpcHandler<never, unknown>) => void handlers.set(rpc, handler),
    } as unknown as Xstream;
    const served = (this.served = serveObjects(xs, () => found));
    served.metrics.addPool(POOL);
    serveEncoding(served, async (_pool, _container, work) => work(this.container));
    serveRepairs(served, async (_pool, _container, work) => work(this.container));
    this.groupHost = {
      pool: POOL,
      rank: this.rank,
      target: this.target,
      dtx: this.dtx,
      now: () => hlc.get(),
      call: async (to, rpc, input, options) => {
        const { output, data = [] } = await cart.call(to, rpc as never, input, options as { data?: readonly Uint8Array[] });
        return { output: output as never, data: Buffer.concat(data) };
      },
    };
    this.dtx.opened({ pool: POOL, container: CONTAINER });
  }

  /** Stops in order. */
  async stop(): Promise<void> {
    this.served.deposits.close();
    await this.dtx.close();
    this.container.close();
    await this.pool.close();
  }

  async serve<Req, Rep>(rpc: RpcDef<Req, Rep>, input: Req, data: Uint8Array, srcRank: number | undefined): Promise<RpcReply<Rep>> {
    const handler = this.handlers.get(rpc) as RpcHandler<Req, Rep> | undefined;
    if (!handler) throw new DaosError('UNREG', `nobody serves ${rpc.name}`);
    return handler({
      input,
      dataLength: data.length,
      data: () => data,
      timeLeftMs: () => 1000,
      hlc: this.hlc.get(),
      srcRank,
      tag: 0,
      peer: 'test',
    });
  }

  private host(hlc: Hlc): DtxHost {
    const { system, index } = this;
    const peer = async (name: string, to: DtxParticipant): Promise<Dtx> => {
      const target = system.indexOf(to);
      await system.onCall(name, target);
      return system.at(target).dtx;
    };
    const shard: DtxShard = {
      get newestForgotten() {
        return container().query().dtxNewestForgotten;
      },
      dtxOpen: () =>
        [...vosDtxActive(container())]
          .filter(({ isPrepared }) => isPrepared)
          .map(({ id, epoch, isReindexed, isCommittable, membership }) => ({
            id,
            epoch,
            isReindexed,
            isCommitted: isCommittable,
            participants: participantsOf(membership.bytes),
          })),
      dtxCommit: (ids) => container().dtxCommit(ids),
      dtxAbort: (id, epoch) => container().dtxAbort(id, epoch),
      dtxCheck: (id) => container().dtxCheck(id),
      dtxMarkCommittable: (id) => {
        container().dtxMarkCommittable(id);
      },
      flush: () => this.pool.flush(),
    };
    const container = (): VosContainer => this.container;
    return {
      clock: systemClock,
      now: () => hlc.get(),
      mapVersion: () => system.mapVersion,
      isHere: (one) => system.indexOf(one) === index,
      isUnclean: () => Promise.resolve(false),
      inService: (_place, participants) => Promise.resolve(participants),
      withShard: async <T>(_place: DtxPlace, work: (shard: DtxShard) => T | Promise<T>) => {
        while (!this.container.dtxReindexCommitted());
        return work(shard);
      },
      peers: {
        commit: async (to, place, ids) => (await peer('DTX_COMMIT', to)).commit(place, ids),
        abort: async (to, place, tried) => (await peer('DTX_ABORT', to)).abort(place, tried, system.mapVersion),
        check: async (to, place, tries) => (await peer('DTX_CHECK', to)).check(place, tries, system.mapVersion),
      },
    };
  }
}

function participantsOf(bytes: Uint8Array): DtxParticipant[] {
  const words = Array.from({ length: bytes.length / 4 }, (_, i) => Buffer.from(bytes).readUInt32BE(4 * i));
  return words.flatMap((rank, i) => (i % 3 === 0 ? [{ rank, target: words[i + 1] as number, shard: words[i + 2] as number }] : []));
}

const MEMORY_FOLDER = '/dev/shm';
const MEMORY_BYTES_MIN = 4 * 1024 * MIB;

/** In memory, when there is plenty: nobody waits for a disk. */
function testRoot(): string {
  try {
    const { freeBytes } = fileSystemSpaceSync(MEMORY_FOLDER);
    if (freeBytes >= MEMORY_BYTES_MIN) return MEMORY_FOLDER;
  } catch {
    // other systems have no such folder
  }
  return tmpdir();
}

/** Targets in one process, with shards in a temporary folder. They call each other directly. */
export class VosTargets {
  canWrite = true;
  mapVersion = 1;
  wallMs = (): number => Date.now();
  checksum: DsContHandle['checksum'];
  onCall: OnCall = () => undefined;
  /** Looks at a call that was served, before its caller hears of it. */
  onReply: OnCall = () => undefined;
  readonly place = { pool: POOL, handle: HANDLE, container: CONTAINER };
  private readonly targets: VosTarget[] = [];
  private readonly clocks: Hlc[] = [];

  private constructor(
    private readonly root: string,
    readonly hasOneRank: boolean,
  ) {}

  /** All targets belong to one rank, or each is the only one of its own. */
  static async create(count: number, { hasOneRank = true }: { readonly hasOneRank?: boolean } = {}): Promise<VosTargets> {
    const system = new VosTargets(await mkdtemp(join(testRoot(), 'obj-targets-')), hasOneRank);
    for (let i = 0; i < count; i++) {
      const target = new VosTarget(system, i, join(system.root, String(i)));
      await target.create();
      system.targets.push(target);
    }
    return system;
  }

  at(target: number): VosTarget {
    return this.targets[target] as VosTarget;
  }

  /** Ranks of one target each have one clock, so that epochs follow the order in which they are chosen. */
  clockOf(target: number): Hlc {
    return (this.clocks[this.hasOneRank ? target : 0] ??= new Hlc(() => this.wallMs()));
  }

  get ranks(): number[] {
    return this.hasOneRank ? [0] : this.targets.map(({ rank }) => rank);
  }

  indexOf({ rank, target }: { readonly rank: number; readonly target: number }): number {
    return this.hasOneRank ? target : rank;
  }

  /** `srcRank`: undefined for a client. */
  async call<Req, Rep>(target: number, rpc: RpcDef<Req, Rep>, input: Req, data: Uint8Array, srcRank?: number): Promise<RpcReply<Rep>> {
    await this.onCall(rpc.name, target, data.length);
    const reply = await this.at(target).serve(rpc, input, data, srcRank);
    await this.onReply(rpc.name, target);
    return reply;
  }

  /** Engines stop, and start again. */
  async restart(): Promise<void> {
    for (const target of this.targets) await target.stop();
    for (const target of this.targets) await target.start();
  }

  async remove(): Promise<void> {
    for (const target of this.targets) await target.stop();
    await rm(this.root, { recursive: true, force: true });
  }
}
