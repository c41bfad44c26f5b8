import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { DaosError, isUuid, type Uuid } from '@daos/common';

import { DeviceRole } from '../device/roles.js';
import type { SmdDb } from './smd_db.js';
import { smdDevAddTgt, smdDevList } from './smd_device.js';

/** Binds each unbound target to the device that holds its data files. That restores a lost SMD, whatever order the devices have now. */
export async function smdRecover(db: SmdDb, devices: readonly { readonly uuid: Uuid; readonly directory: string }[]): Promise<void> {
  const bound = new Set(smdDevList(db).flatMap(({ targets }) => targets));
  const found = new Map<number, Uuid>();
  for (const { uuid, directory } of devices) {
    for (const pool of (await readdir(directory)).filter(isUuid)) {
      for (const name of await readdir(join(directory, pool))) {
        const target = Number(/^vos-(\d+)\.data$/.exec(name)?.[1] ?? -1);
        if (target < 0 || bound.has(target)) continue;
        if ((found.get(target) ?? uuid) !== uuid) {
          throw new DaosError(
            'INVAL',
            `devices ${found.get(target)} and ${uuid} both hold data of target ${target}: remove the replaced one from bdev_list`,
          );
        }
        found.set(target, uuid);
      }
    }
  }
  db.transaction(() => found.forEach((uuid, target) => smdDevAddTgt(db, uuid, target, DeviceRole.DATA)));
}
