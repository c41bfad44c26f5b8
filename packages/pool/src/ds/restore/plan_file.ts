import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { messageCodec } from '@daos/cart';
import { replaceFile, syncFolder } from '@daos/gurt';

import { RESTORE_PLAN_FIELDS, type RestorePlan } from '../../restore_rpc.js';

export const planCodec = messageCodec(RESTORE_PLAN_FIELDS);

/** The plan of an unfinished acceptance, in the pool's directory. The file's name carries the version of its format. */
export class PlanFile {
  private readonly path: string;

  constructor(private readonly directory: string) {
    this.path = join(directory, 'restore_v1');
  }

  async read(): Promise<RestorePlan | undefined> {
    return existsSync(this.path) ? planCodec.decode(await readFile(this.path)) : undefined;
  }

  write(plan: RestorePlan): Promise<void> {
    return replaceFile(this.path, planCodec.encode(plan));
  }

  async remove(): Promise<void> {
    await rm(this.path, { force: true });
    await syncFolder(this.directory);
  }
}
