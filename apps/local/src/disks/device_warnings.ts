import { sharingDevices } from './devices.js';
import { slotsOf, successorOf } from './membership.js';
import type { DiskRecord } from './record.js';
import { listOf } from './wording.js';

/** For the disks that stay, and that `isPresent`: a bare mount point is on the device of its parent. */
export function deviceWarnings(
  { membership, places }: Pick<DiskRecord, 'membership' | 'places'>,
  isPresent: (slot: number) => boolean,
): string[] {
  const staying = slotsOf(membership).filter((slot) => isPresent(slot) && successorOf(membership, slot) === undefined);
  return sharingDevices(staying.flatMap((slot) => places[slot]?.path ?? [])).map(
    (paths) => `${listOf(paths)} are on the same device, whose failure loses data; check that each disk is mounted`,
  );
}
