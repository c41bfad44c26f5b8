import { StaleDataError } from '../stale_data.js';
import type { BlobPlace } from './blob_map.js';
import type { DeviceLabel, RawDevice } from './raw_device.js';

/** Throws a `StaleDataError` unless the device has seen the allocation of a blob, and is large enough for it. */
export function checkHolds(device: RawDevice, label: DeviceLabel, { generation, extents }: BlobPlace, path: string): void {
  if (generation > label.generation || label.missed?.some((range) => isWithin(range, generation))) {
    throw new StaleDataError(`${device.path} is older than its blob maps, such as ${path}: restore both tiers from the same backup`);
  }
  const end = Math.max(...extents.map((extent) => extent.end));
  if (end > device.sizeBytes) {
    throw new StaleDataError(`${device.path} has ${device.sizeBytes} bytes, but ${path} ends at ${end}: put back the whole disk`);
  }
}

/** An older device takes new blobs, but remembers the generations that it has skipped for as long as blobs of them exist. */
export function labelRaised({ missed = [], ...label }: DeviceLabel, generation: number, blobs: readonly BlobPlace[]): DeviceLabel {
  const skipped = [...missed, [label.generation + 1, generation - 1] as const];
  const needed = skipped.filter((range) => blobs.some((blob) => isWithin(range, blob.generation)));
  return { ...label, generation, ...(needed.length > 0 && { missed: needed }) };
}

function isWithin([first, last]: readonly [number, number], generation: number): boolean {
  return first <= generation && generation <= last;
}
