import type { Endpoint } from '@daos/cart';
import { DaosError } from '@daos/common';
import { RankSet, RankSetError } from '@daos/control';

/**
 * Parses `RANKS:TAGS[;RANKS:TAGS...]`, e.g. `0-3,7:0,2`: every rank with every tag, without duplicates. Throws
 * DER_INVAL with the offending part.
 */
export function endpointsParse(text: string): Endpoint[] {
  const found = new Map<string, Endpoint>();
  for (const part of text.split(';').filter((each) => each !== '')) {
    const [ranks, tags, ...rest] = part.split(':');
    if (!ranks || !tags || rest.length > 0) throw bad(text, `"${part}" is not RANKS:TAGS`);
    for (const rank of numbers(text, ranks)) {
      for (const tag of numbers(text, tags)) found.set(`${rank}:${tag}`, { rank, tag });
    }
  }
  if (found.size === 0) throw bad(text, 'no endpoints specified');
  return [...found.values()];
}

function numbers(text: string, part: string): RankSet {
  try {
    return RankSet.parse(part);
  } catch (error) {
    if (error instanceof RankSetError) throw bad(text, error.message);
    throw error;
  }
}

function bad(text: string, why: string): DaosError {
  return new DaosError('INVAL', `endpoints "${text}": ${why}; expected e.g. 0-3:0,2`);
}
