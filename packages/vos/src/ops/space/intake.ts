import { crc32c } from '@daos/native';

import type { VosIntake, VosUpdate } from '../../types.js';
import type { DataStore } from '../../value/data_store.js';
import { Placement, type PlacedPart } from './placement.js';

/** A value that is still arriving is written in multiples of this: smaller writes cost more than they hide. */
export const SLICE_BYTES = 256 * 1024;
/** After this many bytes the kernel is told to move them to the device, so that the final flush has little left to do. */
export const WRITEBACK_BYTES = 1024 * 1024;

/**
 * Checksums and writes the values of an update as they are received. The blocks are only reserved, so a crash or a sender that disappears
 * leaves no trace. The update takes them over with `take`, writes the rest and flushes once.
 */
export class Intake implements VosIntake {
  private readonly values: readonly Uint8Array[];
  /** Undefined once it is taken or released. */
  private placement: Placement | undefined;
  /** Parts before this one need no more early writes. */
  private next = 0;
  private dirtyBytes = 0;

  /** Throws as `Placement` does. */
  constructor(
    private readonly data: DataStore,
    request: Pick<VosUpdate, 'iods' | 'values'>,
  ) {
    this.values = request.values;
    this.placement = new Placement(data, request);
    if (!this.placement.hasBlocks) void this.placement.allocate();
  }

  /** The intake of an update, if it still holds blocks of this data file for these values. */
  static of({ intake, values }: Pick<VosUpdate, 'intake' | 'values'>, data: DataStore): Intake | undefined {
    return intake instanceof Intake && intake.placement && intake.data === data && intake.values === values ? intake : undefined;
  }

  received(bytes: number): void {
    const { placement } = this;
    if (!placement) return;
    for (let part = placement.parts[this.next]; part; part = placement.parts[++this.next]) {
      const available = bytes - part.start;
      const isWhole = available >= part.bytes.length;
      const end = isWhole ? part.bytes.length : available - (available % SLICE_BYTES);
      if (end > part.earlyBytes && !this.data.fitsLog(part.bytes.length)) this.write(placement, part, end);
      if (!isWhole) return;
    }
  }

  take(): Placement | undefined {
    const { placement } = this;
    this.placement = undefined;
    return placement;
  }

  release(): void {
    this.take()?.cancel();
  }

  private write(placement: Placement, part: PlacedPart, end: number): void {
    const slice = part.bytes.subarray(part.earlyBytes, end);
    const written = this.data.writeEarly(part.reservation, part.earlyBytes, slice).then(
      () => this.wrote(slice.length),
      () => false,
    );
    part.earlyBytes = end;
    part.earlyCrc = crc32c(slice, part.earlyCrc);
    placement.early = placement.early ? Promise.all([placement.early, written]).then(([before, own]) => before && own) : written;
  }

  private wrote(bytes: number): true {
    this.dirtyBytes += bytes;
    if (this.placement && this.dirtyBytes >= WRITEBACK_BYTES) {
      this.dirtyBytes = 0;
      this.data.startWriteback();
    }
    return true;
  }
}
