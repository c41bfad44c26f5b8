import { drain, exclude } from './administrator/drain.js';
import { extend } from './administrator/extend.js';
import { replaceDisk } from './administrator/replace_disk.js';
import { resize } from './administrator/resize.js';
import { restartRank } from './administrator/restart_rank.js';
import { upgrade } from './administrator/upgrade.js';
import { upgradeServer } from './administrator/upgrade_server.js';
import { diskChanges } from './disks/changes.js';
import { diskLosses } from './disks/losses.js';
import { deviceFaults } from './faults/devices.js';
import { flipBits } from './faults/flip_bits.js';
import { diskFills, fullDisk } from './faults/full_disk.js';
import { fullPool } from './faults/full_pool.js';
import { hungGateway } from './faults/hung_gateway.js';
import { killHost } from './faults/kill_host.js';
import { processFaults } from './faults/processes.js';
import { tightQuota } from './faults/quota.js';
import type { Operation } from './operation.js';
import { clone } from './owner/clone.js';
import { increment } from './owner/increment.js';
import { rollback } from './owner/rollback.js';
import { snapshot } from './owner/snapshot.js';
import { bindingReaders } from './users/binding_readers.js';
import { dataSet } from './users/data_set.js';
import { hardLinks } from './users/hard_links.js';
import { interfaces } from './users/interfaces.js';
import { largeFile } from './users/large_file.js';
import { lifecycle } from './users/lifecycle.js';
import { lock } from './users/lock.js';
import { multipart } from './users/multipart.js';
import { openFile } from './users/open_file.js';
import { rawObjects } from './users/raw_objects.js';
import { renameDirectory } from './users/rename_directory.js';
import { tenant } from './users/tenant.js';
import { versions } from './users/versions.js';

export const OPERATIONS: readonly Operation[] = [
  ...[...interfaces, openFile, ...bindingReaders, lock, dataSet, versions, rawObjects],
  ...[largeFile, renameDirectory, hardLinks, multipart, lifecycle, tenant],
  ...[snapshot, rollback, increment, clone],
  ...[resize, ...[extend, drain, exclude, upgrade, upgradeServer, replaceDisk, restartRank].map(ofCluster)],
  ...[...processFaults, killHost, ...[...deviceFaults, fullDisk].map(ofCluster), flipBits, fullPool, tightQuota],
  ...[...diskLosses, ...diskChanges, diskFills, hungGateway],
];

/** With disks, `daos_local` manages the ranks and devices. */
function ofCluster(operation: Operation): Operation {
  return { ...operation, applies: (configuration) => !configuration.hasDisks && operation.applies?.(configuration) !== false };
}

export function operationNamed(name: string): Operation {
  const found = OPERATIONS.find((operation) => operation.name === name);
  if (!found) throw new Error(`there is no operation "${name}": choose from ${OPERATIONS.map((operation) => operation.name).join(', ')}`);
  return found;
}
