import { DaosError, Retry, isDaosError } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { addressOf, isHung, isReadable, watchRead, type ReplicaRoute, type ReplicaSource } from '../replicas.js';
import type { DcObject } from '../object.js';
import { OPERATION_TIMEOUT_MS, delayMs, isBehindExclusion, refreshRoutes, sleep, type ObjOptions, type ShardAddress } from '../retry.js';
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
    if (failure !== undefined) throw new MemberLost(member, Retry.isSilent(failure), `${what} cannot be read: ${String(failure)}`, failure);
    const source = obj.replicasOf(group);
    const place = this.erasure.placeOf(source.replicas, member);
    if (!place) throw new MemberLost(member, false, `${what} is not in service`);
    if (isHung(source, place) && this.canSpareHung(source)) {
      throw new MemberLost(member, true, `${what} cannot be read: rank ${place.rank} does not reply`);
    }
    this.last = place;
    return addressOf(place);
  }

  watch(cancel: (error: DaosError) => void): (() => void) | undefined {
    const source = this.obj.replicasOf(this.group);
    return this.last && watchRead(source, this.last, () => this.canSpareHung(source), cancel);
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

  private canSpareHung(source: ReplicaSource): boolean {
    const awake = source.replicas.filter((place) => isReadable(place) && !isHung(source, place));
    return new Set(awake.map((place) => this.erasure.memberAt(place))).size >= this.erasure.dataCells.length;
  }
}

/**
 * Repeats a read while more members are unreachable than the group has parity, with the deadline and the backoff of a replicated read.
 * `read` records the members that it lost, and throws one of them when they are too many. That is final if too many are lost permanently;
 * otherwise the data is only out of reach, and the read ends with DER_TIMEDOUT.
 */
export async function awaitingMembers<T>(
  obj: DcObject,
  erasure: Erasure,
  { timeoutMs = OPERATION_TIMEOUT_MS, signal }: ObjOptions,
  read: (lost: Map<number, MemberLost>) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let retries = 1; ; retries++) {
    const lost = new Map<number, MemberLost>();
    const { version } = obj.cont.pool.map;
    try {
      return await read(lost);
    } catch (error) {
      if (!(error instanceof MemberLost)) throw error;
      // members that were out under different pool maps may never have been out together
      if (obj.cont.pool.map.version !== version) continue;
      const losses = [...lost.values()];
      const passing = losses.find(({ isPassing }) => isPassing);
      if (!passing || losses.filter(({ isPassing }) => !isPassing).length > erasure.parityCells.length) {
        // a disk that fails now may be repaired
        const ioError = losses.map(({ cause }) => cause).find((cause) => isDaosError(cause, 'NVME_IO'));
        if (await isBehindExclusion(obj.cont.pool, ioError, version, deadlineMs, signal)) continue;
        throw ioError ?? error;
      }
      const cause = passing.cause ?? new DaosError('TIMEDOUT');
      const pauseMs = delayMs(false, cause, retries);
      if (performance.now() + pauseMs >= deadlineMs) throw new DaosError('TIMEDOUT', passing.detail, { cause: error });
      await sleep(pauseMs, signal);
      await refreshRoutes(obj.cont.pool, cause, deadlineMs, signal);
    }
  }
}

/**
 * Asks about keys below a dkey: a shard of its parity, which has all of them; when none of these is left, all shards of its data, each of which
 * has some. Throws DER_DATA_LOSS when these do not answer either.
 */
export function askKeyHolders<T>(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  options: ObjOptions,
  ask: (route: MemberRoute, cell: number) => Promise<T>,
): Promise<readonly T[]> {
  const group = obj.groupOf(dkey);
  const askMember = (cell: number): Promise<T> => ask(new MemberRoute(obj, erasure, group, erasure.memberOf(dkey, cell)), cell);
  return awaitingMembers(obj, erasure, options, async (lost) => {
    for (const cell of erasure.parityCells) {
      const answers = await answersOf([askMember(cell)], lost);
      if (answers.length > 0) return answers;
    }
    const answers = await answersOf(erasure.dataCells.map(askMember), lost);
    checkTolerated(erasure, lost);
    return answers;
  });
}

/** What one member of a group has answered. */
export interface MemberAnswer<T> {
  readonly member: number;
  readonly answer: T;
}

/**
 * Asks all members of a group that can be read: each dkey is on more of them than can be missing. Throws DER_DATA_LOSS when too many are.
 */
export function askMembers<T>(
  obj: DcObject,
  erasure: Erasure,
  group: number,
  options: ObjOptions,
  ask: (route: ReplicaRoute, member: number) => Promise<T>,
): Promise<readonly MemberAnswer<T>[]> {
  return awaitingMembers(obj, erasure, options, async (lost) => {
    const asked = Array.from({ length: erasure.stripes.cellCount }, async (_, member) => ({
      member,
      answer: await ask(new MemberRoute(obj, erasure, group, member), member),
    }));
    const answers = await answersOf(asked, lost);
    checkTolerated(erasure, lost);
    return answers;
  });
}

/** The replies of the members that can be read. The others are added to `lost`. */
async function answersOf<T>(asked: readonly Promise<T>[], lost: Map<number, MemberLost>): Promise<T[]> {
  const answers: T[] = [];
  for (const outcome of await Promise.allSettled(asked)) {
    if (outcome.status === 'fulfilled') answers.push(outcome.value);
    else if (outcome.reason instanceof MemberLost) lost.set(outcome.reason.member, outcome.reason);
    else throw outcome.reason;
  }
  return answers;
}

function checkTolerated({ parityCells }: Erasure, lost: ReadonlyMap<number, MemberLost>): void {
  const [first] = lost.values();
  if (first && lost.size > parityCells.length) throw first;
}
