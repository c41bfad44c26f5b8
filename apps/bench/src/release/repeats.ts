import { errorMessage } from '@daos/gurt';

import { inTurn } from './parts.js';
import type { PartName, PartResult } from './results.js';

export interface Repeats {
  readonly parts: readonly PartName[];
  readonly repeats: number;
  readonly signal: AbortSignal;
  measure(part: PartName, isReversed: boolean): Promise<PartResult>;
  /** Gets all repeats so far. */
  save(part: PartName, result: PartResult): void;
  warn(line: string): void;
}

/** Every other repeat runs backwards, so that a drift of the host's speed favors no system. Returns the parts that failed. */
export async function measureRepeats(plan: Repeats): Promise<PartName[]> {
  const failed = new Set<PartName>();
  const results = new Map<PartName, PartResult>();
  for (let repeat = 0; repeat < plan.repeats; repeat++) {
    const isReversed = repeat % 2 === 1;
    for (const part of inTurn(plan.parts, isReversed).filter((one) => !failed.has(one))) {
      try {
        const [result, before] = [await plan.measure(part, isReversed), results.get(part)];
        const all = {
          ...result,
          repeats: repeat + 1,
          busyCores: Math.max(result.busyCores, before?.busyCores ?? 0),
          seconds: result.seconds + (before?.seconds ?? 0),
          samples: [...(before?.samples ?? []), ...result.samples.map((sample) => ({ ...sample, repeat }))],
        };
        results.set(part, all);
        plan.save(part, all);
      } catch (error) {
        plan.signal.throwIfAborted();
        plan.warn(`${part} has failed: ${errorMessage(error)}`);
        failed.add(part);
      }
    }
  }
  return [...failed];
}
