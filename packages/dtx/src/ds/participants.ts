import { DaosError } from '@daos/common';
import type { DtxMembership } from '@daos/vos';

/** A target that makes a modification, and the shard of the object that it holds. */
export interface DtxParticipant {
  readonly rank: number;
  /** Index inside its rank. */
  readonly target: number;
  readonly shard: number;
}

/** Of one rank. */
const TARGETS_MAX = 1 << 16;

/** A number for the target, for use in maps. */
export function targetNo({ rank, target }: DtxParticipant): number {
  return rank * TARGETS_MAX + target;
}

interface OfTarget<T> {
  readonly to: DtxParticipant;
  readonly things: T[];
}

/** Things that concern several targets, sorted by target. */
export function byTarget<T>(things: readonly T[], targetsOf: (thing: T) => readonly DtxParticipant[]): OfTarget<T>[] {
  const targets = new Map<number, OfTarget<T>>();
  for (const thing of things) {
    for (const to of targetsOf(thing)) {
      const no = targetNo(to);
      const known = targets.get(no);
      if (known) known.things.push(thing);
      else targets.set(no, { to, things: [thing] });
    }
  }
  return [...targets.values()];
}

/** Flags of a membership, numbered as in DAOS: one replicated group, whose first participant leads. */
const SINGLE_GROUP_REPLICATED = 1;
const CONTAIN_LEADER = 2;
/** Not in DAOS: see `DtxTransaction.isWide`. */
const WIDE = 1 << 8;
const WORDS = 3;

/** Of lists that many transactions have in common. */
const memberships = new WeakMap<readonly DtxParticipant[], DtxMembership>();
const wideMemberships = new WeakMap<readonly DtxParticipant[], DtxMembership>();
const others = new WeakMap<readonly DtxParticipant[], readonly DtxParticipant[]>();
const NOBODY: readonly DtxParticipant[] = [];

/** All but the leader. */
export function othersOf(participants: readonly DtxParticipant[]): readonly DtxParticipant[] {
  if (participants.length <= 1) return NOBODY;
  let known = others.get(participants);
  if (!known) others.set(participants, (known = participants.slice(1)));
  return known;
}

/** The participants as VOS keeps them with a transaction, the leader first. `isWide`: see `DtxTransaction`. */
export function participantsEncode(participants: readonly DtxParticipant[], isWide = false): DtxMembership {
  const cache = isWide ? wideMemberships : memberships;
  let known = cache.get(participants);
  if (!known) cache.set(participants, (known = encode(participants, isWide)));
  return known;
}

function encode(participants: readonly DtxParticipant[], isWide: boolean): DtxMembership {
  const { length } = participants;
  const bytes = Buffer.allocUnsafe(length * WORDS * 4);
  let at = 0;
  for (const { rank, target, shard } of participants) {
    at = bytes.writeUInt32BE(rank, at);
    at = bytes.writeUInt32BE(target, at);
    at = bytes.writeUInt32BE(shard, at);
  }
  return { targetCount: length, groupCount: 1, flags: CONTAIN_LEADER | (isWide ? WIDE : SINGLE_GROUP_REPLICATED), bytes };
}

/** Throws DER_IO for what `participantsEncode` did not make. */
export function participantsDecode({ targetCount, bytes }: DtxMembership): DtxParticipant[] {
  const { buffer, byteOffset, length } = bytes;
  if (length === 0 || length !== targetCount * WORDS * 4) {
    throw new DaosError('IO', `malformed participant list: ${targetCount} targets in ${length} bytes`);
  }
  const view = new DataView(buffer, byteOffset, length);
  const word = (i: number): number => view.getUint32(4 * i);
  return Array.from({ length: targetCount }, (_, i) => ({
    rank: word(WORDS * i),
    target: word(WORDS * i + 1),
    shard: word(WORDS * i + 2),
  }));
}
