import { isDaosError, objectIdToKey } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { systemClock } from '@daos/gurt';

import { rosterMark } from '../../roster_mark.js';
import { OBJ_ROSTER } from '../../rpc.js';
import type { DcObject } from '../object.js';
import { addressOf, isReadable } from '../replicas.js';
import { Roster, type RosterAnswer } from './roster.js';
import { ANSWER_MS } from './tenure.js';

/** Of one client. A new roster takes the place of the oldest; one that would take more marks ends. */
const ROSTERS_MAX = 4096;
const MARKS_MAX = 1 << 20;
/** A roster ends that was not used between two looks. */
const LOOK_MS = 10_000;

/** A roster and the way to its target. */
class KeptRoster {
  readonly roster = new Roster(systemClock, (marks) => this.ask(marks));
  isUsed = true;
  /** Modifications with later ids are in the roster. */
  private readonly since: bigint;
  private mapVersion: number;

  constructor(readonly obj: DcObject) {
    this.since = obj.cont.pool.system.hlc.get();
    this.mapVersion = obj.cont.pool.map.version;
  }

  lacks(dkey: Uint8Array): boolean {
    const { obj, roster } = this;
    const { version } = obj.cont.pool.map;
    if (version !== this.mapVersion) roster.forgetLease();
    this.mapVersion = version;
    return roster.lacks(rosterMark(obj.type, dkey));
  }

  private async ask(marks: readonly number[] | undefined): Promise<RosterAnswer | undefined> {
    const { obj, mapVersion } = this;
    try {
      const place = obj.groupCount === 1 ? obj.solePlace(0) : undefined;
      if (!place || !isReadable(place)) return undefined;
      const head = obj.head({ shard: place.shard, flags: 0, apiFlags: 0, dtiHlc: this.since });
      const { cart } = obj.cont.pool.system;
      const { output } = await cart.call(addressOf(place).endpoint, OBJ_ROSTER, { head, marks }, { timeoutMs: ANSWER_MS });
      return mapVersion === this.mapVersion ? output : undefined;
    } catch (error) {
      // who does without the lease hears of it; an older server knows no rosters
      return isDaosError(error, 'UNREG') ? { ms: 0, isShared: true } : undefined;
    }
  }
}

/** The rosters of one client, which targets know by the id of its modifications: whichever handle it writes through, they hear of it. */
class Rosters {
  private readonly kept = new Map<bigint, KeptRoster>();
  private marks = 0;
  private looking: NodeJS.Timeout | undefined;

  begin(obj: DcObject): void {
    const number = objectIdToKey(obj.oid);
    // objects of two containers may have the same id
    this.end(number);
    for (const oldest of this.kept.keys()) {
      if (this.kept.size < ROSTERS_MAX) break;
      this.end(oldest);
    }
    this.kept.set(number, new KeptRoster(obj));
    this.looking ??= setInterval(() => this.endUnused(), LOOK_MS).unref();
  }

  add(obj: DcObject, dkey: Uint8Array): void {
    const roster = this.use(obj)?.roster;
    if (!roster) return;
    const { size } = roster;
    roster.add(rosterMark(obj.type, dkey));
    this.marks += roster.size - size;
    if (this.marks > MARKS_MAX || roster.isOver) this.end(objectIdToKey(obj.oid));
  }

  lacks(obj: DcObject, dkey: Uint8Array): boolean {
    return this.use(obj)?.lacks(dkey) ?? false;
  }

  private use({ oid, cont }: DcObject): KeptRoster | undefined {
    const kept = this.kept.size > 0 ? this.kept.get(objectIdToKey(oid)) : undefined;
    if (kept?.obj.cont.uuid !== cont.uuid || kept.obj.cont.pool.uuid !== cont.pool.uuid) return undefined;
    kept.isUsed = true;
    return kept;
  }

  private end(number: bigint): void {
    this.marks -= this.kept.get(number)?.roster.size ?? 0;
    this.kept.delete(number);
  }

  private endUnused(): void {
    for (const [number, kept] of this.kept) {
      if (!kept.isUsed) this.end(number);
      kept.isUsed = false;
    }
    if (this.kept.size > 0) return;
    clearInterval(this.looking);
    this.looking = undefined;
  }
}

const rosters = new WeakMap<DcCont['pool']['system'], Rosters>();

/** Begins the roster of an object that is new, so that `dcObjLacks` can answer. Objects on more than one target get none. */
export function dcObjKeepRoster(obj: DcObject): void {
  obj.check(false);
  if (obj.isRedundant || obj.objectClass.groupCount !== 1) return;
  const { system } = obj.cont.pool;
  let own = rosters.get(system);
  if (!own) rosters.set(system, (own = new Rosters()));
  own.begin(obj);
}

/** True when a fetch would not find the dkey now; false: it takes a fetch to know. Waits for nobody. */
export function dcObjLacks(obj: DcObject, dkey: Uint8Array): boolean {
  obj.check(false);
  return rosters.get(obj.cont.pool.system)?.lacks(obj, dkey) ?? false;
}

/** For each request that may write a dkey, when it has its id and before it is sent. */
export function addToRoster(obj: DcObject, dkey: Uint8Array): void {
  rosters.get(obj.cont.pool.system)?.add(obj, dkey);
}
