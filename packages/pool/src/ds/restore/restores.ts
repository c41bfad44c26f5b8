import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, hlcToUnixNs, pause, type Uuid } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';
import { ACCEPT_ROLLBACK } from '@daos/rdb';
import { RwLock } from '@daos/rsvc';

import { POOL_RESTORE_ACCEPT, POOL_RESTORE_BEGIN, RESTORE_RPC_MS, type RestorePlan } from '../../restore_rpc.js';
import type { PoolSystem } from '../system.js';
import { keptReplica, needsAcceptance, planRestore, suspectedRanks, withoutRanks, type Survey } from './plan.js';
import { PlanFile, planCodec } from './plan_file.js';
import { RestoreLeader } from './restore_leader.js';
import { surveyPool } from './survey.js';

export interface RollbackOptions {
  readonly dryRun: boolean;
  /** See `Survey`. */
  readonly force?: boolean;
  /** Ranks that the administrator has given up (`AdminExcluded`). All others are waited for, since a silent one may have the newest data. */
  readonly absentRanks: readonly number[];
}

export interface PoolRollback {
  readonly state: 'current' | 'rolledBack' | 'reconciling';
  /** `imageTimeMs`: the wall-clock time at which the storage last served the pool, or 0. */
  readonly ranks: {
    readonly rank: number;
    readonly state: 'current' | 'rolledBack' | 'diverged' | 'absent';
    readonly imageTimeMs: number;
  }[];
  /** Whose service replica is kept. */
  readonly serviceRank: number;
  /** Why reconciling is being retried. */
  readonly problem: string | undefined;
}

const RETRY_MS = 1000;
const log = getLogger('pool');

/** This engine's part in accepting the rollbacks of its pools; see docs/restore.md. */
export class PoolRestores {
  private readonly leaders = new Map<Uuid, RestoreLeader>();
  private readonly planning = new RwLock();
  private readonly beginning = new RwLock();

  constructor(private readonly system: PoolSystem) {}

  /** The unfinished acceptance that this rank leads. */
  leaderOf(pool: Uuid): RestoreLeader | undefined {
    const leader = this.leaders.get(pool);
    return leader?.isFinished ? undefined : leader;
  }

  isLeading(pool: Uuid): boolean {
    return this.leaderOf(pool) !== undefined;
  }

  async accept(pool: Uuid, { dryRun, absentRanks, force = false }: RollbackOptions): Promise<PoolRollback> {
    const { system } = this;
    const survey = await surveyPool(system, pool, { absentRanks, force, after: await surveyPool(system, pool, { absentRanks }) });
    const report = reportOf(pool, survey);
    if (dryRun || report.state === 'current') return report;
    const rank = Math.min(
      ...[...survey.images].flatMap(([one, { mapVersion }]) => (mapVersion > 0 && survey.map.hasServingTarget(one) ? [one] : [])),
    );
    const options = { timeoutMs: 3 * RESTORE_RPC_MS, signal: system.stopping.signal };
    await system.caller.call({ rank, tag: TAG_SYSTEM }, POOL_RESTORE_ACCEPT, { pool, absentRanks, force }, options);
    return { ...report, state: 'reconciling' };
  }

  /** Serves POOL_RESTORE_ACCEPT. */
  plan(pool: Uuid, absentRanks: readonly number[], force: boolean): Promise<void> {
    const { system } = this;
    const begin = async (rank: number, data: Uint8Array[]): Promise<void> => {
      const options = { data, timeoutMs: RESTORE_RPC_MS, signal: system.stopping.signal };
      await system.caller.call({ rank, tag: TAG_SYSTEM }, POOL_RESTORE_BEGIN, { pool, absentRanks }, options);
    };
    return this.planning.write(async () => {
      const first = await surveyPool(system, pool, { absentRanks, force });
      const { state, serviceRank } = reportOf(pool, first);
      if (state === 'reconciling') await begin(serviceRank, []);
      if (state !== 'rolledBack') return;
      const fenced = await surveyPool(system, pool, { absentRanks, force, after: first, fences: true });
      await begin(leadingRank(fenced) ?? keptReplica(fenced), [planCodec.encode(planRestore(fenced))]);
    });
  }

  /** Serves POOL_RESTORE_BEGIN. */
  begin(pool: Uuid, proposed: RestorePlan | undefined, absentRanks: readonly number[]): Promise<void> {
    return this.beginning.write(async () => {
      if (!proposed && !this.leaderOf(pool)?.plan.ranks.some(({ rank }) => absentRanks.includes(rank))) return;
      await this.leaders.get(pool)?.stop();
      const plan = this.leaderOf(pool)?.plan ?? proposed;
      try {
        if (plan) await this.fileOf(pool).write(withoutRanks(plan, absentRanks));
      } finally {
        await this.resume(pool);
      }
    });
  }

  /** Carries out the stored plan. False if there is none. */
  async resume(pool: Uuid): Promise<boolean> {
    const file = this.fileOf(pool);
    const plan = await file.read();
    if (!plan) return false;
    const leader = new RestoreLeader(this.system, pool, plan, file);
    this.leaders.set(pool, leader);
    leader.start();
    return true;
  }

  async stop(pool: Uuid): Promise<void> {
    await this.leaders.get(pool)?.stop();
    this.leaders.delete(pool);
  }

  /** This rank's storage of the pool has gone back in time. */
  detected(pool: Uuid): void {
    if (process.env[ACCEPT_ROLLBACK] === '1') void this.acceptUnattended(pool);
  }

  private async acceptUnattended(pool: Uuid): Promise<void> {
    const { signal } = this.system.stopping;
    for (let logged = ''; !signal.aborted && this.system.storageState(pool) === 'rolledBack'; await pause(RETRY_MS, signal)) {
      try {
        await this.accept(pool, { dryRun: false, absentRanks: [] });
        return;
      } catch (error) {
        if (errorMessage(error) !== logged) log.warn(`cannot accept the rollback of pool ${pool} yet: ${(logged = errorMessage(error))}`);
      }
    }
  }

  private fileOf(pool: Uuid): PlanFile {
    return new PlanFile(this.system.storage.dir(pool));
  }
}

function leadingRank({ images }: Survey): number | undefined {
  return [...images].find(([, { leading }]) => leading)?.[0];
}

function reportOf(pool: Uuid, survey: Survey): PoolRollback {
  const { map, images } = survey;
  const suspected = suspectedRanks(survey);
  const ranks = map.ranks().map((rank): PoolRollback['ranks'][number] => {
    const image = images.get(rank);
    if (!image) return { rank, state: 'absent', imageTimeMs: 0 };
    const time = suspected.get(rank) ?? image.servedUntil;
    const imageTimeMs = time ? Number(hlcToUnixNs(time) / 1_000_000n) : 0;
    return {
      rank,
      state: image.isDiverged ? 'diverged' : image.isRolledBack || suspected.has(rank) ? 'rolledBack' : 'current',
      imageTimeMs,
    };
  });
  const leader = leadingRank(survey);
  if (leader !== undefined) return { state: 'reconciling', ranks, serviceRank: leader, problem: images.get(leader)?.leading?.problem };
  const state = needsAcceptance(survey) ? 'rolledBack' : 'current';
  const unverified = [...images].find(([rank, { isVerified }]) => !isVerified && map.hasServingTarget(rank));
  if (state === 'current' && unverified)
    throw new DaosError('AGAIN', `rank ${unverified[0]} has not reached the service of pool ${pool} yet`);
  return { state, ranks, serviceRank: keptReplica(survey), problem: undefined };
}
