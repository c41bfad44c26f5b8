import { VolumeCapability_AccessMode_Mode as Mode, type VolumeCapability } from '@daos/proto/csi/csi';

import { CsiError } from './status.js';

const FS_TYPES = ['', 'daos'];

/** Why a volume cannot be used like that; undefined when it can. */
export function capabilityFault({ mount, accessMode }: VolumeCapability): string | undefined {
  if (!mount) return 'a DAOS volume is a file system: set volumeMode to Filesystem';
  if (!FS_TYPES.includes(mount.fsType)) return `the file system type ${JSON.stringify(mount.fsType)} is not supported: remove fsType`;
  return accessMode?.mode ? undefined : 'the access mode is required';
}

export function checkCapability(capability: VolumeCapability): void {
  const fault = capabilityFault(capability);
  if (fault !== undefined) throw new CsiError('INVALID_ARGUMENT', fault);
}

export function isReaderOnly({ accessMode }: VolumeCapability): boolean {
  return accessMode?.mode === Mode.SINGLE_NODE_READER_ONLY || accessMode?.mode === Mode.MULTI_NODE_READER_ONLY;
}
