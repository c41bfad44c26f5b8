import { DaosError, isUuid } from '@daos/common';
import { RankSet, findFault, isLabel } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { errorMessage } from '@daos/gurt';
import { PoolCreateReq, PoolCreateResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import {
  FAULT_DATA_PLANE_NOT_STARTED,
  faultDuplicateLabel,
  faultInvalidRankCount,
  faultInvalidRanks,
  faultInvalidReplicaCount,
  faultNoPoolLabel,
  faultNoRanks,
  faultTooFewDomains,
} from '../../faults.js';
import type { RankUsage } from '../../system/capacity.js';
import { isCheckerEnabled } from '../../system/check_state.js';
import { countFaultDomains, encodeFaultDomains } from '../../system/fault_domain_tree.js';
import { isAvailable, type Member } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';
import { confirmReplacements } from '../../system/replacement.js';
import { refuseSuccessor, runningSuccession } from '../../system/succession.js';
import type { SystemDb } from '../../system/system_db.js';
import { isEngineAnswer } from '../engine_answer.js';
import { refuseDestroyedUuid, removePool } from './destroyed.js';
import { requireRoom, usagesOf } from './room.js';
import { hasDefaultSplit, largestPoolHint, requestedTierBytes, type TierBytes } from './size.js';
import { withSystemScrubbing } from '../system_scrub.js';

const CREATE_TIMEOUT_MS = 9 * 60_000;
/** So often is looked whether a pool that another server was creating is abandoned by now, and what could not be cleaned up is tried again. */
const ABANDONED_PERIOD_MS = 15_000;
const SERVICE_REPLICAS_MAX = 9;
const PROP_LABEL = 1;
const PROP_REDUNDANCY = 11;

/** Creates pools, one after another. A request with the UUID of a pool that exists answers with that pool. */
export class PoolCreator {
  private tail: Promise<unknown> = Promise.resolve();
  private readonly cleaning = new Set<string>();
  private readonly creating = new Set<string>();
  private cleanUpTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly context: ServerContext,
    private readonly periodMs = ABANDONED_PERIOD_MS,
  ) {}

  create(request: PoolCreateReq): Promise<PoolCreateResp> {
    const run = this.tail.then(() => this.createOne(request));
    this.tail = run.catch(() => undefined);
    return run;
  }

  private async createOne(request: PoolCreateReq): Promise<PoolCreateResp> {
    const db = this.context.ms.requireLeader();
    this.context.harness.requireStarted();
    if (!isUuid(request.uuid)) throw new DaosError('INVAL', `"${request.uuid}" is not a pool UUID`);
    const existing = db.state.poolByUuid(request.uuid);
    if (existing) return this.answerExisting(existing);
    refuseDestroyedUuid(db.state, request.uuid);
    const label = checkLabel(db, request);
    refuseSuccessor(db.state, request.ranks);
    const members = db.state.members.filter(({ rank }) => rank !== runningSuccession(db.state)?.successor);
    const usages = await this.chooseRanks(members, request);
    const ranks = [...usages.keys()];
    checkReplicas(request.numSvcReps, ranks.length);
    checkRedundancy(request, db.state.members, ranks);
    const tierBytes = await this.sizes(request, usages);
    const engineRequest: PoolCreateReq = {
      ...request,
      properties: withSystemScrubbing(request.properties, db.state.attributes),
      ranks,
      numRanks: 0,
      shareTiers: tierBytes[1] > 0n && (request.shareTiers ?? hasDefaultSplit(request)),
      totalBytes: 0n,
      tierRatio: [],
      tierBytes: [...tierBytes],
      faultDomains: encodeFaultDomains(db.state.members, ranks),
    };
    await this.context.harness.waitReadyClient();
    await confirmReplacements(db, ranks);
    const creator = this.context.ms.ownAddress;
    const uuid = request.uuid.toLowerCase();
    // Until the record says Ready: a clean-up in between would take the new pool for abandoned.
    this.creating.add(uuid);
    try {
      await db.addPool({ ...newRecord(uuid, label, ranks, tierBytes), creator });
      return await this.createOnEngines(db, engineRequest);
    } finally {
      this.creating.delete(uuid);
    }
  }

  /** A pool that is not ready is what a crash or a lost call left behind: it is cleaned up, and the caller tries again. */
  private answerExisting(pool: PoolRecord): PoolCreateResp {
    if (pool.state !== 'Ready') {
      this.cleanUpLater(pool);
      throw new DaosError('AGAIN', `pool ${pool.uuid} is ${pool.state}`);
    }
    return PoolCreateResp.fromPartial({
      svcLdr: pool.replicas[0] ?? 0,
      svcReps: [...pool.replicas],
      tgtRanks: [...pool.ranks],
      tierBytes: pool.tierBytes.map(BigInt),
    });
  }

  /** A rank without a working data device is chosen only by name. */
  private async chooseRanks(members: readonly Member[], request: PoolCreateReq): Promise<ReadonlyMap<number, RankUsage>> {
    const usages = await usagesOf(this.context, chooseMembers(members, request));
    const others = members.filter(({ rank }) => !usages.get(rank)?.isFaulty);
    const isFinal = request.ranks.length > 0 || others.length === members.length || !others.some(isAvailable);
    return isFinal ? usages : this.chooseRanks(others, request);
  }

  private async sizes(request: PoolCreateReq, byRank: ReadonlyMap<number, RankUsage>): Promise<TierBytes> {
    const { config } = this.context;
    const usages = [...byRank.values()];
    const hasData = usages.every((usage) => usage.data !== undefined);
    const [engine] = config.engines;
    const tierBytes = requestedTierBytes(request, {
      count: byRank.size,
      targets: engine?.targets ?? 1,
      hasData,
      hasRoles: engine?.hasRoles,
    });
    if (request.memRatio > 0 && request.memRatio !== 1) {
      this.context.log.notice(`--mem-ratio of pool ${request.uuid} has no effect: the page cache holds the metadata that is in use`);
    }
    await requireRoom(this.context, byRank, tierBytes, largestPoolHint(request, usages));
    return tierBytes;
  }

  private async createOnEngines(db: SystemDb, request: PoolCreateReq): Promise<PoolCreateResp> {
    let response: PoolCreateResp;
    try {
      const engine = await this.context.harness.readyClient();
      response = await engine.call(MgmtMethod.POOL_CREATE, PoolCreateReq, request, PoolCreateResp, {
        timeoutMs: CREATE_TIMEOUT_MS,
      });
    } catch (error) {
      await this.giveUp(db, request, error);
      if (findFault(error, FAULT_DATA_PLANE_NOT_STARTED)) {
        throw new DaosError('AGAIN', 'no engine of this server is ready', { cause: error });
      }
      throw error;
    }
    await db.updatePool(request.uuid, () => ({
      state: 'Ready',
      replicas: response.svcReps,
      tierBytes: response.tierBytes.length > 0 ? response.tierBytes.map(Number) : request.tierBytes.map(Number),
    }));
    this.context.log.info(`pool ${request.uuid} created on ranks ${new RankSet(request.ranks).toString()}`);
    return { ...response, tgtRanks: request.ranks };
  }

  /** An engine that answered has taken its parts away again; one that did not answer may still hold some. */
  private async giveUp(db: SystemDb, request: PoolCreateReq, error: unknown): Promise<void> {
    const pool = db.state.poolByUuid(request.uuid);
    if (isEngineAnswer(error) || findFault(error, FAULT_DATA_PLANE_NOT_STARTED)) await db.removePool(request.uuid);
    else if (pool) this.cleanUpLater(pool);
  }

  /** Removes what is left of a pool, in the background; the record goes when nothing is left. */
  cleanUpLater(pool: PoolRecord): void {
    if (this.cleaning.has(pool.uuid)) return;
    this.cleaning.add(pool.uuid);
    void this.cleanUp(pool)
      .catch((error: unknown) => {
        this.context.log.error(`cleaning up pool ${pool.uuid} failed: ${errorMessage(error)}`);
        // Its label and its space are taken until it is gone.
        this.lookAgainLater();
      })
      .finally(() => this.cleaning.delete(pool.uuid));
  }

  private async cleanUp(pool: PoolRecord): Promise<void> {
    await removePool(this.context, pool);
    this.context.log.notice(`pool ${pool.uuid}, which was ${pool.state}, was cleaned up`);
  }

  /** Pools that a crash left half made or half removed, from the leader. */
  cleanUpAll(): void {
    if (!this.context.ms.leads || isCheckerEnabled(this.context.ms.requireLeader().state)) return;
    const left = this.context.ms.requireLeader().state.pools.filter((pool) => pool.state !== 'Ready');
    const abandoned = left.filter((pool) => !this.mayBeInProgress(pool));
    for (const pool of abandoned) this.cleanUpLater(pool);
    if (abandoned.length < left.length) this.lookAgainLater();
  }

  private lookAgainLater(): void {
    this.cleanUpTimer ??= setTimeout(() => {
      this.cleanUpTimer = undefined;
      this.cleanUpAll();
    }, this.periodMs).unref();
  }

  /** This server is creating it; or the one that led before, if an engine runs there that was at work on it. */
  private mayBeInProgress({ state, uuid, creator, lastUpdate }: PoolRecord): boolean {
    if (state !== 'Creating') return false;
    const { ms } = this.context;
    if (creator === ms.ownAddress) return this.creating.has(uuid);
    const begunMs = Date.parse(lastUpdate);
    if (Date.now() - begunMs >= CREATE_TIMEOUT_MS) return false;
    const { members } = ms.requireLeader().state;
    return members.some((member) => member.address === creator && isAvailable(member) && Date.parse(member.lastUpdate) <= begunMs);
  }
}

function newRecord(uuid: string, label: string, ranks: readonly number[], tierBytes: TierBytes): PoolRecord {
  return {
    uuid: uuid.toLowerCase(),
    label,
    state: 'Creating',
    replicas: [],
    replicasVersion: 0,
    ranks,
    tierBytes: tierBytes.map(Number),
    lastUpdate: new Date().toISOString(),
  };
}

function checkLabel(db: SystemDb, request: PoolCreateReq): string {
  const value = request.properties.find((property) => property.number === PROP_LABEL)?.value;
  const label = value?.$case === 'strval' ? value.value : '';
  if (label === '') throw faultNoPoolLabel();
  if (!isLabel(label)) throw new DaosError('INVAL', `invalid pool label "${label}"`);
  if (db.state.poolByLabel(label)) throw faultDuplicateLabel(label);
  return label;
}

/** Explicit ranks must all be available; else so many as asked for, at random, or all. */
function chooseMembers(members: readonly Member[], request: PoolCreateReq): readonly Member[] {
  const available = members.filter(isAvailable);
  if (request.ranks.length > 0) {
    const wanted = new RankSet(request.ranks);
    const missing = wanted.ranks.filter((rank) => !available.some((member) => member.rank === rank));
    if (missing.length > 0) throw faultInvalidRanks(new RankSet(missing).toString());
    return available.filter((member) => wanted.has(member.rank));
  }
  if (available.length === 0) throw faultNoRanks();
  if (request.numRanks === 0) return available;
  if (request.numRanks > available.length) throw faultInvalidRankCount(request.numRanks, available.length);
  return shuffled(available)
    .slice(0, request.numRanks)
    .sort((a, b) => a.rank - b.rank);
}

function shuffled<T>(items: readonly T[]): T[] {
  const keyed = items.map((item) => ({ item, key: Math.random() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}

function checkReplicas(wanted: number, rankCount: number): void {
  const max = Math.min(rankCount, SERVICE_REPLICAS_MAX);
  if (wanted > max) throw faultInvalidReplicaCount(max);
}

function checkRedundancy(request: PoolCreateReq, members: readonly Member[], ranks: readonly number[]): void {
  const value = request.properties.find((property) => property.number === PROP_REDUNDANCY)?.value;
  if (value?.$case !== 'numval') return;
  const domains = countFaultDomains(members, ranks);
  if (BigInt(domains) < value.value + 1n) throw faultTooFewDomains(domains, Number(value.value));
}
