import { targetTag, type RpcCaller, type RpcDef } from '@daos/cart';
import { RelayCaller } from '@daos/cart/internal';
import { isDaosError, type Epoch } from '@daos/common';
import { dsContIsUnclean, dsContShard } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';
import { systemClock } from '@daos/gurt';
import { dsPoolChildLookup, POOL_CHILDREN, type PoolChildren } from '@daos/pool/ds';
import { vosDtxActive, DtxFlag, dtxIdEquals, type DtxId, type DtxStatus, type VosContainer } from '@daos/vos';

import { DTX_ABORT, DTX_CHECK, DTX_COMMIT, DTX_RELAY } from '../rpc.js';
import type { DtxHost, DtxMember, DtxPeers, DtxPlace, DtxShard, DtxStanding, OpenDtx } from './host.js';
import { participantsDecode, type DtxParticipant } from './participants.js';

/** Name of an operation on the system xstream, which knows the pools' maps. */
export const IN_SERVICE = 'dtx.inService';
export const MEMBERS = 'dtx.members';
export const IN_SERVICE_SINCE = 'dtx.inServiceSince';

export interface InServiceArgs {
  /** A target of this engine. */
  readonly asker: number;
  readonly pool: string;
  readonly participants: readonly DtxParticipant[];
}

/** An answer of another target needs no data to be moved. */
const PEER_TIMEOUT_MS = 5000;
/** The transactions of a container's shard in VOS. */
class VosDtxShard implements DtxShard {
  constructor(
    private readonly vos: VosContainer,
    readonly flush: () => Promise<void>,
  ) {}

  get newestForgotten(): Epoch {
    return this.vos.query().dtxNewestForgotten;
  }

  dtxOpen(among?: readonly DtxId[]): readonly OpenDtx[] {
    const open: OpenDtx[] = [];
    for (const dtx of vosDtxActive(this.vos)) {
      if (!dtx.isPrepared || dtx.has(DtxFlag.CORRUPTED)) continue;
      if (among && !among.some((id) => dtxIdEquals(id, dtx.id))) continue;
      const { id, epoch, membership, isReindexed, isCommittable, isWide, version } = dtx;
      const isCopy = dtx.has(DtxFlag.COPY);
      open.push({
        id,
        epoch,
        version,
        isCopy,
        isWide,
        isReindexed,
        isCommitted: isCommittable,
        participants: participantsDecode(membership),
      });
    }
    return open;
  }

  dtxCommit(ids: readonly DtxId[], keepsEntry?: boolean, hasTime?: boolean): Promise<number> {
    return this.vos.dtxCommit(ids, keepsEntry, hasTime);
  }

  dtxAbort(id: DtxId, epoch?: Epoch): Promise<void> {
    return this.vos.dtxAbort(id, epoch);
  }

  dtxCheck(id: DtxId, epoch?: Epoch): DtxStatus {
    return this.vos.dtxCheck(id, epoch);
  }

  dtxMarkCommittable(id: DtxId): void {
    this.vos.dtxMarkCommittable(id);
  }
}

/** The protocol's surroundings in a target xstream. */
export class TargetHost implements DtxHost {
  readonly clock = systemClock;
  readonly peers: DtxPeers = {
    commit: async (to, { pool, container }, ids) => {
      await this.call(to, DTX_COMMIT, { pool, container, ids }, to.rank === this.xs.engine.rank ? this.xs.cart : this.perEngine);
    },
    abort: async (to, place, tried) => {
      await this.call(to, DTX_ABORT, { ...place, ...tried, version: this.mapVersion(place) });
    },
    check: async (to, place, tries) => {
      const { standings } = await this.call(to, DTX_CHECK, { ...place, tries, version: this.mapVersion(place) });
      return standings as readonly DtxStanding[];
    },
  };

  private children: PoolChildren | undefined;
  private readonly perEngine: RpcCaller;

  constructor(private readonly xs: Xstream) {
    this.perEngine = new RelayCaller(xs.cart, DTX_RELAY, { areIdempotent: true });
  }

  now(): Epoch {
    return this.xs.hlc.get();
  }

  mapVersion({ pool }: DtxPlace): number {
    return (this.children ??= this.xs.tls(POOL_CHILDREN)).lookup(pool).mapVersion;
  }

  isHere({ rank, target }: DtxParticipant): boolean {
    return rank === this.xs.engine.rank && target === this.xs.target;
  }

  inService({ pool }: DtxPlace, participants: readonly DtxParticipant[]): Promise<readonly DtxParticipant[]> {
    return this.xs.onSystem<InServiceArgs, readonly DtxParticipant[]>(IN_SERVICE, { pool, participants, asker: this.xs.target });
  }

  members({ pool }: DtxPlace): Promise<readonly DtxMember[]> {
    return this.xs.onSystem<string, readonly DtxMember[]>(MEMBERS, pool);
  }

  inServiceSince({ pool }: DtxPlace): Promise<number | undefined> {
    return this.xs.onSystem<Omit<InServiceArgs, 'participants'>, number | undefined>(IN_SERVICE_SINCE, { pool, asker: this.xs.target });
  }

  async isUnclean({ pool, container }: DtxPlace): Promise<boolean> {
    try {
      return await dsContIsUnclean(this.xs, pool, container);
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return false;
      throw error;
    }
  }

  withShard<T>({ pool, container }: DtxPlace, work: (shard: DtxShard) => T | Promise<T>): Promise<T> {
    const flush = (): Promise<void> => dsPoolChildLookup(this.xs, pool).vos.flush();
    return dsContShard(this.xs, pool, container, async (vos) => {
      // what an earlier run has committed is known when it has been read
      while (!vos.dtxReindexCommitted()) await new Promise((resolve) => setImmediate(resolve));
      return work(new VosDtxShard(vos, flush));
    });
  }

  private async call<Req, Rep>(
    { rank, target }: DtxParticipant,
    rpc: RpcDef<Req, Rep>,
    input: Req,
    via: RpcCaller = this.xs.cart,
  ): Promise<Rep> {
    return (await via.call({ rank, tag: targetTag(target) }, rpc, input, { timeoutMs: PEER_TIMEOUT_MS })).output;
  }
}
