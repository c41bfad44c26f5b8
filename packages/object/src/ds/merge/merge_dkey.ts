import { isDeepStrictEqual } from 'node:util';

import { DaosError, EPOCH_MAX, IodType, type Epoch, type UnitOid } from '@daos/common';
import { assert } from '@daos/gurt';
import type { KeyFlavours, VosHistoryRow, VosShardPart, VosVersion } from '@daos/vos';

import { erasureOf, type Erasure } from '../../dc/ec/erasure.js';
import { PartPacker } from '../ec/restore/packer.js';
import type { DkeyHistory } from '../ec/restore/settled.js';
import type { AkeyPlan } from './akey_plan.js';
import { ByteComparison } from './compare_bytes.js';
import { correctCopiedCells } from './copied_cells.js';
import { mayUndoDeletion } from './deleted_writes.js';
import { planDkey, type DkeyPlan } from './dkey_plan.js';
import { filledVersions } from './filled_versions.js';
import { GroupReader, type ReadShard } from './group_reader.js';
import { Member, ascending, groupBy, type ShardAge } from './members.js';
import { MissingMarks } from './missing_marks.js';

/** The shards of a redundancy group. Aggregation is held on all of them, and their modifications are durable when they resolve. */
export interface MergedGroup {
  readonly unit: Omit<UnitOid, 'shard'>;
  readonly flavours: KeyFlavours;
  readonly cellRecords: number;
  readonly snapshots: readonly Epoch[];
  readonly shards: readonly (ShardAge & { readonly shard: number })[];
  /** For a repair beside clients: only versions up to this epoch are merged, all bytes are compared, and nothing is rolled back. */
  readonly repairsUpTo: Epoch | undefined;
  readonly read: ReadShard;
  /** Imports a part, whose values replace those of the same version. */
  write(shard: number, part: VosShardPart): Promise<void>;
  discardAfter(shard: number, dkey: Uint8Array, epoch: Epoch): Promise<void>;
  deleteAkey(shard: number, dkey: Uint8Array, akey: Uint8Array): Promise<void>;
}

export interface MergedDkey {
  /** The shards that were modified. */
  readonly changed: readonly number[];
  /** Some value has no intact copy. */
  readonly isLost: boolean;
  /** See `ByteComparison`. */
  readonly isUnverified: boolean;
  readonly isRolledBack: boolean;
  /** A repair has left it as it is: see `mayUndoDeletion`. */
  readonly isAmbiguous: boolean;
  /** Nothing is visible, not even in a snapshot. */
  readonly isEmpty: boolean;
}

const AMBIGUOUS: MergedDkey = { changed: [], isLost: false, isUnverified: false, isRolledBack: false, isAmbiguous: true, isEmpty: false };

/**
 * Gives each shard the visible versions and the punches of a dkey that it lacks, at their own epochs: see docs/merge.md. Idempotent.
 * DER_AGAIN when the dkey changed meanwhile.
 */
export function mergeDkey(group: MergedGroup, dkey: Uint8Array): Promise<MergedDkey> {
  return new DkeyMerge(group, dkey).run();
}

class DkeyMerge {
  private readonly erasure: Erasure | undefined;
  private readonly reader: GroupReader;
  private readonly changed = new Set<number>();

  constructor(
    private readonly group: MergedGroup,
    private readonly key: Uint8Array,
  ) {
    this.erasure = erasureOf(group.unit, group.cellRecords);
    this.reader = new GroupReader(group.read, key, this.erasure, group.shards.length);
  }

  async run(): Promise<MergedDkey> {
    const comparison = new ByteComparison(this.reader.read);
    const plan = await (this.group.repairsUpTo === undefined ? this.planRestore() : this.planRepair(comparison));
    if (this.group.repairsUpTo !== undefined && plan.akeys.some(mayUndoDeletion)) return AMBIGUOUS;
    const { isUndecided, isUnverified } = comparison;
    const { cut } = plan.dkey;
    assert(cut === EPOCH_MAX || this.group.repairsUpTo === undefined, 'a repair beside clients discards nothing');
    assert(cut === EPOCH_MAX || plan.firstTorn === undefined, 'a dkey is rolled back only to a complete state');
    // Parity shards are the witnesses on which a repeat relies, so they change last.
    const members = plan.dkey.members.toSorted((a, b) => a.cell - b.cell);
    for (const member of members) await this.fill(member, plan);
    for (const { shard } of members.filter(({ epochs }) => epochs.some((epoch) => epoch > cut))) {
      await this.group.discardAfter(shard, this.key, cut);
      this.changed.add(shard);
    }
    const isEmpty = plan.akeys.every(({ needed }) => needed.length === 0);
    return {
      changed: [...this.changed],
      isLost: isUndecided || plan.firstTorn !== undefined,
      isUnverified,
      isRolledBack: cut < EPOCH_MAX,
      isAmbiguous: false,
      isEmpty,
    };
  }

  /** Reads no bytes of a dkey on which the shards agree. */
  private async planRestore(): Promise<DkeyPlan> {
    const plan = this.plan(await this.outlines(false));
    return hasFills(plan) ? this.plan(await this.outlines(true)) : plan;
  }

  private async planRepair(comparison: ByteComparison): Promise<DkeyPlan> {
    const outlines = await this.outlines(true);
    await comparison.run(this.plan(outlines));
    const plan = this.plan(outlines.map((outline) => withCorrupt(outline, comparison.wrong)));
    // A write may have reached one shard after it was read, and have committed on another before.
    if (
      hasFills(plan) &&
      !isDeepStrictEqual(
        (await this.outlines(true)).map(({ akeys }) => akeys),
        outlines.map(({ akeys }) => akeys),
      )
    ) {
      throw new DaosError('AGAIN', 'a dkey was modified while its shards were compared: try again');
    }
    return plan;
  }

  private outlines(verifies: boolean): Promise<DkeyHistory[]> {
    const { shards, repairsUpTo = EPOCH_MAX } = this.group;
    return Promise.all(shards.map(({ shard }) => this.reader.outline(shard, repairsUpTo, verifies)));
  }

  private plan(outlines: readonly DkeyHistory[]): DkeyPlan {
    const { erasure, key } = this;
    const { shards, snapshots, repairsUpTo } = this.group;
    const members = shards.map((age, i) => {
      const cell = erasure?.cellAt(key, age.shard % erasure.stripes.cellCount) ?? 0;
      return new Member(age.shard, cell, age, outlines[i] as DkeyHistory, erasure);
    });
    if (erasure) correctCopiedCells(members, BigInt(this.group.cellRecords));
    return planDkey(members, { coded: erasure, snapshots, mayRollBack: repairsUpTo === undefined });
  }

  /** Punches go first and values in the order of their epochs, so that an interrupted fill leaves a prefix of the history. */
  private async fill(member: Member, plan: DkeyPlan): Promise<void> {
    const marks = new MissingMarks(member, plan);
    const all = plan.akeys.flatMap((akey) => akey.fills.filter((fill) => fill.member === member).map((fill) => ({ ...fill, akey })));
    for (const { epoch, size, source, akey } of all) {
      assert(epoch <= plan.dkey.cut, 'a merge copies no write that it rolls back');
      assert(source !== undefined || size === 0 || akey.torn.has(epoch), 'data without a source is reported as lost');
    }
    if (all.length === 0 && marks.isEmpty) return;
    for (const akey of plan.akeys) if (hasOtherType(member, akey)) await this.group.deleteAkey(member.shard, this.key, akey.akey.key);
    const packer = new PartPacker(this.group.flavours, marks.object.added);
    const add = async (rows: readonly VosHistoryRow[]): Promise<void> => {
      for (const part of packer.add(rows)) await this.group.write(member.shard, part);
    };
    await add([{ kind: 'dkey', key: this.key, marks: marks.dkey.added }]);
    for (const [{ akey }, { added }] of marks.akeys)
      if (added.length > 0) await add([{ kind: 'akey', key: akey.key, type: IodType.NONE, marks: added }]);
    let isChanged = !marks.isEmpty;
    const byEpoch = groupBy(all, ({ epoch }) => epoch);
    for (const epoch of ascending(byEpoch.keys())) {
      for (const [akey, fills] of groupBy(byEpoch.get(epoch) ?? [], (fill) => fill.akey.akey)) {
        const corrupt = akey.claimsAt(epoch).flatMap((claim) => (claim.member === member && claim.isDamaged ? [claim.version] : []));
        const versions = await filledVersions(fills, [...new Set(corrupt)], this.erasure, this.reader.read);
        if (!versions[0]) continue;
        isChanged = true;
        await add([{ kind: 'akey', key: akey.key, type: typeOf(versions[0]), marks: [] }]);
        await add(versions.map((version) => ({ kind: 'value', version })));
      }
    }
    if (!isChanged) return;
    await this.group.write(member.shard, packer.end());
    this.changed.add(member.shard);
  }
}

function hasFills({ akeys }: DkeyPlan): boolean {
  return akeys.some(({ fills }) => fills.length > 0);
}

function typeOf({ recx }: VosVersion): IodType {
  return recx ? IodType.ARRAY : IodType.SINGLE;
}

/** An akey that was aggregated away may have been created again with the other type of value. */
function hasOtherType(member: Member, { akey, fills }: AkeyPlan): boolean {
  const type = member.settled.akeys.get(akey.name)?.type ?? IodType.NONE;
  return type !== IodType.NONE && fills.some((fill) => fill.member === member && typeOf(fill.version) !== type);
}

function withCorrupt(history: DkeyHistory, corrupt: ReadonlySet<VosVersion>): DkeyHistory {
  const marked = (version: VosVersion): VosVersion => (corrupt.has(version) ? { ...version, isDamaged: true } : version);
  return { ...history, akeys: history.akeys.map((akey) => ({ ...akey, versions: akey.versions.map(marked) })) };
}
