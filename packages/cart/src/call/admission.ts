import { DaosError } from '@daos/common';

import { checkDeadline, DEADLINE_GRACE_MS, wireTime } from '../wire/deadline.js';
import { FRAME_FLAGS_KNOWN, FrameFlag, NO_RANK, type FrameHeader } from '../wire/frame.js';
import { DATA_BYTES_MAX } from '../limits.js';
import { RpcFeature, type RpcDef } from '../types.js';

/** True when the sender of a request waits for no reply. */
export function isOneWay(header: FrameHeader, wireVersion: number): boolean {
  return wireVersion > 1 && (header.flags & FrameFlag.NO_REPLY) !== 0;
}

/** Wire time after which a request is not served any more, as it is `now`; undefined for a request without deadline. */
export function deadlineOf(header: FrameHeader, wireVersion: number, now: number): number | undefined {
  if (wireVersion === 1) return wireTime(now + header.value + DEADLINE_GRACE_MS);
  return header.flags & FrameFlag.NO_TIMEOUT ? undefined : header.value;
}

/** Throws DER_BAD_TARGET when a request is for another rank or tag than `rank` and `tag`. */
export function checkTarget(header: FrameHeader, rank: number, tag: number): void {
  const misrouted = header.dstRank !== NO_RANK && rank !== NO_RANK && header.dstRank !== rank;
  if (!misrouted && header.dstTag === tag) return;
  throw new DaosError('BAD_TARGET', `request for rank ${header.dstRank} tag ${header.dstTag} was delivered to rank ${rank} tag ${tag}`);
}

/**
 * Checks what a request for a known RPC says of itself. Throws DER_PROTO when the sides do not agree whether a reply is
 * due or a flag is unknown, DER_TIMEDOUT when its deadline has passed, DER_OVERFLOW for too much data.
 */
export function checkRequest(
  header: FrameHeader,
  wireVersion: number,
  rpc: RpcDef<unknown, unknown>,
  deadline: number | undefined,
  now: number,
): void {
  if (wireVersion > 1) checkFlags(header.flags, rpc);
  checkDeadline(deadline, now, rpc.name);
  if (header.bulk > DATA_BYTES_MAX) throw new DaosError('OVERFLOW', `request data of ${header.bulk} bytes exceeds the limit`);
}

function checkFlags(flags: number, rpc: RpcDef<unknown, unknown>): void {
  if (flags & ~FRAME_FLAGS_KNOWN) throw new DaosError('PROTO', `${rpc.name}: unknown flags 0x${flags.toString(16)}`);
  const isDeclaredOneWay = (rpc.features & RpcFeature.NO_REPLY) !== 0;
  if (((flags & FrameFlag.NO_REPLY) !== 0) === isDeclaredOneWay) return;
  throw new DaosError(
    'PROTO',
    isDeclaredOneWay ? `${rpc.name} is one-way, no reply can be awaited` : `${rpc.name} is not one-way, its reply must be awaited`,
  );
}
