import { DaosError, isUuid, type Uuid } from '@daos/common';

import type { DdbCommand } from '../command.js';
import { required } from '../place.js';
import type { DdbDevice } from '../pool/ddb_store.js';
import type { Session } from '../session.js';

const DB_PATH_DEFAULT = '/mnt/daos';
const NVME_CONF_DEFAULT = '/mnt/daos/daos_nvme.conf';

const smdSync: DdbCommand = {
  name: 'smd_sync',
  description: 'restore the device table (SMD) from the metadata on the devices',
  args: ['[nvme_conf]', '[db_path]'],
  async run(session, { args: [conf = NVME_CONF_DEFAULT, dbPath = DB_PATH_DEFAULT] }) {
    checkClosed(session.isOpen);
    const devices = await session.store.smdSync(conf, dbPath);
    session.print(`restored the device table in ${dbPath}`);
    printDevices(session, devices);
  },
};

const devList: DdbCommand = {
  name: 'dev_list',
  description: 'list the devices of a database',
  args: ['[db_path]'],
  async run(session, { args: [dbPath] }) {
    checkClosed(session.isOpen);
    printDevices(session, await session.store.devices(required(dbPath, 'database directory')));
  },
};

const devReplace: DdbCommand = {
  name: 'dev_replace',
  description: 'replace a device with a new one',
  args: ['[db_path]', '[old_dev]', '[new_dev]'],
  async run(session, { args: [dbPath, oldDevice, newDevice] }) {
    checkClosed(session.isOpen);
    const path = required(dbPath, 'database directory');
    const [from, to] = [deviceArgument('old_dev', oldDevice), deviceArgument('new_dev', newDevice)];
    if (from === to) throw new DaosError('INVAL', 'dev_replace: the old and new device are the same');
    await session.store.deviceReplace(path, from, to);
    session.print(`replaced device ${from} with ${to}`);
  },
};

const provMem: DdbCommand = {
  name: 'prov_mem',
  description: 'not needed: shards are opened in place, without an in-memory copy',
  args: ['[db_path]', '[tmpfs_mount]'],
  options: [{ flags: '-s, --tmpfs_size <gib>', description: 'ignored; accepted for compatibility' }],
  run() {
    throw new DaosError('NOTSUPPORTED', 'no memory needs to be provisioned: shards keep their metadata in files and are opened in place');
  },
};

export const DEVICE_COMMANDS: readonly DdbCommand[] = [smdSync, devList, devReplace, provMem];

function printDevices({ print }: Session, devices: readonly DdbDevice[]): void {
  for (const { uuid, state, targets } of devices) print(`Device: ${uuid}, state ${state}, targets ${targets.join(' ')}`);
}

/** These commands take the devices for themselves. */
function checkClosed(isOpen: boolean): void {
  if (isOpen) throw new DaosError('BUSY', 'a shard is open: close it first');
}

function deviceArgument(what: string, text: string | undefined): Uuid {
  if (text === undefined || !isUuid(text)) throw new DaosError('INVAL', `${what} "${text ?? ''}" is not the UUID of a device`);
  return text.toLowerCase();
}
