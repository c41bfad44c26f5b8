import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, PoolMap, isDaosError, type Epoch, type Uuid } from '@daos/common';

import { POOL_RESTORE_SURVEY, RESTORE_RPC_MS, type RankImage } from '../../restore_rpc.js';
import type { PoolSystem } from '../system.js';
import { type Survey } from './plan.js';

export interface SurveyOptions {
  /** Not asked. */
  readonly absentRanks: readonly number[];
  /** An earlier survey. Each rank is judged by what all others remembered of it then. */
  readonly after?: Survey;
  readonly force?: boolean;
  readonly fences?: boolean;
}

/** Asks all ranks of a pool, including those that only a newer map names. DER_UNREACH unless all that take part reply. */
export async function surveyPool(
  system: PoolSystem,
  pool: Uuid,
  { absentRanks, after, fences = false, force = false }: SurveyOptions,
): Promise<Survey> {
  const known = after?.map ?? system.lookup(pool).map;
  if (!known) throw new DaosError('NONEXIST', `rank ${system.xs.engine.rank} has no map of pool ${pool}`);
  let map = known;
  const marks = highestMarks(after);
  const images = new Map<number, RankImage>();
  const failures = new Map<number, DaosError>();
  const ask = async (rank: number): Promise<void> => {
    const input = { pool, mapVersion: map.version, witnessed: marks.get(rank) ?? 0n, fences };
    const options = { timeoutMs: RESTORE_RPC_MS, signal: system.stopping.signal };
    try {
      const { output, data } = await system.caller.call({ rank, tag: TAG_SYSTEM }, POOL_RESTORE_SURVEY, input, options);
      images.set(rank, output);
      if (output.mapVersion > map.version) map = PoolMap.decode(data, output.mapVersion);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      failures.set(rank, error);
    }
  };
  const unasked = (): number[] => map.ranks().filter((rank) => !images.has(rank) && !failures.has(rank) && !absentRanks.includes(rank));
  while (unasked().length > 0) await Promise.all(unasked().map(ask));
  const emptyRanks: number[] = [];
  for (const [rank, error] of failures) {
    if (error.der === 'NONEXIST') emptyRanks.push(rank);
    else if (map.hasServingTarget(rank) || after?.images.has(rank)) throw missing(pool, rank, error);
  }
  return { map, images, emptyRanks, force };
}

function highestMarks(survey: Survey | undefined): Map<number, Epoch> {
  const marks = new Map<number, Epoch>();
  for (const [witness, { witnessed }] of survey?.images ?? []) {
    if (survey && !survey.map.hasServingTarget(witness)) continue;
    for (const { rank, mark } of witnessed) if (rank !== witness && mark > (marks.get(rank) ?? 0n)) marks.set(rank, mark);
  }
  return marks;
}

function missing(pool: Uuid, rank: number, cause: DaosError): DaosError {
  const remedy =
    cause.der === 'CSUM'
      ? 'restart it, which sets that replica aside, and repeat the command'
      : `start it, or give its data up with dmg system exclude --ranks=${rank}`;
  return new DaosError('UNREACH', `pool ${pool} needs rank ${rank} (${cause.message}): ${remedy}`, { cause });
}
