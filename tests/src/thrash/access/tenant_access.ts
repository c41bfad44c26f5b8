import { basename, dirname } from 'node:path';

import type { Programs } from '../system/programs.js';
import { AS_TENANT, SECOND_POOL } from '../system/second_pool.js';
import type { Write } from './access.js';
import { ProgramAccess } from './program_access.js';

/** The library in a program of the second user. Its paths are `CONTAINER/FILE`, in the second pool. */
export class TenantAccess extends ProgramAccess {
  constructor(programs: Programs, checkout: string) {
    super('tenant', programs, ['library', checkout, SECOND_POOL], AS_TENANT);
  }

  override async read(paths: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    return (await Promise.all(paths.map((path) => this.call('read', [[basename(path)]], { container: dirname(path) })))).flat();
  }

  override write(write: Write): Promise<boolean> {
    return this.call('write', [{ ...write, path: basename(write.path) }], { container: dirname(write.path) });
  }

  override remove(path: string, syncs: boolean): Promise<void> {
    return this.call('remove', [basename(path), syncs], { container: dirname(path) });
  }
}
