import { nsToHlc } from '@daos/common';
import { contModuleWith } from '@daos/container/ds';
import type { EngineModule } from '@daos/engine';

import { startRebuildEngine } from '../../src/ds/engine/serve.js';
import { startScrubEngine, startScrubTarget } from '../../src/ds/scrub/target/serve.js';
import { startRebuildTarget } from '../../src/ds/target/rebuild_target.js';

/** What engines do for leaders, without one of their own: the test leads. */
export const engineSideModule: EngineModule = {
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
    return { cleanup: () => engine.close() };
  },
};

/** Containers whose history is aggregated after a second instead of twenty, so that much of it is while data move. */
export const fastContModule = contModuleWith({
  gap: nsToHlc(1_000_000_000n),
  timing: { roundMs: 100, pressureRoundMs: 20 },
});
