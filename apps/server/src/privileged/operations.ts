import { DaosError } from '@daos/common';
import { Semaphore } from '@daos/gurt';

import { blockDevicesOf, volumeDeviceOf, type Tiers } from '../config/tiers.js';
import { devicePathOf } from '../host/nvme.js';
import { bindToKernel, handOver, readSmartLog } from './devices.js';
import type { PrivilegedRequest } from './requests.js';
import { checkOnlyRootCanRedirect } from './trusted_path.js';
import { mountVolume } from './volumes.js';

const NOTHING = new Uint8Array(0);
/** Engines can share a volume. */
const changes = new Semaphore(1);

/** What a configuration lists. */
export interface Permits {
  readonly storage: readonly Pick<Tiers, 'scm' | 'data'>[];
  /** The user who gets the devices and file systems; undefined if that is the caller, root. */
  readonly owner: number | undefined;
}

/** Carries out a request as root. DER_NO_PERM for what is not listed. */
export async function carryOut(request: PrivilegedRequest, { storage, owner }: Permits): Promise<Uint8Array> {
  const volumes = storage.flatMap(({ scm }) => scm.volume ?? []);
  const dataDevices = storage.flatMap(({ data }) => blockDevicesOf(data));
  const devices = [...dataDevices, ...storage.flatMap(({ scm }) => volumeDeviceOf(scm) ?? [])];
  switch (request.op) {
    case 'mount':
    case 'format': {
      const volume = volumes.find(({ mount }) => mount === request.mount);
      if (!volume) throw notListed(request.mount, 'a mount point');
      return change(() => mountVolume(volume, { mayFormat: request.op === 'format', owner }));
    }
    case 'hand_over':
      if (!dataDevices.includes(request.device)) throw notListed(request.device, 'a data device');
      return change(() => handOver(request.device, owner ?? 0));
    case 'bind':
      if (!devices.includes(request.device)) throw notListed(request.device, 'a device');
      return change(() => bindToKernel(request.device));
    case 'smart_log':
      if (!devices.includes(request.device)) throw notListed(request.device, 'a device');
      if (owner !== undefined) checkOnlyRootCanRedirect(devicePathOf(request.device));
      return readSmartLog(request.device);
  }
}

async function change(run: () => Promise<void>): Promise<Uint8Array> {
  await changes.acquire();
  await run().finally(() => changes.release());
  return NOTHING;
}

function notListed(name: string, kind: string): DaosError {
  const remedy = 'daos_server and daos_server_helper must read the same file';
  return new DaosError('NO_PERM', `the configuration does not list ${JSON.stringify(name)} as ${kind}: ${remedy}`);
}
