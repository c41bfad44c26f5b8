import { assert } from '@daos/gurt';

import { ReqType, type EngineModule } from '../../src/index.js';
import { HELLO } from '../sample_module.js';

/** Asserts what is not so when it is greeted, here or on a target. */
export const brokenInvariantModule: EngineModule = {
  name: 'broken_invariant',
  id: 42,
  version: 1,
  start(xs) {
    const check = (): void => assert(xs.target === 1000, 'two and two are five');
    xs.operation<undefined, void>('check', check);
    xs.handle(HELLO, async ({ input }) => {
      if (input.text === 'operation') await xs.onTarget(1, 'check', undefined);
      else if (input.text === 'background') await xs.sched.run({ name: 'check', type: ReqType.ANONYM }, async () => check()).wait();
      else check();
      return { output: { text: '', target: 0, rank: 0 } };
    });
    return {};
  },
};
