import type { EngineModule } from '@daos/engine';

import { startRebuildEngine } from './engine/serve.js';
import { startRebuildLeader } from './leader/extension.js';
import { startScrubLeader } from './scrub/leader/extension.js';
import { startScrubEngine, startScrubTarget } from './scrub/target/serve.js';
import { startRebuildTarget } from './target/rebuild_target.js';

/** Moves data after a pool's members have changed, and verifies it. Started after the modules of pools, containers, objects and transactions. */
export const rebuildModule: EngineModule = {
  name: 'rebuild',
  id: 5,
  version: 5,
  start(xs) {
    if (xs.kind === 'target') {
      startScrubTarget(xs);
      startRebuildTarget(xs);
      return {};
    }
    const engine = startRebuildEngine(xs);
    startScrubEngine(xs);
    startScrubLeader(xs);
    startRebuildLeader(xs);
    return { cleanup: () => engine.close() };
  },
};
