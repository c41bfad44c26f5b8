// Writes a ZIP file as it is read. Entries are stored without compression, which would take most of the gateway's CPU time.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';

import { ZipWriter } from '@zip.js/zip.js/lib/zip-core-writer.js';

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

export class ZipStream {
  private readonly closed = new AbortController();
  /** Destroying it fails the calls that add entries. */
  readonly output = new PassThrough().once('close', () => this.closed.abort());
  private readonly zip = new ZipWriter(new WritableStream<Uint8Array>({ write: (chunk) => this.write(chunk) }), {
    level: 0,
    useWebWorkers: false,
  });

  async addDirectory(path: string, mtime: Date): Promise<void> {
    // Directories need no I/O, and would keep other requests waiting.
    await setImmediate();
    await this.zip.add(entryNameOf(path), undefined, { directory: true, lastModDate: mtime, unixMode: 0o40755 });
  }

  /** Resolves when all blocks were read. Each needs to be valid only until the next is requested. */
  async addFile(
    path: string,
    { size, mtime, mode }: { readonly size: number; readonly mtime: Date; readonly mode: number },
    blocks: AsyncIterable<Buffer> | Iterable<Buffer>,
  ): Promise<void> {
    const copies = copiesOf(blocks);
    const adding = this.zip.add(entryNameOf(path), { readable: ReadableStream.from(copies), size }, { lastModDate: mtime, unixMode: mode });
    // After a failure, a read may still be in progress.
    const { uncompressedSize } = await adding.finally(() => copies.return(undefined));
    if (uncompressedSize !== size) throw new Error(`read ${uncompressedSize} bytes of ${path}, whose size is ${size}`);
  }

  async end(): Promise<void> {
    await this.zip.close();
    this.output.end();
  }

  private async write(chunk: Uint8Array): Promise<void> {
    if (!this.output.write(chunk)) await once(this.output, 'drain', { signal: this.closed.signal });
  }
}

async function* copiesOf(blocks: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const block of blocks) yield Buffer.from(block);
}
