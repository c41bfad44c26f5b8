import { contentOf, eraseLabelsCommand, type DeviceContent, type RawDevice } from '@daos/bio/internal';
import { isDaosError } from '@daos/common';

/** Marks the file systems that a format has made. Those of the C DAOS have the label `daos`, and so are foreign. */
export const FILE_SYSTEM_LABEL = 'daos_metadata';

/** What a device that is not blank holds. */
export interface Occupant {
  readonly kind: 'metadata' | 'data' | 'foreign';
  readonly description: string;
  readonly eraseCommand: string;
}

export function isOwnFileSystem(content: DeviceContent | undefined): boolean {
  return content?.type === 'ext4' && content.label === FILE_SYSTEM_LABEL;
}

/** Undefined for a blank device. `blkid` alone cannot decide that: it knows neither our data devices nor those of SPDK. */
export async function occupantOf(device: RawDevice): Promise<Occupant | undefined> {
  const { path } = device;
  const content = await contentOf(path);
  if (content) {
    const eraseCommand = `wipefs --all ${path}`;
    if (isOwnFileSystem(content)) return { kind: 'metadata', description: 'the metadata tier of an engine', eraseCommand };
    return { kind: 'foreign', description: content.description, eraseCommand };
  }
  const eraseCommand = eraseLabelsCommand(path);
  try {
    const label = await device.readLabel();
    return label && { kind: 'data', description: `the data tier of engine ${label.engine}`, eraseCommand };
  } catch (error) {
    if (!isDaosError(error, 'DF_INVAL', 'DF_INCOMPT')) throw error;
    return { kind: error.der === 'DF_INVAL' ? 'data' : 'foreign', description: `data (${error.detail})`, eraseCommand };
  }
}
