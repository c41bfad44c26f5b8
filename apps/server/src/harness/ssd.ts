import { basename } from 'node:path';

import type { NvmeController } from '../host/nvme.js';
import { parsePciAddress } from '../host/pci_address.js';

/** An NVMe device of an engine. */
export interface Ssd {
  readonly controller: NvmeController;
  /** Its entry of `EngineStorage.dataPaths`; undefined for the SSD of the metadata tier. */
  readonly path: string | undefined;
  /** The 512 bytes of log page 02h. */
  smartLog(): Promise<Uint8Array>;
}

/** The address for which a data path of class `nvme` stands; undefined for any other path. */
export function pciAddressOfLink(path: string): string | undefined {
  return /\/nvme\/\d+\/[^/]+$/.test(path) ? parsePciAddress(basename(path)) : undefined;
}
