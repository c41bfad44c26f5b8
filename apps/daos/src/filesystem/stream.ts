import { fstatSync } from 'node:fs';

import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { DfsError, type Dfs, type DfsFile } from '@daos/dfs';
import { physicalPath } from '@daos/dfs/links';
import { encodeByteText } from '@daos/gurt';

import { namesDirectory, resolvePlace, type Place } from '../place.js';
import { SparseFile } from './copy/holes.js';
import { entryAt, entryFor, followPath, orMissing, type Entry } from './entries.js';
import { failPlace, forEachWord } from './failure.js';
import { currentUmask } from './file_mode.js';
import { hostIdentity, isSameFile, objectIdentity, volumeOfMount, type Identity } from './identity.js';
import { withMounts, type Mounts } from './mounts.js';
import { wordsOf } from './words.js';

const PIECE_BYTES = 4 * 1024 * 1024;
/** Each chunk of a read costs an RPC, also beyond the end of the file. */
const PIECE_CHUNKS_MAX = 1024;
const HOLE_BYTES = 64 * 1024;

/** Standard input and output as bytes. */
export interface ByteStreams {
  readonly input: AsyncIterable<Uint8Array>;
  /** Resolves when more may come. */
  write(data: Uint8Array): Promise<void>;
  /** The regular file that standard input (0) or output (1) is redirected to. */
  fileOf?(fd: 0 | 1): Identity | undefined;
}

let streams: ByteStreams = {
  get input() {
    return process.stdin;
  },
  write: (data) =>
    new Promise((resolve, reject) => {
      process.stdout.write(data, (error) => (error ? reject(error) : resolve()));
    }),
  fileOf: (fd) => {
    const stats = fstatSync(fd, { bigint: true });
    return stats.isFile() ? hostIdentity(physicalPath(`/proc/self/fd/${fd}`, true), stats) : undefined;
  },
};

/** Replaces standard input and output for commands run from now on; tests do. */
export function useByteStreams(replacement: ByteStreams): void {
  streams = replacement;
}

/** `daos filesystem cat`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  refuseJson(context);
  await withMounts(context, 'ro', (mounts) => forEachWord(context, words, (word) => writeOut(context, mounts, word)));
  return undefined;
}

/** A copy one end of which is `-`. */
export async function copyStream(context: VerbContext, src: string, dst: string): Promise<VerbResult> {
  if (src === '-' && dst === '-') throw new UsageError('source and target cannot both be "-"');
  if (dst === '-') {
    refuseJson(context);
    await withMounts(context, 'ro', (mounts) => writeOut(context, mounts, src));
    return undefined;
  }
  const place = resolvePlace(dst, 'target');
  const bytes = await withMounts(context, 'rw', async (mounts) => readIn(context, await mounts.at(place), place));
  return { json: { path: dst, size: bytes } };
}

function refuseJson(context: VerbContext): void {
  if (context.json) throw new UsageError('--json cannot be used when a file is written to standard output');
}

/** Through a mount, a standard stream can be the very file: it would be truncated before it is read, or grow without end. */
function refuseSameFile(fd: 0 | 1, files: Dfs, place: Place, { inode }: Entry): void {
  if (!isSameFile(streams.fileOf?.(fd), objectIdentity(volumeOfMount(files), inode.oid))) return;
  throw new Error(`Source and destination are the same: ${place.text} is standard ${fd === 0 ? 'input' : 'output'}`);
}

/** Writes a file to standard output; the next piece is read while one is written. */
async function writeOut(context: VerbContext, mounts: Mounts, text: string): Promise<void> {
  const place = resolvePlace(text, 'target');
  const files = await mounts.at(place);
  const entry = await entryFor(files, place, 'target').catch(failPlace(text));
  if (entry.stat.isDirectory()) throw new Error(`${text}: is a directory; "daos filesystem ls ${text}" lists it`);
  refuseSameFile(1, files, place, entry);
  const file = await entry.folder.openFound(encodeByteText(entry.name), entry.found).catch(failPlace(text));
  try {
    let next = readPiece(file, 0);
    for (let offset = 0; ;) {
      const piece = await next.catch(failPlace(place.text));
      context.signal.throwIfAborted();
      if (piece.length === 0) break;
      offset += piece.length;
      next = readPiece(file, offset);
      // Its failure is told when its turn comes.
      next.catch(() => undefined);
      await streams.write(piece);
    }
  } finally {
    await file.close();
  }
}

async function readPiece(file: DfsFile, offset: number): Promise<Buffer> {
  const into = Buffer.allocUnsafe(Math.min(PIECE_BYTES, PIECE_CHUNKS_MAX * file.chunkSize));
  return into.subarray(0, await file.read(into, offset));
}

/** Stores standard input as a file. A failure leaves no part of it. Returns its bytes. */
async function readIn(context: VerbContext, files: Dfs, place: Place): Promise<number> {
  const path = await followPath(files, place.path).catch(failPlace(place.text));
  const existing = await entryAt(files, path).catch(orMissing);
  if (existing?.stat.isDirectory()) throw new UsageError(`${place.text} is a directory; add the name of the file`);
  if (namesDirectory(place.text) || namesDirectory(path)) failPlace(place.text)(new DfsError('ENOTDIR', 'open', path));
  if (existing) refuseSameFile(0, files, place, existing);
  const advice = { ENOENT: 'the parent directory is missing; "daos filesystem mkdir -p" creates it' };
  const options = { create: true, truncate: true, access: 'w', umask: currentUmask() } as const;
  const input = pieces(streams.input, context.signal);
  // An existing file keeps its content until there is something to replace it with.
  const first = existing && (await input.next().catch(failPlace(place.text)));
  context.signal.throwIfAborted();
  const file = await files.open(encodeByteText(path), options).catch(failPlace(place.text, advice));
  const target = new SparseFile(file, HOLE_BYTES, existing ? undefined : () => files.remove(encodeByteText(path)));
  let offset = 0;
  try {
    for (let piece = first ?? (await input.next()); !piece.done; piece = await input.next()) {
      await target.write(piece.value, offset);
      offset += piece.value.length;
    }
    context.signal.throwIfAborted();
    await target.complete(offset);
  } catch (error) {
    await target.discard().catch(() => undefined);
    return failPlace(place.text)(error);
  } finally {
    await file.close();
  }
  return offset;
}

/** Collects what comes in small parts; ends when the signal is aborted. */
async function* pieces(input: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Buffer> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  const source = input[Symbol.asyncIterator]();
  const aborted = new Promise<{ done: true; value: undefined }>((resolve) => {
    signal.addEventListener('abort', () => resolve({ done: true, value: undefined }), { once: true });
  });
  for (;;) {
    const next = await Promise.race([source.next(), aborted]);
    if (next.done === true) break;
    parts.push(next.value);
    bytes += next.value.length;
    if (bytes < PIECE_BYTES) continue;
    yield Buffer.concat(parts);
    parts = [];
    bytes = 0;
  }
  if (bytes > 0 && !signal.aborted) yield Buffer.concat(parts);
}
