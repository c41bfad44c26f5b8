import { assert, type Random } from '@daos/gurt';

export function pick<T>(random: Random, choices: readonly T[]): T {
  assert(choices.length > 0, 'there is something to pick');
  return choices[random.below(choices.length)] as T;
}
