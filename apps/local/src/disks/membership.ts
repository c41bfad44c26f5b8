// What follows from the labels of the disks. No I/O. Whether the disks can serve is for the servers to say.
import { uuidGenerate } from '@daos/common';

import type { Member, Membership } from './label.js';

export function newMembership(disks: number, targets: number, erasureCode: boolean): Membership {
  const members = Array.from({ length: disks }, (): Member => ({ id: uuidGenerate(), state: 'active' }));
  return { system: uuidGenerate(), generation: 0, phase: 'creating', targets, erasureCode, members, resumes: [] };
}

/** 0.7.0 gave a new disk the slot and the rank of the old one. If that was interrupted, it is an ordinary disk, which may be empty. */
export function upgraded(membership: Membership): Membership {
  const settled = (member: Member): Member =>
    isUnfinished(member) && !member.isAdded && !member.replaces ? { ...member, state: 'active' } : member;
  return { ...membership, members: membership.members.map(settled) };
}

/** Negative if `a` is older. */
export function compareAge(a: Membership, b: Membership): number {
  return a.resumes.length - b.resumes.length || a.generation - b.generation;
}

/** Whether `other` has run without the disks of `current`, and so may hold writes that they lack. */
export function hasDiverged(other: Membership, current: Membership): boolean {
  if (other.resumes.some(({ id }, index) => id !== current.resumes[index]?.id)) return true;
  return other.generation > (current.resumes[other.resumes.length]?.from ?? Infinity);
}

/** After the servers have resumed without the slots `lost`, and have given up data with the ranks `endangered`. */
export function resumedWithout(
  { members, resumes, generation }: Membership,
  lost: readonly number[],
  endangered: readonly number[] = [],
): Partial<Membership> {
  const givenUp = (member: Member): Member => ({
    ...member,
    state: 'lost',
    ...(endangered.includes(member.rank ?? -1) && { hasLostData: true }),
  });
  return {
    phase: 'ready',
    members: members.map((member, slot) => (lost.includes(slot) && member.state === 'active' ? givenUp(member) : member)),
    resumes: [...resumes, { id: uuidGenerate(), from: generation }],
  };
}

export function slotsOf({ members }: Membership): number[] {
  return [...members.keys()].filter((slot) => members[slot]?.state !== 'gone');
}

/** The disks that have a share of the pools. A disk and its successors count as one. */
export function shareCount({ members }: Membership): number {
  return members.filter(({ state, isAdded, replaces }) => state !== 'gone' && !isAdded && !replaces).length;
}

/** The slot that is to take the place of another. */
export function successorOf({ members }: Membership, slot: number): number | undefined {
  const found = [...members.keys()].filter((each) => members[each]?.replaces?.includes(slot));
  return found.find((each) => !members.some(({ replaces }) => replaces?.includes(each)));
}

export function isUnfinished({ state }: Member): boolean {
  return state === 'new' || state === 'filling';
}
