import { DaosError } from '@daos/common';

/** What became of a collective operation on one target. */
export type TargetOutcome<R> =
  | { readonly target: number; readonly status: 'done'; readonly result: R }
  /** Its bit is clear: counts as success. */
  | { readonly target: number; readonly status: 'skipped' }
  /** The operation failed there, or could not be begun. */
  | { readonly target: number; readonly status: 'failed'; readonly error: Error };

export interface CollectiveOptions<R> {
  /** Target t takes part when bit t % 8 of byte t / 8 is set; targets beyond its end do not. Default: all take part. */
  readonly bitmap?: Uint8Array;
  /** Called for each target in order, the skipped ones too, when all have finished. */
  readonly reduce?: (outcome: TargetOutcome<R>) => void;
}

/**
 * Runs `run` for every target that takes part, all at once, and waits for all. Then throws the error of the first
 * failing target in target order, whatever failed first. DER_CANCELED when there are no targets.
 */
export async function runCollective<R>(
  targetCount: number,
  run: (target: number) => Promise<R>,
  { bitmap, reduce }: CollectiveOptions<R> = {},
): Promise<TargetOutcome<R>[]> {
  if (targetCount === 0) throw new DaosError('CANCELED', 'there are no targets to run on');
  const takesPart = (target: number): boolean => !bitmap || hasTarget(bitmap, target);
  const outcomes = await Promise.all(Array.from({ length: targetCount }, (_, target) => outcomeOf(target, takesPart, run)));
  if (reduce) for (const outcome of outcomes) reduce(outcome);
  for (const outcome of outcomes) if (outcome.status === 'failed') throw outcome.error;
  return outcomes;
}

/**
 * A bitmap of all targets but the listed ones. DER_INVAL for one that there is not.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function targetBitmap(targetCount: number, excluded: Iterable<number> = []): Uint8Array {
  const bitmap = new Uint8Array(Math.ceil(targetCount / 8));
  for (let target = 0; target < targetCount; target++) flip(bitmap, target);
  for (const target of new Set(excluded)) {
    if (!(Number.isInteger(target) && target >= 0 && target < targetCount)) {
      throw new DaosError('INVAL', `target ${target} does not exist (target count ${targetCount})`);
    }
    flip(bitmap, target);
  }
  return bitmap;
}

function hasTarget(bitmap: Uint8Array, target: number): boolean {
  return ((bitmap[target >> 3] ?? 0) & (1 << (target & 7))) !== 0;
}

function flip(bitmap: Uint8Array, target: number): void {
  const at = target >> 3;
  bitmap[at] = (bitmap[at] as number) ^ (1 << (target & 7));
}

async function outcomeOf<R>(
  target: number,
  takesPart: (target: number) => boolean,
  run: (target: number) => Promise<R>,
): Promise<TargetOutcome<R>> {
  if (!takesPart(target)) return { target, status: 'skipped' };
  try {
    return { target, status: 'done', result: await run(target) };
  } catch (error) {
    return { target, status: 'failed', error: error instanceof Error ? error : new Error(String(error)) };
  }
}
