import { DaosError, dkeyToEcStart, objectIdClass, type ErasureCode, type ObjectClass, type UnitOid } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { erasureCodeOf } from '../../ec/code.js';
import { Stripes } from '../../ec/stripes.js';
import { objectIdClassBits } from '../../key_flavours.js';
import { isReadable, leaderOf, type ReplicaSource } from '../replicas.js';

/**
 * Who has which cell of what in an object with erasure code. Members are the places of a group as its class counts them, the same in each
 * version of the pool map; the cells of each dkey begin at another one.
 */
export class Erasure {
  readonly stripes: Stripes;
  readonly code: ErasureCode;
  /** Cells of data, and of parity. */
  readonly dataCells: readonly number[];
  readonly parityCells: readonly number[];

  constructor(
    private readonly type: number,
    objectClass: ObjectClass,
    private readonly layoutVersion: number,
    cellRecords: number,
  ) {
    const { dataCells, parityCells } = objectClass;
    this.stripes = new Stripes({ dataCells, parityCells, cellRecords });
    this.code = erasureCodeOf(dataCells, parityCells);
    this.dataCells = Array.from({ length: dataCells }, (_, cell) => cell);
    this.parityCells = Array.from({ length: parityCells }, (_, i) => dataCells + i);
  }

  /** The member that has a cell of a dkey. */
  memberOf(dkey: Uint8Array, cell: number): number {
    const { cellCount } = this.stripes;
    const start = this.layoutVersion === 0 ? 0 : dkeyToEcStart(this.type, dkey, cellCount);
    return (start + cell) % cellCount;
  }

  membersOf(dkey: Uint8Array, cells: readonly number[]): number[] {
    return cells.map((cell) => this.memberOf(dkey, cell));
  }

  /** The cell of a dkey that a member has. */
  cellAt(dkey: Uint8Array, member: number): number {
    const { cellCount } = this.stripes;
    return (member + cellCount - this.memberOf(dkey, 0)) % cellCount;
  }

  /** The member at a place of a group. */
  memberAt({ shard }: ShardPlace): number {
    return shard % this.stripes.cellCount;
  }

  /** The place of a member that can be read; undefined when there is none. */
  placeOf(places: readonly ShardPlace[], member: number): ShardPlace | undefined {
    return places.find((place) => isReadable(place) && this.memberAt(place) === member);
  }

  /** Each modification of a dkey reaches all shards of its parity: the last one in service leads. */
  leaderOf({ replicas, ...source }: ReplicaSource, dkey: Uint8Array): ShardPlace {
    for (const cell of [...this.parityCells].reverse()) {
      const place = this.placeOf(replicas, this.memberOf(dkey, cell));
      if (place) return place;
    }
    return leaderOf({ ...source, replicas }, 0n);
  }

  /** Throws DER_IO when so many members are not in service that nobody could read what is written now. */
  checkWritable(places: readonly ShardPlace[], subject: string): void {
    const members = new Set(places.filter(isReadable).map((place) => this.memberAt(place)));
    const missing = this.stripes.cellCount - members.size;
    if (missing > this.parityCells.length) throw new DaosError('IO', `${missing} shards of a group of ${subject} are not in service`);
  }
}

/** Undefined for a replicated object. */
export function erasureOf({ oid, layoutVersion }: Omit<UnitOid, 'shard'>, cellRecords: number): Erasure | undefined {
  const objectClass = objectIdClass(oid);
  return objectClass.kind === 'ec' ? new Erasure(objectIdClassBits(oid) >>> 24, objectClass, layoutVersion, cellRecords) : undefined;
}
