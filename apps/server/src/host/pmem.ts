import { Sysfs } from '@daos/control';

export interface PmemNamespace {
  /** Such as `pmem0`. */
  readonly blockdev: string;
  readonly numaNode: number;
  readonly sizeBytes: bigint;
}

/** The namespaces of persistent memory that the kernel has block devices for. */
export function pmemNamespaces(sys = new Sysfs()): PmemNamespace[] {
  return sys
    .list('block')
    .filter((name) => name.startsWith('pmem'))
    .map((name) => ({ blockdev: name, numaNode: sys.numaNode(`block/${name}/device`), sizeBytes: sys.sizeBytes(`block/${name}`) }));
}
