import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { Dfs, DfsFile } from '@daos/dfs';

import { SparseFile } from './copy/holes.js';
import { failPlace, forEachWord } from './failure.js';
import { parsePlace, withMounts, type Place } from './place.js';
import { wordsOf } from './words.js';

const PIECE_BYTES = 4 * 1024 * 1024;
const HOLE_BYTES = 64 * 1024;

/** Standard input and output as bytes. */
export interface ByteStreams {
  readonly input: AsyncIterable<Uint8Array>;
  /** Resolves when more may come. */
  write(data: Uint8Array): Promise<void>;
}

let streams: ByteStreams = {
  get input() {
    return process.stdin;
  },
  write: (data) =>
    new Promise((resolve, reject) => {
      process.stdout.write(data, (error) => (error ? reject(error) : resolve()));
    }),
};

/** Replaces standard input and output for commands run from now on; tests do. */
export function useByteStreams(replacement: ByteStreams): void {
  streams = replacement;
}

/** `daos filesystem cat`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  refuseJson(context);
  await withMounts(context, 'ro', (mounts) =>
    forEachWord(context, words, async (word) => writeOut(context, await mounts.at(parsePlace(word)), parsePlace(word))),
  );
  return undefined;
}

/** A copy one end of which is `-`. */
export async function copyStream(context: VerbContext, src: string, dst: string): Promise<VerbResult> {
  if (src === '-' && dst === '-') throw new UsageError('one of source and target may be "-", not both');
  if (dst === '-') {
    refuseJson(context);
    const place = parsePlace(src);
    await withMounts(context, 'ro', async (mounts) => writeOut(context, await mounts.at(place), place));
    return undefined;
  }
  const place = parsePlace(dst);
  const bytes = await withMounts(context, 'rw', async (mounts) => readIn(context, await mounts.at(place), place));
  return { json: { path: dst, size: bytes } };
}

function refuseJson(context: VerbContext): void {
  if (context.json) throw new UsageError('standard output is for the contents of the file; leave out --json');
}

/** Writes a file to standard output; the next piece is read while one is written. */
async function writeOut(context: VerbContext, files: Dfs, place: Place): Promise<void> {
  const advice = { EISDIR: `"daos filesystem ls ${place.text}" lists it` };
  if ((await files.stat(place.path).catch(failPlace(place.text))).isDirectory())
    throw new Error(`${place.text}: a folder, not a file; ${advice.EISDIR}`);
  const file = await files.open(place.path).catch(failPlace(place.text));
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
  const into = Buffer.allocUnsafe(PIECE_BYTES);
  return into.subarray(0, await file.readOn(into, offset));
}

/** Stores standard input as a file. One that ends half-way leaves no file. Returns its bytes. */
async function readIn(context: VerbContext, files: Dfs, place: Place): Promise<number> {
  const existing = await files.stat(place.path).catch(() => undefined);
  if (existing?.isDirectory()) throw new UsageError(`${place.text} is a folder; add the name that the file is to have`);
  const advice = { ENOENT: 'the folder that is to hold it is missing; "daos filesystem mkdir -p" makes it' };
  const file = await files.open(place.path, { create: true, truncate: true, access: 'w' }).catch(failPlace(place.text, advice));
  let offset = 0;
  try {
    const target = new SparseFile(file, HOLE_BYTES);
    for await (const piece of pieces(streams.input, context.signal)) {
      await target.write(piece, offset);
      offset += piece.length;
    }
    context.signal.throwIfAborted();
    await target.complete(offset);
  } catch (error) {
    await files.remove(place.path).catch(() => undefined);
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
