import { readFileSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

const SECTOR_BYTES = 512n;
const PCI_ADDRESS = /^[\da-f]{4,}:[\da-f]{2}:[\da-f]{2}\.[0-7]$/;

/** The kernel's view of this host's hardware. Devices come and go and containers hide parts, so what cannot be read is absent. */
export class Sysfs {
  constructor(private readonly root = '/sys') {}

  /** Entries of a directory, with `sd2` before `sd10`. */
  list(directory: string): string[] {
    const names = orUndefined(() => readdirSync(join(this.root, directory))) ?? [];
    return names.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }

  read(file: string): string | undefined {
    return orUndefined(() => readFileSync(join(this.root, file), 'utf8').trim());
  }

  /** PCI address of the function that a device hangs on; undefined for a device that is not on a PCI bus. */
  pciAddress(device: string): string | undefined {
    const path = orUndefined(() => realpathSync(join(this.root, device)));
    return path?.split('/').findLast((part) => PCI_ADDRESS.test(part));
  }

  /** The kernel reports -1 where there is only one node. */
  numaNode(device: string): number {
    return Math.max(0, Number(this.read(`${device}/numa_node`) ?? 0));
  }

  /** Capacity of a block device. */
  sizeBytes(device: string): bigint {
    return BigInt(this.read(`${device}/size`) ?? 0) * SECTOR_BYTES;
  }
}

function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
