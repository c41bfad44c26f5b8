import { BioFile } from '@daos/bio';
import type { EngineModule } from '@daos/engine';
import type { DataOpener } from '@daos/vos';

import { startChildren } from './shard/child.js';
import { ENGINE_DEVICES, EngineDevices } from './devices/engine_devices.js';
import { startTargetDevice } from './devices/target_device.js';
import { leavePools } from './faults/leave.js';
import { serveShardRebuild } from './integrity/shard_rebuild.js';
import { ShardReopener } from './integrity/shard_reopen.js';
import { startShardRepair } from './integrity/shard_repair.js';
import { startShardUpgrade } from './level/shard_upgrade.js';
import { serveOwnTargets } from './membership/own_targets.js';
import { servePools } from './handlers.js';
import { serveLevels } from './level/serve.js';
import { serveFailureMaps } from './membership/serve_failure_maps.js';
import { POOL_SYSTEM, PoolSystem } from './system.js';

const openDirect: DataOpener = (path, device) => BioFile.open(path, { device, direct: true });

/** How the pool module works, where that is not the usual. For tests. */
export interface PoolModuleOptions {
  readonly openData?: DataOpener;
}

/** The pool module, with other than the usual settings. */
export function poolModuleWith({ openData }: PoolModuleOptions = {}): EngineModule {
  return {
    name: 'pool',
    id: 2,
    version: 7,
    startTarget(xs) {
      const children = startChildren(xs, openData ?? (xs.engine.dataTier?.isDirect ? openDirect : undefined));
      const device = startTargetDevice(xs, children);
      const repair = startShardRepair(xs, children);
      const reopener = new ShardReopener(xs, children);
      startShardUpgrade(xs, children);
      return {
        storedEpoch: () => children.storedEpoch(),
        cleanup: () => {
          repair.stop();
          reopener.stop();
          return children.stopAll();
        },
        fini: () => device.stop(),
      };
    },
    startSystem(xs) {
      const system = new PoolSystem(xs);
      const devices = new EngineDevices(system);
      xs.provide(ENGINE_DEVICES, devices);
      xs.provide(POOL_SYSTEM, system);
      servePools(system);
      serveOwnTargets(system);
      serveShardRebuild(system);
      serveLevels(system);
      serveFailureMaps(system);
      return {
        setup: async () => {
          await devices.open();
          await system.setup();
          await devices.applyState();
        },
        leave: () => leavePools(system),
        cleanup: () => system.cleanup(),
        fini: () => devices.close(),
      };
    },
  };
}

/** Pools: their storage on this engine's targets, and the services whose replicas are here. */
export const poolModule: EngineModule = poolModuleWith();
