import { constants } from 'node:fs';

import type { Dfs } from '../dfs.js';
import { isDfsError, unless } from '../error.js';
import type { PathLike } from '../name.js';
import type { OpenOptions } from '../names/create.js';
import { processUmask } from '../process_user.js';
import { INT32_MAX, booleanArgument, dataArgument, modeArgument, type EncodedOptions, type Encoding } from './arguments.js';
import { Descriptor } from './descriptor.js';
import { checkAborted, codedError, invalidValue, systemCall } from './errors.js';
import { OVERWRITE, flagsArgument } from './open_flags.js';
import { absolute, realPath } from './paths.js';

/** `readFile`, `writeFile` and `appendFile`, by path and on a descriptor. */

const MODE_DEFAULT = 0o666;
/** An abort signal takes effect between writes of this size. */
const WRITE_BYTES_MAX = 8 * 1_048_576;

/** Bytes, or chunks that can only be validated as they arrive. */
export type Content = Uint8Array | Iterable<unknown> | AsyncIterable<unknown>;

export async function openPath(dfs: Dfs, path: PathLike, flags: number, givenMode?: unknown): Promise<Descriptor> {
  const mode = modeArgument(givenMode ?? MODE_DEFAULT);
  return systemCall({ syscall: 'open', path }, () => Descriptor.open(dfs, path, flags, mode));
}

export function checkReadOptions(options: EncodedOptions): void {
  if (options.buffer !== undefined) throw invalidValue('options.buffer', 'absent: use FileHandle.read to fill a buffer', options.buffer);
  checkAborted(options.signal);
}

export async function readPath(dfs: Dfs, path: PathLike, options: EncodedOptions): Promise<string | Buffer> {
  const flags = flagsArgument(options.flag ? options.flag : 'r');
  if (flags === constants.O_RDONLY) {
    // Opening a directory succeeds, so its error is that of the read below.
    const small = await systemCall({ syscall: 'open', path }, () => unless(['EISDIR'], dfs.files.readSmall(absolute(path))));
    if (small) return decoded(small, options);
  }
  await using file = await openPath(dfs, path, flags);
  return await readDescriptor(file, options);
}

export async function readDescriptor(file: Descriptor, options: EncodedOptions): Promise<string | Buffer> {
  const { size } = (await systemCall({ syscall: 'fstat' }, () => file.stat())).stat;
  if (size > INT32_MAX) throw codedError('ERR_FS_FILE_TOO_LARGE', `File size (${size}) is greater than 2 GiB`, RangeError);
  checkAborted(options.signal);
  return decoded(await systemCall({ syscall: 'read' }, () => file.readRest()), options);
}

function decoded(content: Buffer, { encoding, signal }: EncodedOptions): string | Buffer {
  checkAborted(signal);
  return encoding && encoding !== 'buffer' ? content.toString(encoding) : content;
}

/** Validates the data and options of a write. `flush` needs no action: a write is durable when it returns. */
export function contentArgument(data: unknown, { encoding, flush, signal }: EncodedOptions): Content {
  booleanArgument(flush ?? false, 'options.flush');
  const content = Array.isArray(data)
    ? data.map((chunk) => chunkBytes(chunk, encoding))
    : isStream(data)
      ? data
      : dataArgument(data, 'data', encoding);
  checkAborted(signal);
  return content;
}

export async function writePath(dfs: Dfs, path: PathLike, content: Content, options: EncodedOptions, flag: 'w' | 'a'): Promise<void> {
  const flags = flagsArgument(options.flag ? options.flag : flag);
  if ((flags & ~constants.O_EXCL) === OVERWRITE && ArrayBuffer.isView(content) && content.length <= WRITE_BYTES_MAX) {
    const creation = { exclusive: flags !== OVERWRITE, mode: modeArgument(options.mode ?? MODE_DEFAULT), umask: processUmask() };
    const store = async (): Promise<boolean> => {
      if (await storeAtOnce(dfs, path, content, creation)) return true;
      const target = await unless(['ENOENT', 'ENOTDIR'], realPath(dfs, path));
      return target !== undefined && storeAtOnce(dfs, target, content, creation);
    };
    if (await systemCall({ syscall: 'open', path }, store)) return;
  }
  await using file = await openPath(dfs, path, flags, options.mode);
  await writeDescriptor(file, content, options);
}

/** One round trip for a small file. False, with nothing changed, when the path names a symlink or a directory. */
async function storeAtOnce(dfs: Dfs, path: PathLike, bytes: Uint8Array, creation: OpenOptions): Promise<boolean> {
  try {
    await dfs.writeFile(absolute(path), bytes, creation);
    return true;
  } catch (error) {
    if (isDfsError(error, 'EINVAL', 'EISDIR')) return false;
    throw error;
  }
}

export async function writeDescriptor(file: Descriptor, content: Content, { encoding, signal }: EncodedOptions): Promise<void> {
  for await (const chunk of ArrayBuffer.isView(content) ? [content] : content) {
    checkAborted(signal);
    const bytes = chunkBytes(chunk, encoding);
    for (let done = 0; done < bytes.length; done += WRITE_BYTES_MAX) {
      await systemCall({ syscall: 'write' }, () => file.write(bytes.subarray(done, done + WRITE_BYTES_MAX), undefined));
      checkAborted(signal);
    }
  }
}

/** Node takes for a chunk whatever `Buffer.from` does. */
function chunkBytes(chunk: unknown, encoding: Encoding): Uint8Array {
  return ArrayBuffer.isView(chunk) ? dataArgument(chunk, 'data') : Buffer.from(chunk as string, encoding as BufferEncoding | undefined);
}

function isStream(data: unknown): data is Iterable<unknown> | AsyncIterable<unknown> {
  if (typeof data !== 'object' || data === null || ArrayBuffer.isView(data)) return false;
  return [Symbol.iterator, Symbol.asyncIterator].some((key) => typeof Reflect.get(data, key) === 'function');
}
