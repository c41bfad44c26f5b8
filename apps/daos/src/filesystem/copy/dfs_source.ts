import { isDfsError, type DfsFile } from '@daos/dfs';

import { SourceGone } from './copy_error.js';
import type { SourceFile } from './folder.js';
import { dataRuns } from './holes.js';

const PAGE_BYTES = 4096;
/** Reading this much costs less than a search for holes. */
const UNSEARCHED_BYTES = 4 * 1024 * 1024;

/**
 * A file in a container, open for reading. Once it is removed or replaced it appears empty, so an end or a hole counts only if the file
 * still has its name afterwards. Its data stays readable until it is aggregated.
 */
export class DfsSource implements SourceFile {
  /** Of the data that was found last. */
  private dataEnd = UNSEARCHED_BYTES;

  constructor(
    private readonly file: DfsFile,
    /** All of the file, if the listing has read it. */
    private readonly content: Buffer | undefined,
  ) {}

  /** Is called with rising offsets. */
  async nextData(offset: number): Promise<number | undefined> {
    if (offset < this.dataEnd) return offset;
    const start = await this.file.seek('data', offset);
    if (start !== BigInt(offset)) await this.requireNamed();
    if (start === undefined) return undefined;
    await this.findDataEnd(start);
    return Number(start);
  }

  async read(into: Uint8Array, offset: number): Promise<number> {
    if (this.content) {
      const [first] = dataRuns(this.content, PAGE_BYTES);
      if (first === undefined || first[1] - first[0] < this.content.length) await this.requireNamed();
      return this.content.subarray(offset).copy(into);
    }
    const length = await this.file.read(into, offset);
    if (length < into.length) await this.requireNamed();
    return length;
  }

  async size(): Promise<number> {
    const size = await this.requireNamed();
    // Searched at once, so that a file without holes needs its name no longer.
    if (size > this.dataEnd) await this.findDataEnd(BigInt(this.dataEnd));
    return size;
  }

  close(): Promise<void> {
    return this.file.close();
  }

  private async findDataEnd(start: bigint): Promise<void> {
    this.dataEnd = Number((await this.file.seek('hole', start)) ?? start);
  }

  /** Returns the size. */
  private async requireNamed(): Promise<number> {
    try {
      return Number((await this.file.stat()).size);
    } catch (error) {
      throw isDfsError(error, 'ENOENT') ? new SourceGone(this.file.path) : error;
    }
  }
}
