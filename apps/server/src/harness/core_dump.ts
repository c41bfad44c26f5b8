import { writeFileSync } from 'node:fs';

import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';

/** Selects the memory mappings that core dumps contain (see core(5)). Engines inherit the filter of the server that starts them. */
export function setCoreDumpFilter(filter: number, log: ControlLog): void {
  try {
    writeFileSync('/proc/self/coredump_filter', `0x${filter.toString(16)}`);
  } catch (error) {
    log.notice(`core_dump_filter cannot be applied: ${errorMessage(error)}`);
  }
}
