import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, statSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { DaosError, isDaosError, isUuid } from '@daos/common';
import { syncFolder } from '@daos/gurt';
import { z } from 'zod';

const FOLDER = 'snapshots';
const META_FILE = 'meta.json';
const STATE_FILE = 'state.json';
const KEPT = 2;
/** A running server can remove the newest snapshot between the listing and the read. */
const READ_TRIES_MAX = 3;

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

/** A verified snapshot in memory. */
export interface Snapshot {
  readonly meta: SnapshotMeta;
  readonly state: Uint8Array;
}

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
    return listSnapshots(this.dir);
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
    const temporary = join(this.dir, 'new.tmp');
    const meta: SnapshotMeta = { formatVersion: 1, ...about, time: new Date().toISOString(), sha256: digest(state) };
    await rm(temporary, { recursive: true, force: true });
    await mkdir(this.dir, { recursive: true, mode: 0o700 });
    await writeSnapshot(temporary, { meta, state });
    await this.retireOthers(about);
    const final = join(this.dir, name);
    await rm(final, { recursive: true, force: true });
    await rename(temporary, final);
    // before older ones go
    await syncFolder(this.dir);
    for (const old of this.list().slice(0, -KEPT)) await rm(old, { recursive: true, force: true });
  }

  /** Snapshots from before a restore can have higher versions than the current database, and would displace its snapshots. */
  private async retireOthers({ database, generation }: SnapshotSubject): Promise<void> {
    for (const path of this.list()) {
      const meta = readMeta(path);
      if (meta?.database !== database || meta.generation !== generation) await rename(path, `${path}.superseded-${Date.now()}`);
    }
  }
}

/** Writes a snapshot into a new directory, durably. DER_EXIST when the path exists. */
export async function writeSnapshot(directory: string, { meta, state }: Snapshot): Promise<void> {
  if (existsSync(directory)) throw new DaosError('EXIST', `${directory} already exists; specify a new directory`);
  await mkdir(dirname(directory), { recursive: true, mode: 0o700 });
  // not recursive, which reports a full disk as ENOENT
  await mkdir(directory, { mode: 0o700 });
  await writeFile(join(directory, STATE_FILE), state, { mode: 0o600, flush: true });
  await writeFile(join(directory, META_FILE), `${JSON.stringify(meta)}\n`, { mode: 0o600, flush: true });
  await syncFolder(directory);
  await syncFolder(dirname(directory));
}

/** Reads the newest snapshot at `path`: a snapshot, a directory of snapshots, or the directory of a replica. Throws as `readSnapshot`. */
export function readNewestSnapshot(path: string): Snapshot {
  for (let tries = 1; ; tries++) {
    try {
      return readSnapshot([...listSnapshots(path), ...listSnapshots(join(path, FOLDER))].at(-1) ?? path);
    } catch (error) {
      const isRemoved = isDaosError(error, 'NONEXIST') || (error as NodeJS.ErrnoException).code === 'ENOENT';
      if (!isRemoved || tries === READ_TRIES_MAX) throw error;
    }
  }
}

function listSnapshots(directory: string): string[] {
  if (!existsSync(directory) || !statSync(directory).isDirectory()) return [];
  return readdirSync(directory)
    .filter((name) => /^\d{16}$/.test(name))
    .sort()
    .map((name) => join(directory, name));
}

/** Undefined when the file is missing or damaged. */
function readMeta(directory: string): SnapshotMeta | undefined {
  const path = join(directory, META_FILE);
  return existsSync(path) ? metaSchema.safeParse(parseJson(readFileSync(path, 'utf8'))).data : undefined;
}

/** Reads a snapshot's folder. DER_NONEXIST when it is none, DER_DF_INVAL when a file of it is damaged. */
export function readSnapshot(folder: string): Snapshot {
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
