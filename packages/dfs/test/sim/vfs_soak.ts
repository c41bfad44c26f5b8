// Many seeds of the simulation of mounts: node dist/test/sim/vfs_soak.js FIRST COUNT
import { soak } from '@daos/simulation';

import { vfsScenario } from './vfs_scenario.js';

await soak(vfsScenario);
