import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { DaosError, isUuid } from '@daos/common';
import { syncFolder } from '@daos/gurt';
import { z } from 'zod';

const FOLDER = 'snapshots';
const META_FILE = 'meta.json';
const STATE_FILE = 'state.json';
const KEPT = 2;

const metaSchema = z.object({
  formatVersion: z.literal(1),
  /** System database that it is of. */
  database: z.string().refine(isUuid, 'not a UUID'),
  generation: z.int().nonnegative(),
  /** Number of changes that it holds. */
  version: z.int().nonnegative(),
  /** RFC 3339. */
  time: z.string(),
  sha256: z.string(),
});

export type SnapshotMeta = Readonly<z.infer<typeof metaSchema>>;

/** What a caller says of a state; the rest of its `meta.json` follows from the state and the time. */
type SnapshotSubject = Omit<SnapshotMeta, 'formatVersion' | 'time' | 'sha256'>;

/**
 * Copies of the system database as plain files, for the day when every replica is lost: an administrator can copy such a
 * folder anywhere, and `daos_server ms restore` begins with it. The replicated log does not need them.
 */
export class SnapshotFolder {
  private readonly dir: string;
  private saving: Promise<void> | undefined;
  /** Came while another one was being written, and is written after it; a newer one takes its place. */
  private next: { readonly about: SnapshotSubject; readonly state: Uint8Array } | undefined;

  constructor(replicaFolder: string) {
    this.dir = join(replicaFolder, FOLDER);
  }

  /** Writes one and removes all but the last two. Resolves when the last one that was given is written. */
  save(about: SnapshotSubject, state: Uint8Array): Promise<void> {
    this.next = { about, state };
    this.saving ??= this.writeAll().finally(() => {
      this.saving = undefined;
    });
    return this.saving;
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await this.saving?.catch(() => undefined);
  }

  /** Folders of all snapshots, oldest first. */
  list(): string[] {
    if (!existsSync(this.dir)) return [];
    return readdirSync(this.dir)
      .filter((name) => /^\d+$/.test(name))
      .sort()
      .map((name) => join(this.dir, name));
  }

  private async writeAll(): Promise<void> {
    for (let one = this.next; one; one = this.next) {
      this.next = undefined;
      try {
        await this.write(one.about, one.state);
      } catch (error) {
        // A newer one makes up for it.
        if (!this.next) throw error;
      }
    }
  }

  private async write(about: SnapshotSubject, state: Uint8Array): Promise<void> {
    const name = String(about.version).padStart(16, '0');
    const temporary = join(this.dir, `${name}.tmp`);
    const meta: SnapshotMeta = { formatVersion: 1, ...about, time: new Date().toISOString(), sha256: digest(state) };
    await rm(temporary, { recursive: true, force: true });
    await mkdir(temporary, { recursive: true, mode: 0o700 });
    await writeFile(join(temporary, STATE_FILE), state, { mode: 0o600, flush: true });
    await writeFile(join(temporary, META_FILE), `${JSON.stringify(meta)}\n`, { mode: 0o600, flush: true });
    await syncFolder(temporary);
    const final = join(this.dir, name);
    await rm(final, { recursive: true, force: true });
    await rename(temporary, final);
    // before older ones go
    await syncFolder(this.dir);
    for (const old of this.list().slice(0, -KEPT)) await rm(old, { recursive: true, force: true });
  }
}

/** Reads a snapshot's folder. DER_NONEXIST when it is none, DER_DF_INVAL when a file of it is damaged. */
export function readSnapshot(folder: string): { meta: SnapshotMeta; state: Uint8Array } {
  const read = (name: string): Buffer => {
    const path = join(folder, name);
    if (!existsSync(path)) throw new DaosError('NONEXIST', `${folder} is not a system database snapshot: ${name} is missing`);
    return readFileSync(path);
  };
  const state = read(STATE_FILE);
  const parsed = metaSchema.safeParse(parseJson(read(META_FILE).toString()));
  if (!parsed.success) throw new DaosError('DF_INVAL', `${join(folder, META_FILE)} is damaged`);
  if (digest(state) !== parsed.data.sha256) throw new DaosError('DF_INVAL', `${join(folder, STATE_FILE)} is damaged`);
  return { meta: parsed.data, state };
}

function digest(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
