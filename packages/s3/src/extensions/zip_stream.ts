// Writes a ZIP file as it is read. Entries are stored without compression, which would take most of the gateway's CPU time.
import { Readable, type PassThrough } from 'node:stream';
import { finished } from 'node:stream/promises';
import { setImmediate } from 'node:timers/promises';

import { ZipFile } from 'yazl';

/** Backslashes, control characters, the colon of a drive, and a percent sign that would read as an escape. */
const UNSAFE = /[\\\p{Cc}]|(?<=^[A-Za-z]):|%(?=[01][0-9A-F]|2[5E]|3A|5C|7F|C2)/gu;
/** Windows drops trailing dots and spaces, and can so turn it into `..`. */
const ONLY_DOTS = /^[. ]+$/;

/** A relative path that stays below the directory into which it is extracted, also on Windows. Distinct paths stay distinct. */
export function entryNameOf(path: string): string {
  const escaped = (name: string): string =>
    ONLY_DOTS.test(name) ? name.replaceAll('.', '%2E') : name.replace(UNSAFE, (character) => encodeURIComponent(character));
  return path.split('/').map(escaped).join('/');
}

/** Add all directories before the first file: the library writes those that wait for a file by recursion. */
export class ZipStream {
  private readonly zip = new ZipFile();
  private readonly closed = new AbortController();
  /** Destroying it fails the calls that add entries. */
  readonly output = this.zip.outputStream as PassThrough;

  constructor() {
    this.zip.on('error', (error: Error) => this.output.destroy(error));
    this.output.once('close', () => this.closed.abort());
  }

  async addDirectory(path: string, mtime: Date): Promise<void> {
    await setImmediate(undefined, { signal: this.closed.signal });
    this.zip.addEmptyDirectory(entryNameOf(path), { mtime, mode: 0o40755 });
  }

  /** Resolves when all blocks were read. Each needs to be valid only until the next is requested. */
  async addFile(
    path: string,
    file: { readonly size: number; readonly mtime: Date; readonly mode: number },
    blocks: AsyncIterable<Buffer> | Iterable<Buffer>,
  ): Promise<void> {
    const data = Readable.from(copiesOf(blocks), { objectMode: false });
    this.zip.addReadStream(data, entryNameOf(path), { ...file, compress: false });
    await finished(data, { signal: this.closed.signal }).finally(() => data.destroy());
  }

  end(): void {
    this.zip.end();
  }
}

async function* copiesOf(blocks: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const block of blocks) yield Buffer.from(block);
}
