import { assert } from '@daos/gurt';

import { ReqType, type EngineModule } from '../../src/index.js';
import { HELLO } from '../sample_module.js';

function check(): void {
  assert(false, 'two and two are five');
}

export function checkAndCatch(): void {
  try {
    check();
  } catch {
    // as code that logs any error and retries
  }
}

/** Fails an assertion in the place that a greeting names. */
export const brokenInvariantModule: EngineModule = {
  name: 'broken_invariant',
  id: 42,
  version: 1,
  offload: { 'broken_invariant.check': checkAndCatch },
  start(xs) {
    xs.operation<undefined, void>('check', check);
    xs.handle(HELLO, async ({ input }) => {
      if (input.text === 'operation') await xs.onTarget(1, 'check', undefined);
      else if (input.text === 'background') await xs.sched.run({ name: 'check', type: ReqType.ANONYM }, async () => check()).wait();
      else if (input.text === 'caught in a helper') await xs.offload('broken_invariant.check', undefined);
      else if (input.text.startsWith('caught')) checkAndCatch();
      else check();
      return { output: { text: '', target: 0, rank: 0 } };
    });
    return {};
  },
};
