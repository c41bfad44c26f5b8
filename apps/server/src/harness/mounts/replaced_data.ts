import { existsSync } from 'node:fs';
import { mkdir, readFile, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { replaceFile, syncFolder } from '@daos/gurt';

import { DATA_TIER, KEPT_NAME, type TierDirectory } from '../tier_directory.js';

/** Holds the UUID of the superblock that has replaced the one of the kept files. */
const SUCCESSOR = 'successor';

/**
 * The files of a data tier whose metadata tier was missing at `format --replace`. They are kept in a subdirectory, in case that disk is
 * mounted after all. Each step can be repeated after a crash: the label is the last entry to move in, and the first to move out.
 *
 * 1. `keep` moves them aside.
 * 2. `setSuccessor` names the new superblock, before that is written.
 * 3. `restoreFor` any other superblock moves them back, or `discard` deletes them.
 */
export class ReplacedData {
  readonly path: string;

  constructor(private readonly tier: TierDirectory) {
    this.path = join(tier.path, KEPT_NAME);
  }

  async keep(): Promise<void> {
    if (this.isComplete || !(await this.tier.isMarked())) return;
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    await move(await this.tier.ownEntries(), this.tier.path, this.path);
  }

  async setSuccessor(uuid: string): Promise<void> {
    if (existsSync(this.path)) await replaceFile(join(this.path, SUCCESSOR), uuid);
  }

  /** Undefined when nothing is kept. */
  successor(): Promise<string | undefined> {
    return readFile(join(this.path, SUCCESSOR), 'utf8').catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    });
  }

  async restoreFor(uuid: string): Promise<void> {
    if (!existsSync(this.path) || (await this.successor()) === uuid) return;
    if (this.isComplete) {
      await this.tier.clear();
      await move([DATA_TIER.mark], this.path, this.tier.path);
    }
    await move(await this.entries(), this.path, this.tier.path);
    await this.discard();
  }

  /** The successor goes last: without it, the rest would be restored. */
  async discard(): Promise<void> {
    if (!existsSync(this.path)) return;
    for (const name of await this.entries()) await rm(join(this.path, name), { recursive: true, force: true });
    await syncFolder(this.path);
    await rm(this.path, { recursive: true, force: true });
  }

  get isComplete(): boolean {
    return existsSync(join(this.path, DATA_TIER.mark));
  }

  private async entries(): Promise<string[]> {
    return (await readdir(this.path)).filter((name) => !name.startsWith(SUCCESSOR));
  }
}

async function move(names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) {
    await rename(join(from, name), join(to, name));
    await Promise.all([syncFolder(to), syncFolder(from)]);
  }
}
