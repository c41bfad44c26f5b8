import { existsSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import { isNoRoom, isUuid } from '@daos/common';

import type { ServerPlan, SystemFolder } from '../folder.js';
import { readState, writeState } from '../state_file.js';

const STATE_FILE = 'storage_state';
/** From before a format until its engines have joined. No pool is created in between. */
const FORMATTING = 'formatting\n';
const IN_USE = 'in use\n';
const SUPERBLOCK = 'superblock';
/** `dmg system erase` renames the superblock to this, which permits a format. */
const ERASED_SUPERBLOCK = 'superblock.old';

/**
 * Decides whether a start may format. To a server, a disk that is not mounted looks like a new one; so the system's directory records,
 * outside the storage, that the storage is in use.
 */
export class LocalStorage {
  /** The directories of the engines. */
  private readonly engines: readonly string[];
  /** Those of each server's first engine, which hold the system database. */
  private readonly replicas: readonly string[];
  private readonly statePath: string;

  constructor(
    private readonly folder: SystemFolder,
    plan: readonly ServerPlan[],
  ) {
    this.engines = plan.flatMap(({ engines }) => engines).map((_, engine) => folder.engineStorage(engine));
    this.replicas = plan.map(({ engines }, server) => folder.engineStorage(server * engines.length));
    this.statePath = join(folder.dir, STATE_FILE);
  }

  /** Whether the system is new, was erased, or was interrupted in its first start. */
  get needsFormat(): boolean {
    if (this.engines.every((engine) => has(engine, SUPERBLOCK))) return false;
    const isErased = (engine: string): boolean => !has(engine, SUPERBLOCK) && has(engine, ERASED_SUPERBLOCK);
    if (this.engines.every(isErased)) return true;
    return !this.wasInUse && this.engines.every((engine) => isErased(engine) || !hasPools(engine));
  }

  /** Before the servers start. An interrupted format is repeated for all engines. */
  async beginFormat(): Promise<void> {
    await writeState(this.statePath, FORMATTING);
    for (const engine of this.engines.filter((each) => has(each, SUPERBLOCK)))
      renameSync(join(engine, 'scm', SUPERBLOCK), join(engine, 'scm', ERASED_SUPERBLOCK));
  }

  /** Returns the directories of the engines whose storage is missing. Throws unless the system is to start, and can, without them. */
  checkPresent(isDegraded: boolean): string[] {
    const missing = this.engines.filter((engine) => !has(engine, SUPERBLOCK));
    const hasQuorum = this.replicas.filter((engine) => !missing.includes(engine)).length > this.replicas.length / 2;
    if (missing.length === 0 || (isDegraded && hasQuorum)) return missing;
    const { dir } = this.folder;
    const ifLost = hasQuorum
      ? 'start with --degraded and refill it, which loses the data that has no copy on another engine'
      : `restore a copy of ${dir}, or use another --dir for a new system, which has none of the old data`;
    throw new Error(
      `the storage of the system in ${dir} is missing from ${missing.join(', ')}; nothing was formatted. ` +
        `Mount its disk, and start again. If it is lost, ${ifLost}`,
    );
  }

  async markInUse(): Promise<void> {
    await writeState(this.statePath, IN_USE).catch((error: unknown) => {
      // a system of an earlier release must start on a full disk
      if (!isNoRoom(error) || existsSync(this.statePath)) throw error;
    });
  }

  /** Releases before 0.7.0 kept no record, but their files show whether an engine has run. */
  private get wasInUse(): boolean {
    const { folder, statePath } = this;
    if (existsSync(statePath)) return readState(statePath) !== FORMATTING;
    // `connect` writes `env` too
    return [folder.engineLog(0), folder.s3Env, ...(folder.exists ? [folder.env] : [])].some((path) => existsSync(path));
  }
}

function has(engine: string, name: string): boolean {
  return existsSync(join(engine, 'scm', name));
}

function hasPools(engine: string): boolean {
  return [join(engine, 'scm'), join(engine, 'data')].some((tier) => existsSync(tier) && readdirSync(tier).some(isUuid));
}
