import { DaosError, Retry } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { addressOf, type ReplicaRoute } from '../replicas.js';
import type { DcObject } from '../object.js';
import type { ShardAddress } from '../retry.js';
import type { Erasure } from './erasure.js';

/** A member of a group cannot be read: others have to make up for it. */
export class MemberLost extends DaosError {
  constructor(
    readonly member: number,
    /** The pool counts on it, so it may answer later. */
    readonly isPassing: boolean,
    detail: string,
    cause?: unknown,
  ) {
    super('DATA_LOSS', detail, { cause });
  }
}

/** Reads go to this member of a group and to no other: they fail with `MemberLost` when it does not answer, or its data are damaged. */
export class MemberRoute implements ReplicaRoute {
  private last: ShardPlace | undefined;
  private failure: unknown;

  constructor(
    private readonly obj: DcObject,
    private readonly erasure: Erasure,
    private readonly group: number,
    private readonly member: number,
  ) {}

  address(): ShardAddress {
    const { obj, member, group, failure } = this;
    const what = `shard ${member} of a group of ${obj.subject}`;
    if (failure !== undefined) throw new MemberLost(member, true, `${what} cannot be read: ${String(failure)}`, failure);
    const place = this.erasure.placeOf(obj.placesOf(group), member);
    if (!place) throw new MemberLost(member, false, `${what} is not in service`);
    this.last = place;
    return addressOf(place);
  }

  turnsFrom(error: unknown): boolean {
    if (error instanceof MemberLost) return false;
    const isSilent = Retry.isSilent(error);
    if (!isSilent && !Retry.isDamaged(error)) return false;
    if (isSilent && this.last) this.obj.replicasOf(this.group).silentRanks.add(this.last.rank);
    this.failure = error;
    return true;
  }

  same(): ReplicaRoute {
    const address = this.last ? addressOf(this.last) : this.address();
    return { address: () => address, turnsFrom: () => false };
  }
}

/**
 * Asks about keys below a dkey: a shard of its parity, which has all of them; when none of these is left, all shards of its data, each of which
 * has some. Throws DER_DATA_LOSS when these do not answer either.
 */
export async function askKeyHolders<T>(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  ask: (route: ReplicaRoute, cell: number) => Promise<T>,
): Promise<readonly T[]> {
  const group = obj.groupOf(dkey);
  const askMember = (cell: number): Promise<T> => ask(new MemberRoute(obj, erasure, group, erasure.memberOf(dkey, cell)), cell);
  for (const cell of erasure.parityCells) {
    try {
      return [await askMember(cell)];
    } catch (error) {
      if (!(error instanceof MemberLost)) throw error;
    }
  }
  return Promise.all(erasure.dataCells.map(askMember));
}

/** What one member of a group has answered. */
export interface MemberAnswer<T> {
  readonly member: number;
  readonly answer: T;
}

/**
 * Asks all members of a group that can be read: each dkey is on more of them than can be missing. Throws DER_DATA_LOSS when too many are.
 */
export async function askMembers<T>(
  obj: DcObject,
  erasure: Erasure,
  group: number,
  ask: (route: ReplicaRoute, member: number) => Promise<T>,
): Promise<readonly MemberAnswer<T>[]> {
  const members = Array.from({ length: erasure.stripes.cellCount }, (_, member) => member);
  const outcomes = await Promise.allSettled(members.map((member) => ask(new MemberRoute(obj, erasure, group, member), member)));
  const answers: MemberAnswer<T>[] = [];
  const lost: MemberLost[] = [];
  outcomes.forEach((outcome, member) => {
    if (outcome.status === 'fulfilled') answers.push({ member, answer: outcome.value });
    else if (outcome.reason instanceof MemberLost) lost.push(outcome.reason);
    else throw outcome.reason;
  });
  const [first] = lost;
  if (first && lost.length > erasure.parityCells.length) throw first;
  return answers;
}
