import { setTimeout as sleep } from 'node:timers/promises';

/** Resolves when a condition holds, which is asked so often. The limit of the test ends a wait in vain. */
export async function until(condition: () => boolean | Promise<boolean>, everyMs = 10): Promise<void> {
  while (!(await condition())) await sleep(everyMs);
}
