import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';

import type { ArrayObject, Transaction, Tx } from '@daos/client';
import { DaosError, objectIdParse, objectIdToString, type ObjectId } from '@daos/common';
import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';

import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { readBlocks, writeBlocks, type Chunks } from './blocks.js';
import { stage, type Staged } from './unnamed.js';
import { UploadRecords, type Part, type Upload } from './upload_records.js';

const log = getLogger('dfs');

const ID = /^[0-9a-f]{40}$/;
/** Clients start their parts at about the same time, so one that overtakes part 1 waits briefly for it to set the stride. */
const STRIDE_WAITS_MS = [5, 10, 25, 50, 100, 200];
const PUNCHES_IN_FLIGHT = 16;

export interface PartSource {
  readonly number: number;
  /** The exact length of `data`. */
  readonly size: number;
  readonly data: AsyncIterable<Uint8Array>;
  /** Called when all data is stored. */
  readonly note: () => string;
}

/**
 * Files that are uploaded in numbered parts, by any number of clients, in any order.
 *
 * 1. A part is written where it will belong in the upload's own file, under a claim that excludes other writers of that range. A part that
 *    does not fit there, or would overwrite an acknowledged one, is written aside, to a file of its own.
 * 2. A completion seals the upload, copies the parts that are aside into place, and gives the file its name.
 * 3. If a part is not where it belongs after all, or a claim is open, whose writer could still modify the file, all parts are copied.
 */
export class Uploads {
  private readonly records: UploadRecords;

  constructor(private readonly fs: FileSystem) {
    this.records = new UploadRecords(fs);
  }

  /** IDs sort by the time of creation. */
  async create(key: string, uid: number, note: string, parent: Inode): Promise<Upload> {
    const createdMs = Date.now();
    const id = createdMs.toString(16).padStart(12, '0') + randomBytes(14).toString('hex');
    const file = objectIdToString(await this.fs.newOid(parent, { isFile: true }));
    const upload = { id, key, uid, createdMs, note, file, chunkSize: parent.chunkSize };
    await this.records.putUpload(upload);
    return upload;
  }

  /** Undefined when there is none, or it has ended. */
  async find(id: string, tx?: Tx): Promise<Upload | undefined> {
    const upload = ID.test(id) ? await this.records.upload(id, tx) : undefined;
    return upload?.isEnded ? undefined : upload;
  }

  async list(): Promise<Upload[]> {
    return (await this.records.uploads()).filter(({ isEnded }) => !isEnded);
  }

  async parts({ id }: Upload): Promise<Part[]> {
    return (await this.records.parts(id)).parts;
  }

  /** Replaces a part of the same number. Like all that change an upload, it fails with ENOENT when that has ended. */
  async putPart(upload: Upload, source: PartSource, parent: Inode): Promise<void> {
    const { container } = this.fs;
    const { number, size, data } = source;
    const part = (): Part => ({ number, size, createdMs: Date.now(), note: source.note() });
    const offset = await this.claim(upload, source);
    if (offset === undefined) {
      return stage(this.fs, parent, data, (staged) =>
        container.runTx(async (tx) => {
          await this.recordPart(tx, upload, { ...part(), aside: { file: objectIdToString(staged.oid), chunkSize: staged.chunkSize } });
          await staged.handOver(tx);
        }),
      );
    }
    const array = this.arrayOf(upload);
    const checkGeneration = this.fs.generationCheck();
    try {
      await writeBlocks(array, offset, checking(data, checkGeneration));
    } catch (error) {
      // A write that has failed in the store may still be applied, so its claim stays.
      if (error instanceof DaosError) throw error;
      checkGeneration();
      await array.punch({ idx: BigInt(offset), nr: BigInt(size) });
      await this.release(upload, number, undefined, checkGeneration);
      throw error;
    }
    await this.release(upload, number, part(), checkGeneration);
  }

  /** Joins the parts that `select` returns, and passes the result to `publish`, whose commit also ends the upload. */
  async complete<T>(
    upload: Upload,
    parent: Inode,
    select: (parts: readonly Part[]) => Promise<readonly Part[]>,
    publish: (staged: Staged) => Promise<T>,
  ): Promise<T> {
    // A request that is refused should not use up the seal.
    await select(await this.parts(upload));
    const before = await this.fs.container.runTx(async (tx) => {
      const current = await this.require(upload, tx);
      await this.records.putUpload({ ...current, isSealed: true }, tx);
      return current;
    });
    const checkGeneration = this.fs.generationCheck();
    const { parts, hasClaims } = await this.records.parts(upload.id);
    const chosen = await select(parts);
    checkGeneration();
    const isExclusive = !before.isSealed && !hasClaims;
    const result = await (isExclusive && isInPlace(before, parts, chosen)
      ? this.joinInPlace(before, chosen, publish)
      : stage(this.fs, parent, this.read(before, chosen), (staged) =>
          publish({ ...staged, handOver: (tx) => this.end(tx, upload, false).then(() => staged.handOver(tx)) }),
        ));
    await this.free(upload.id).catch((error: unknown) => log.warn(`freeing the parts of upload ${upload.id}: ${errorMessage(error)}`));
    return result;
  }

  async abort(upload: Upload): Promise<void> {
    await this.fs.container.runTx((tx) => {
      tx.intend('free');
      return this.end(tx, upload, false);
    });
    await this.free(upload.id);
  }

  /** Frees the uploads whose client has died after ending them. */
  async sweep(): Promise<void> {
    for (const { id, isEnded } of await this.records.uploads()) if (isEnded) await this.free(id);
  }

  /** The offset in the upload's own file that the part may be written at; undefined: it goes aside. */
  private async claim(upload: Upload, { number, size }: PartSource): Promise<number | undefined> {
    const { records } = this;
    if (size === 0) return undefined;
    const setsStride = number === 1 || (await this.isStrideOverdue(upload, number));
    return this.fs.container.runTx(async (tx) => {
      const [current, part, isClaimed] = await Promise.all([
        this.require(upload, tx),
        records.part(upload.id, number, tx),
        records.isClaimed(upload.id, number, tx),
      ]);
      const strideBytes = current.strideBytes ?? (setsStride ? size : 0);
      if (current.isSealed || isClaimed || size > strideBytes || (part && !part.aside)) return undefined;
      if (current.strideBytes === undefined) await records.putUpload({ ...current, strideBytes }, tx);
      await records.setClaim(upload.id, number, true, tx);
      return (number - 1) * strideBytes;
    });
  }

  /** Waits for the stride. Without part 1, any part can set it that is known not to be the last, which is usually shorter. */
  private async isStrideOverdue(upload: Upload, number: number): Promise<boolean> {
    let current = upload;
    for (const waitMs of STRIDE_WAITS_MS) {
      if (current.strideBytes !== undefined) return false;
      await setTimeout(waitMs);
      current = await this.require(upload);
    }
    return (await this.parts(upload)).some((part) => part.number > number);
  }

  /** Ends a claim, with the part that was written under it. */
  private async release(upload: Upload, number: number, part: Part | undefined, checkGeneration: () => void): Promise<void> {
    try {
      await this.fs.container.runTx(async (tx) => {
        await (part ? this.recordPart(tx, upload, part) : this.require(upload, tx));
        await this.records.setClaim(upload.id, number, false, tx);
        checkGeneration();
      });
    } catch (error) {
      checkGeneration();
      // The upload has ended under an open claim, so no key has its file, which was written to after it was freed.
      if (error instanceof DfsError) await this.arrayOf(upload).destroy();
      throw error;
    }
  }

  private async recordPart(tx: Transaction, upload: Upload, part: Part): Promise<void> {
    const [, replaced] = await Promise.all([this.require(upload, tx), this.records.part(upload.id, part.number, tx)]);
    if (replaced?.aside) await this.punch(objectIdParse(replaced.aside.file), tx);
    await this.records.putPart(upload.id, part, tx);
  }

  private async joinInPlace<T>(upload: Upload, parts: readonly Part[], publish: (staged: Staged) => Promise<T>): Promise<T> {
    const array = this.arrayOf(upload);
    const checkGeneration = this.fs.generationCheck();
    let isOffered = false as boolean;
    try {
      let size = 0;
      for (const part of parts) {
        if (part.aside) await writeBlocks(array, size, checking(this.read(upload, [part]), checkGeneration));
        size += part.size;
      }
      const stored = await array.getSize();
      checkGeneration();
      if (stored < size) throw lostPart(upload);
      if (stored > size) await array.setSize(BigInt(size));
      const handOver = async (tx: Transaction): Promise<void> => {
        await this.end(tx, upload, true);
        checkGeneration();
        isOffered = true;
      };
      return await publish({ oid: array.oid, chunkSize: upload.chunkSize, size, epoch: (await array.stat()).maxEpoch, handOver });
    } catch (error) {
      if (!isOffered && !(await this.find(upload.id))) {
        checkGeneration();
        await array.destroy();
      }
      throw error;
    }
  }

  private async *read(upload: Upload, parts: readonly Part[]): AsyncGenerator<Buffer> {
    for (const { number, size, aside } of parts) {
      const array = this.arrayOf(aside ?? upload);
      yield* readBlocks(aside ? 0 : (number - 1) * (upload.strideBytes ?? 0), size, async (into, offset) => {
        let holes = 0;
        const { bytesRead } = await array.read({ idx: BigInt(offset), nr: BigInt(into.length) }, into, { onHoles: () => void holes++ });
        if (holes > 0 || bytesRead < into.length) throw lostPart(upload);
      });
    }
  }

  private async end(tx: Transaction, upload: Upload, isFileTaken: boolean): Promise<void> {
    const current = await this.require(upload, tx);
    await this.records.putUpload({ ...current, isEnded: true, file: isFileTaken ? undefined : current.file }, tx);
  }

  /** Idempotent: the record goes last. */
  private async free(id: string): Promise<void> {
    const upload = await this.records.upload(id);
    if (!upload?.isEnded) return;
    const checkGeneration = this.fs.generationCheck();
    const objects = await this.records.objectsOf(upload);
    checkGeneration();
    await forEachLimit(objects, PUNCHES_IN_FLIGHT, (oid) => this.punch(oid));
    await this.records.remove(id);
  }

  private punch(oid: ObjectId, tx?: Tx): Promise<void> {
    return this.fs.openDirectoryObject(oid).punch(tx);
  }

  private async require({ id, key }: Upload, tx?: Tx): Promise<Upload> {
    const upload = await this.find(id, tx);
    if (!upload) throw new DfsError('ENOENT', 'upload', key, 'the upload was completed or aborted');
    return upload;
  }

  private arrayOf({ file = '', chunkSize }: Pick<Upload, 'file' | 'chunkSize'>): ArrayObject {
    return this.fs.openFileArray({ oid: objectIdParse(file), chunkSize }, 'rw');
  }
}

/** True when every part in the upload's own file is chosen, and is at its final offset. */
function isInPlace({ strideBytes = 0 }: Upload, parts: readonly Part[], chosen: readonly Part[]): boolean {
  const offsets = new Map<number, number>();
  let offset = 0;
  for (const { number, size } of chosen) {
    offsets.set(number, offset);
    offset += size;
  }
  return parts.every(({ number, aside }) => aside !== undefined || offsets.get(number) === (number - 1) * strideBytes);
}

function lostPart({ key }: Upload): DfsError {
  return new DfsError('ESTALE', 'upload', key, 'a part was replaced or freed while the upload was being completed');
}

/** An upload's own file is data, so a rollback takes away what was written to it, together with the claim or seal that allowed that. */
async function* checking(source: Chunks, checkGeneration: () => void): AsyncGenerator<Uint8Array> {
  for await (const chunk of source) {
    checkGeneration();
    yield chunk;
  }
}
