import { constants } from 'node:fs';
import { access, open, readFile, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { isDaosError, isNoRoom, pause } from '@daos/common';
import { lackOfRoom } from '@daos/common/internal';
import { errorMessage } from '@daos/gurt';

import {
  ASIDE_NAME,
  ENGINE_NAME,
  LABEL_NAME,
  REPLACED_NAME,
  decodeLabel,
  labelPath,
  type Label,
  type Member,
  type Membership,
} from './label.js';

/** Longer than a disk takes to spin up. */
const RESPONSE_MS_MAX = 30_000;
/** What an empty file system has, and what an interrupted first write of a label leaves. */
const IGNORED_NAMES = ['lost+found', '.zfs', `${LABEL_NAME}.new`, `${LABEL_NAME}.tmp`];
/** On the survivors while the servers resume from them: the generation of the labels at that time. */
export const RESUME_NAME = 'resuming';
const OWN_NAMES = [LABEL_NAME, ENGINE_NAME, REPLACED_NAME, ASIDE_NAME, RESUME_NAME];
/** A hung disk must not occupy one thread of the pool after another. */
const inspections = new Map<string, Promise<Probe>>();
const writes = new Map<string, Promise<string | undefined>>();
const allocations = new Map<string, Promise<string | undefined>>();
export const ENDANGERED =
  'it has data that --accept-loss gave up. Before you replace it, copy that from a start of the lost disks with another --dir';
export const SILENT = 'it does not respond';

/** What a directory holds. */
export interface Probe {
  readonly path: string;
  /** `remains`: files of a disk, without a valid label. `occupied`: other files. */
  readonly content: 'absent' | 'empty' | 'disk' | 'remains' | 'occupied' | 'unusable';
  readonly label?: Label | undefined;
  /** See `ASIDE_NAME`. */
  readonly isAside?: boolean;
  /** See `RESUME_NAME`. */
  readonly resumingAt?: number | undefined;
  /** Why no engine can start from it. */
  readonly problem?: string;
  /** Of the engine's directory. They tell a disk from its copy. */
  readonly storage?: { readonly identity: string; readonly createdMs: number };
}

/** Never rejects, and writes nothing. */
export function probe(path: string, timeoutMs = RESPONSE_MS_MAX): Promise<Probe> {
  return within(timeoutMs, shared(inspections, path, inspect), { path, content: 'unusable', problem: SILENT });
}

/** Why a disk stores nothing. A probe misses that, because the page cache outlives the device. */
export function writeProblem(path: string, timeoutMs = RESPONSE_MS_MAX): Promise<string | undefined> {
  return within(timeoutMs, shared(writes, path, touch), SILENT);
}

/** Why a disk takes no new file: it is full, or `SILENT`. */
export function roomProblem(path: string, timeoutMs: number): Promise<string | undefined> {
  return within(timeoutMs, shared(allocations, path, lackOfRoom), SILENT);
}

export function within<T>(timeoutMs: number, work: Promise<T>, otherwise: T): Promise<T> {
  const over = new AbortController();
  return Promise.race([work, pause(timeoutMs, over.signal).then(() => otherwise)]).finally(() => over.abort());
}

function shared<T>(running: Map<string, Promise<T>>, path: string, begin: (path: string) => Promise<T>): Promise<T> {
  const work = running.get(path) ?? begin(path).finally(() => running.delete(path));
  running.set(path, work);
  return work;
}

async function touch(path: string): Promise<string | undefined> {
  try {
    await using file = await open(labelPath(path), 'r+');
    await file.utimes(new Date(), new Date());
    await file.sync();
    return undefined;
  } catch (error) {
    return isNoRoom(error) ? undefined : describeFailure(error);
  }
}

/** Why the directory cannot serve as `member`. */
export function problemOf({ generation }: Pick<Membership, 'generation'>, member: Member, found: Probe | undefined): string | undefined {
  if (!found) return 'it is in none of the given directories';
  if (found.content !== 'disk') return found.problem;
  if (found.label?.disk !== member.id) return 'it holds another disk, or one that was replaced';
  // Its server would discard its copy of the system database, without which the lost disks cannot start alone.
  if (member.hasLostData) return ENDANGERED;
  // Its copy of the system database would take the place of the newer ones.
  if (found.resumingAt === found.label.membership.generation && found.resumingAt < generation)
    return 'it is outdated, because a resume from it was interrupted, and the other disks have run since';
  return member.state === 'new' ? undefined : found.problem;
}

async function inspect(path: string): Promise<Probe> {
  let label: Label | undefined;
  try {
    const names = (await readdir(path)).filter((name) => !IGNORED_NAMES.includes(name));
    if (names.includes(LABEL_NAME)) label = decodeLabel(await readFile(labelPath(path), 'utf8'));
    await access(path, constants.W_OK);
    const resumingAt = names.includes(RESUME_NAME) ? Number(await readFile(join(path, RESUME_NAME), 'utf8')) : undefined;
    if (label) return { path, content: 'disk', label, resumingAt, ...(await inspectStorage(join(path, ENGINE_NAME))) };
    if (names.length === 0) return { path, content: 'empty', problem: 'it is empty' };
    const other = names.find((name) => !OWN_NAMES.includes(name));
    if (other === undefined) return { path, content: 'remains', problem: `its label ${LABEL_NAME} is missing` };
    return { path, content: 'occupied', problem: `it holds other files, such as ${JSON.stringify(other)}` };
  } catch (error) {
    if (isDaosError(error)) return { path, content: error.der === 'DF_INVAL' ? 'remains' : 'unusable', problem: error.detail };
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { path, content: 'absent', problem: 'it does not exist' };
    return { path, content: 'unusable', label, problem: describeFailure(error) };
  }
}

async function inspectStorage(engine: string): Promise<Pick<Probe, 'storage' | 'problem'>> {
  try {
    for (const part of ['scm/superblock', 'data']) await access(join(engine, part));
    const { dev, ino, birthtimeMs } = await stat(engine, { bigint: true });
    return { storage: { identity: `${dev}:${ino}`, createdMs: Number(birthtimeMs) } };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return { problem: 'its storage is incomplete' };
  }
}

export function describeFailure(error: unknown): string {
  switch ((error as NodeJS.ErrnoException).code ?? '') {
    case 'EROFS':
      return 'it is read-only';
    case 'EIO':
      return 'it fails with I/O errors';
    case 'ENOTDIR':
      return 'it is not a directory (a device needs a mounted file system)';
    case 'EACCES':
      return `the user with ID ${process.geteuid?.()} has no access to it (hand it over with chown -R)`;
    default:
      return errorMessage(error);
  }
}
