import { seededRandom, type Random } from '@daos/gurt';

import { S3Error } from '../src/errors.js';

const ROUNDS = 200;
export const PIECES = [...'<>&"\'/%+=?;:,-*0 \r\n\t\u0001é\u2028', '..', ']]>', '<!--', '&amp;', '%2F', '😀', '9999999999999999999999'];

export const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)]!;

export function mutate(random: Random, input: Buffer | string): Buffer {
  let bytes = Buffer.from(input);
  for (let edits = 1 + random.below(3); edits > 0; edits--) {
    const at = random.below(bytes.length + 1);
    const inserted = pick(random, [Buffer.alloc(0), random.bytes(1), Buffer.from(pick(random, PIECES))]);
    bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + pick(random, [0, 1, random.below(30)]))]);
  }
  return bytes;
}

/** Undefined when the input is refused with an error for the client. Any other exception fails the test. */
export function attempt<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}

/** Returns a function that defines a test of many rounds for each seed. */
export function fuzzer(seeds: readonly number[]) {
  return (name: string, check: (random: Random) => void): void => {
    it.each(seeds)(`${name}: DAOS_SEED=%d`, (seed) => {
      const random = seededRandom(seed);
      for (let round = 0; round < ROUNDS; round++) check(random);
    });
  };
}
