import { constants } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';

import { DaosError, type Uuid } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';
import { alignedBuffer, filePunchHole, fileSize } from '@daos/native';
import { fileZeroRange } from '@daos/native/internal';

import type { ByteRange } from '../byte_ranges.js';
import { ioError } from '../io_error.js';
import { isBlockDevice } from '../open_io.js';
import { BLOCK_BYTES } from '../superblock.js';
import { hasMagic, recordDecode, recordEncode } from './record.js';
import { signatureOf } from './signature.js';

/** The unit of allocation. */
export const CLUSTER_BYTES = 1024 * 1024;
/** Both ends stay empty, so that users' data never looks like the signature of a file system or a RAID member. */
const MARGIN_BYTES = 8 * CLUSTER_BYTES;
const MAGIC = 'DAOSKDEV';
const SPDK_MAGIC = 'SPDKBLOB';
/** A label fits into the smallest sector, so it is replaced atomically. */
const LABEL_BYTES_MAX = 512;
/** Of the label's second copy. It is in the first margin, because the end of a device can move. */
const COPY_OFFSET = MARGIN_BYTES - CLUSTER_BYTES;

export interface DeviceLabel {
  readonly uuid: Uuid;
  readonly system: string;
  /** `HOST:SCM_MOUNT` of the engine that has formatted it. */
  readonly engine: string;
  /** Rises with each allocation. */
  readonly generation: number;
  /** Ranges of generations, first and last, whose allocations went to a newer copy of this device. */
  readonly missed?: readonly (readonly [number, number])[];
}

export function eraseLabelsCommand(path: string): string {
  return `dd if=/dev/zero of=${path} bs=1M count=${MARGIN_BYTES / CLUSTER_BYTES} conv=fsync`;
}

/** An open block device, for everything but data. */
export class RawDevice {
  private constructor(
    readonly path: string,
    private readonly file: FileHandle,
  ) {}

  /** DER_INVAL for anything but a block device, DER_NO_PERM. With `isExclusive`, DER_BUSY while it is mounted or opened so elsewhere. */
  static async open(path: string, { isExclusive = false } = {}): Promise<RawDevice> {
    if (!isBlockDevice(path)) throw new DaosError('INVAL', `${path} is not a block device: correct bdev_list`);
    try {
      return new RawDevice(path, await open(path, constants.O_RDWR | constants.O_DIRECT | (isExclusive ? constants.O_EXCL : 0)));
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      if (code === 'EBUSY') throw new DaosError('BUSY', `${path} is mounted or in use: release it, or correct bdev_list`, { cause });
      if (code === 'EACCES')
        throw new DaosError('NO_PERM', `${path} is not writable: give the user of daos_server access to it`, { cause });
      throw ioError(cause, `open ${path}`);
    }
  }

  get sizeBytes(): number {
    return fileSize(this.file.fd);
  }

  /** Where blobs can be. */
  get space(): ByteRange {
    const end = Math.floor(this.sizeBytes / CLUSTER_BYTES) * CLUSTER_BYTES - MARGIN_BYTES;
    return { start: MARGIN_BYTES, end: Math.max(MARGIN_BYTES, end) };
  }

  /** Undefined when it has none. Without an intact copy: DER_DF_INVAL, DER_DF_INCOMPT, DER_NVME_IO. */
  async readLabel(): Promise<DeviceLabel | undefined> {
    const first = this.labelAt(0);
    return (await first.catch(() => undefined)) ?? (await this.secondLabel()) ?? first;
  }

  /** The copy goes first, so it is never the older one. */
  async writeLabel(label: DeviceLabel): Promise<void> {
    for (const offset of [COPY_OFFSET, 0]) await this.writeLabelAt(offset, label);
  }

  /** Rewrites the copy that differs from the result of `readLabel`. A device that refuses the write still has the other. */
  async repairLabel(label: DeviceLabel): Promise<void> {
    const log = getLogger('bio');
    for (const offset of [COPY_OFFSET, 0]) {
      if (JSON.stringify(await this.labelAt(offset).catch(() => undefined)) === JSON.stringify(label)) continue;
      await this.writeLabelAt(offset, label).then(
        () => log.warn(`wrote the label at byte ${offset} of ${this.path} from its other copy`),
        (error: unknown) => log.error(`${this.path} has only one intact label: ${errorMessage(error)}`),
      );
    }
  }

  /** Durably. */
  async zero(ranges: readonly ByteRange[]): Promise<void> {
    const { fd } = this.file;
    for (const { start, end } of ranges) {
      if (!(await filePunchHole(fd, start, end - start).catch(this.failed))) await fileZeroRange(fd, start, end - start).catch(this.failed);
    }
    await this.file.datasync().catch(this.failed);
  }

  /** Every error of a transfer is the device's: one that was unplugged reports a lack of space, and a worn-out one a lack of permission. */
  readonly failed = (cause: unknown): never => {
    throw new DaosError('NVME_IO', `I/O error on ${this.path}: ${errorMessage(cause)}`, { cause });
  };

  close(): Promise<void> {
    return this.file.close();
  }

  /** It can outlast a format by another program, whose device must not be taken back. */
  private async secondLabel(): Promise<DeviceLabel | undefined> {
    const label = await this.labelAt(COPY_OFFSET).catch(() => undefined);
    if (!label) return undefined;
    const start = await this.blockAt(0).catch(() => undefined);
    if (!start || hasMagic(start, MAGIC)) return label;
    const other = hasMagic(start, SPDK_MAGIC) ? 'an SPDK blobstore' : await signatureOf(this.path);
    if (other === undefined) return label;
    const erase = `wipefs --all ${this.path} && ${eraseLabelsCommand(this.path)}`;
    throw new DaosError('EXIST', `${this.path} now holds ${other}: correct bdev_list, or give up its data with "${erase}"`);
  }

  private async labelAt(offset: number): Promise<DeviceLabel | undefined> {
    const bytes = await this.blockAt(offset);
    if (hasMagic(bytes, SPDK_MAGIC)) throw new DaosError('DF_INCOMPT', `${this.path} holds an SPDK blobstore`);
    return hasMagic(bytes, MAGIC) ? (recordDecode(MAGIC, bytes, `the label of ${this.path}`).fields as DeviceLabel) : undefined;
  }

  private async blockAt(offset: number): Promise<Buffer> {
    const block = alignedBuffer(BLOCK_BYTES, BLOCK_BYTES);
    const { bytesRead } = await this.file.read(block, 0, BLOCK_BYTES, offset).catch(this.failed);
    if (bytesRead < BLOCK_BYTES) throw new DaosError('NVME_IO', `${this.path} has no medium`);
    return Buffer.from(block);
  }

  private async writeLabelAt(offset: number, label: DeviceLabel): Promise<void> {
    const record = recordEncode(MAGIC, label);
    if (record.length > LABEL_BYTES_MAX) throw new DaosError('INVAL', `${label.engine} is too long for a device label: shorten scm_mount`);
    const block = alignedBuffer(BLOCK_BYTES, BLOCK_BYTES).fill(0);
    block.set(record);
    await this.file.write(block, 0, BLOCK_BYTES, offset).catch(this.failed);
    await this.file.datasync().catch(this.failed);
  }
}

/** Closes the device when `use` is done. */
export async function withDevice<T>(opening: Promise<RawDevice>, use: (device: RawDevice) => Promise<T>): Promise<T> {
  const device = await opening;
  return use(device).finally(() => device.close());
}
