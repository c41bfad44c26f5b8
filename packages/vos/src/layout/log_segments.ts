// The rows that hold the older entries of a long incarnation log, so that a change writes only the newest ones again.
import { IncarnationLog, type SegmentStore } from '../ilog/incarnation_log.js';
import type { Umem } from '../umem/umem.js';
import { getU48 } from './bytes.js';
import { IndexKey } from './index_key.js';
import { Space } from './spaces.js';

/** Readers accept any number. */
export const SEGMENT_ENTRIES = 16;

export type SegmentSource = Pick<Umem, 'get'>;

const key = new IndexKey();

/** The whole log of a stored head, which must have been read from `source` in this turn. */
export function readLog(source: SegmentSource, head: Uint8Array, view: DataView, at: number, countField: number): IncarnationLog {
  if (!IncarnationLog.isSegmented(countField)) return IncarnationLog.decode(head, at, countField, view);
  const no = getU48(view, 0);
  const segments: Uint8Array[] = [];
  for (let next = source.get(keyOf(no, 0)); next; next = source.get(keyOf(no, segments.length))) segments.push(next);
  return IncarnationLog.decode(head, at, countField, view, segments);
}

export function segmentsOf(umem: Umem, no: number): SegmentStore {
  return { put: (ordinal, bytes) => umem.put(keyOf(no, ordinal), bytes), remove: (ordinal) => void umem.remove(keyOf(no, ordinal)) };
}

/** For a stored head that is removed without being decoded. */
export function removeSegments(umem: Umem, no: number, countField: number): void {
  if (!IncarnationLog.isSegmented(countField)) return;
  let ordinal = 0;
  while (umem.remove(keyOf(no, ordinal))) ordinal++;
}

function keyOf(no: number, ordinal: number): IndexKey {
  return key.space(Space.LOG_SEGMENT).u48(no).u48(ordinal);
}
