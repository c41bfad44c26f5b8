// What follows from the labels of the disks. No I/O.
import { uuidGenerate } from '@daos/common';

import type { Member, Membership } from './label.js';

/** The first slots hold the system database. More would not help data that tolerates one failure. */
export const REPLICAS_MAX = 3;

export function newMembership(disks: number, targets: number, erasureCode: boolean): Membership {
  const members = Array.from({ length: disks }, (): Member => ({ id: uuidGenerate(), state: 'active' }));
  return { system: uuidGenerate(), generation: 0, phase: 'creating', targets, erasureCode, members, resumes: [] };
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

/** Whether the disks in the slots `working` are a majority of the replicas of the system database. */
export function hasQuorum({ members }: Membership, working: readonly number[]): boolean {
  const voters = [...members.keys()].filter((slot) => slot < REPLICAS_MAX && members[slot]?.state !== 'lost');
  return 2 * voters.filter((slot) => working.includes(slot)).length > voters.length;
}

/** Two disks, each of which holds everything. A third one counts once it is filled. */
export function isMirror({ members }: Membership): boolean {
  return members.filter(({ isAdded }) => !isAdded).length === 2;
}

/** The slot that a mirror has to go on from, if only one of its disks works. */
export function survivorOf(membership: Membership, working: readonly number[]): number | undefined {
  const { members } = membership;
  const [slot = -1, ...others] = working.filter((each) => !members[each]?.isAdded);
  return isMirror(membership) && others.length === 0 && members[slot]?.state === 'active' ? slot : undefined;
}

/** Gives up all disks but one. */
export function resumedFrom({ members, resumes, generation }: Membership, survivor: number): Partial<Membership> {
  return {
    phase: 'resuming',
    members: members.map((member, slot) => (slot === survivor ? member : { ...member, state: 'lost' })),
    resumes: [...resumes, { id: uuidGenerate(), from: generation }],
  };
}

export function isUnfinished({ state }: Member): boolean {
  return state === 'new' || state === 'filling';
}
