import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';

import { DaosError } from '@daos/common';
import { Semaphore, assert } from '@daos/gurt';

import type { BlockIo, WriteRun } from '../block_io.js';
import { openIo, type OpenIoOptions } from '../open_io.js';
import { splitRun } from '../write_run.js';
import { UNIT_BYTES, UnitState, blobMapEncode, unitCount, type BlobMap } from './blob_map.js';
import type { BlobStore } from './blob_store.js';
import { extentBytes, locate } from './extents.js';
import type { RawDevice } from './raw_device.js';

const EMPTY: BlobMap = { generation: 0, extents: [], units: new Uint8Array(0) };

/**
 * A blob: a data file that is stored in extents of a block device. It never shows what they held before, although it is created at once:
 * 1. An unused unit reads as zeros, without I/O.
 * 2. Before its first write it is durably zeroed on the device, and then durably marked in the map.
 */
export class BlobIo implements BlockIo {
  /** Changes of the map, one at a time. */
  private readonly changes = new Semaphore(1);
  /** By unit. */
  private readonly zeroing = new Map<number, Promise<void>>();
  /** A resize has failed, but may have replaced the file of the map. */
  private isMapInDoubt = false;

  private constructor(
    readonly path: string,
    private readonly store: BlobStore,
    private readonly device: RawDevice,
    private readonly io: BlockIo,
    private map: BlobMap,
  ) {}

  /** `path` is that of its map. A new blob exists from its first `resize` on. Throws as `openIo` and `BlobStore.openMap`. */
  static async open(store: BlobStore, path: string, { create, access }: OpenIoOptions): Promise<BlobIo> {
    if (create && existsSync(path)) throw new DaosError('EXIST', `${path} already exists`);
    const device = await store.openDevice();
    try {
      const map = create ? EMPTY : await store.openMap(device, path);
      return new BlobIo(path, store, device, await openIo(device.path, { create: false, access, direct: true }), map);
    } catch (error) {
      await device.close();
      throw error;
    }
  }

  async size(): Promise<number> {
    return extentBytes(this.map.extents);
  }

  /** It only grows. DER_NOSPACE. */
  resize(bytes: number): Promise<void> {
    return this.changes.run(async () => {
      const before = this.map;
      const size = extentBytes(before.extents);
      if (bytes <= size) return;
      this.map = await this.store.allocate(this.device, this.path, bytes - size, async (added, generation) => {
        const extents = [...before.extents, ...added];
        const units = new Uint8Array(unitCount(extents)).fill(UnitState.UNUSED);
        units.set(before.units);
        // the last unit grows too
        if (before.units.at(-1) === UnitState.ZEROED)
          await this.device.zero(locate(extents, size, before.units.length * UNIT_BYTES - size));
        this.isMapInDoubt = true;
        return { generation, extents, units };
      });
      this.isMapInDoubt = false;
    });
  }

  isAllocated(offset: number, length: number): boolean {
    return this.unusedUnits(offset, length).length === 0;
  }

  async allocate(offset: number, length: number): Promise<void> {
    await Promise.allSettled(this.zero(offset, length));
  }

  async write(runs: readonly WriteRun[], sync: boolean): Promise<void> {
    const zeroed = runs.flatMap(({ offset, length }) => this.zero(offset, length));
    const last = runs.at(-1);
    // ahead of sequential writes, which report a failure when they get there
    if (last) for (const ahead of this.zero(last.offset + last.length, UNIT_BYTES / 2)) ahead.catch(() => undefined);
    if (zeroed.length > 0) await Promise.all(zeroed);
    await this.io
      .write(
        runs.flatMap((run) => splitRun(run, locate(this.map.extents, run.offset, run.length))),
        sync,
      )
      .catch(this.device.failed);
  }

  async read(offset: number, into: Uint8Array): Promise<number> {
    let done = 0;
    while (done < into.length) {
      const at = offset + done;
      const [place] = locate(this.map.extents, at, Math.min(into.length - done, UNIT_BYTES - (at % UNIT_BYTES)));
      if (!place) break;
      const part = into.subarray(done, done + place.end - place.start);
      const length = this.isAllocated(at, part.length)
        ? await this.io.read(place.start, part).catch(this.device.failed)
        : part.fill(0).length;
      done += length;
      if (length < part.length) break;
    }
    return done;
  }

  readNow(): number {
    return -1;
  }

  close(): Promise<void> {
    return this.changes.run(() => this.io.close().finally(() => this.device.close()));
  }

  private unusedUnits(offset: number, length: number): number[] {
    const unused: number[] = [];
    for (let unit = Math.floor(offset / UNIT_BYTES); unit * UNIT_BYTES < offset + length; unit++) {
      if (this.map.units[unit] === UnitState.UNUSED) unused.push(unit);
    }
    return unused;
  }

  private zero(offset: number, length: number): Promise<void>[] {
    return this.unusedUnits(offset, length).map((unit) => {
      const done = this.zeroing.get(unit) ?? this.changes.run(() => this.zeroUnit(unit)).finally(() => this.zeroing.delete(unit));
      this.zeroing.set(unit, done);
      return done;
    });
  }

  private async zeroUnit(unit: number): Promise<void> {
    if (this.isMapInDoubt) await this.store.rewrite(this.path, this.map);
    this.isMapInDoubt = false;
    const { extents, units } = this.map;
    assert(units[unit] === UnitState.UNUSED, 'a unit that may hold data is never zeroed');
    await this.device.zero(locate(extents, unit * UNIT_BYTES, UNIT_BYTES));
    const file = await open(this.path, 'r+');
    try {
      await file.write(Uint8Array.of(UnitState.ZEROED), 0, 1, blobMapEncode(this.map).length - units.length + unit);
      await file.datasync();
      units[unit] = UnitState.ZEROED;
    } finally {
      await file.close();
    }
  }
}
