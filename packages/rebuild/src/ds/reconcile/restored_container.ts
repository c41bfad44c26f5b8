import { isDeepStrictEqual } from 'node:util';

import { EPOCH_MAX, isDaosError, objectIdClass, objectIdToString, type UnitOid, type Uuid } from '@daos/common';
import { forEachLimit, getLogger } from '@daos/gurt';
import { groupBy, newest, type ShardAge } from '@daos/object/internal';
import type { Placement } from '@daos/placement';
import type { ReconciledContainer } from '@daos/pool/ds';
import type { VosShardDigests } from '@daos/vos';

import { RECONCILE_OBJECTS, RECONCILE_SURVEY } from '../../reconcile_rpc.js';
import { isNeeded, readableGroup, type PlaceRules } from '../target/placement_plan.js';
import { ObjectCalls, TARGETS_IN_FLIGHT, type SessionCalls, type ShardAddress, type TargetAddress } from './calls.js';
import { mergeGroup, type GroupMember, type MergeCounts, type MergeRules } from './merge_group.js';
import { decideTransactions, type RestoredTarget } from './transactions.js';

const OBJECTS_IN_FLIGHT = 16;
const ALL_EPOCHS = { epr: { lo: 0n, hi: EPOCH_MAX } };

const log = getLogger('rebuild');

/** A member with the first page of its digests. */
type Probed = GroupMember & { readonly digests: VosShardDigests };
type Visit = (object: ObjectCalls, holder: ShardAddress, members: readonly GroupMember[]) => Promise<void>;

/** Reconciles the shards of one container after a restore. */
export class RestoredContainer {
  private readonly ages = new Map<string, ShardAge>();
  private readonly lost = new Set<string>();
  private lastModified = 0n;

  constructor(
    private readonly calls: SessionCalls,
    private readonly uuid: Uuid,
    private readonly placement: Placement,
    private readonly rules: PlaceRules & MergeRules,
  ) {}

  async reconcile(targets: readonly RestoredTarget[]): Promise<ReconciledContainer> {
    const { calls, uuid } = this;
    await decideTransactions(calls, uuid, targets);
    await forEachLimit(targets, TARGETS_IN_FLIGHT, async ({ moment, isComplete, ...at }) => {
      const { lastCommit, aggregatedTo } = (await calls.call(at, RECONCILE_SURVEY, { ...calls.id, container: uuid, moment })).output;
      this.lastModified = newest([this.lastModified, lastCommit]);
      this.ages.set(nameOf(at), { moment, isComplete, aggregatedTo });
    });
    const inOrder = targets.toSorted((a, b) => a.rank - b.rank || a.target - b.target);
    for (const target of inOrder) await this.scan(target, (...found) => this.collectStray(...found));
    for (const target of inOrder) await this.scan(target, (...found) => this.reconcileGroup(...found));
    return { uuid, lastModified: this.lastModified, lostObjects: this.lost.size };
  }

  /** Visits the shards of a target; those of one object one after the other, because they may belong to one group. */
  private async scan({ rank, target }: TargetAddress, visit: Visit): Promise<void> {
    const { calls, uuid } = this;
    let anchor: Uint8Array | undefined;
    do {
      const { units, lastWrite, next } = (await calls.call({ rank, target }, RECONCILE_OBJECTS, { ...calls.id, container: uuid, anchor }))
        .output;
      this.lastModified = newest([this.lastModified, lastWrite]);
      await forEachLimit(groupBy(units, ({ oid }) => objectIdToString(oid)).values(), OBJECTS_IN_FLIGHT, async (shards) => {
        for (const unit of shards) {
          const members = this.membersOf(unit);
          if (members.length > 0) await visit(new ObjectCalls(calls, uuid, unit), { rank, target, shard: unit.shard }, members);
        }
      });
      anchor = next;
    } while (anchor);
  }

  /** The shards of a group that are in service and present, in the order of the scan. None if the object cannot be placed. */
  private membersOf(unit: UnitOid): GroupMember[] {
    try {
      return readableGroup(this.placement, unit, this.rules)
        .flatMap((place) => {
          const age = this.ages.get(nameOf(place));
          return age ? [{ ...place, ...age }] : [];
        })
        .sort((a, b) => a.rank - b.rank || a.target - b.target || a.shard - b.shard);
    } catch (error) {
      if (isDaosError(error, 'INVAL')) return [];
      throw error;
    }
  }

  /** Deletes a shard that has moved away or was being filled. A successor whose image may predate the move gets its content first. */
  private async collectStray(object: ObjectCalls, holder: ShardAddress, members: readonly GroupMember[]): Promise<void> {
    if (isNeeded(this.placement, { ...object.unit, shard: holder.shard }, holder, this.rules, true)) return;
    const successor = members.find(({ shard }) => shard === holder.shard);
    if (successor && !successor.isComplete) await object.copy(holder, successor, true);
    await object.discard(holder);
  }

  /** A group is reconciled when the scan reaches the first member that has the object. */
  private async reconcileGroup(object: ObjectCalls, holder: ShardAddress, members: readonly GroupMember[]): Promise<void> {
    const { kind, groupSize, dataCells } = objectIdClass(object.unit.oid);
    const index = members.findIndex((member) => nameOf(member) === nameOf(holder) && member.shard === holder.shard);
    if (index < 0 || groupSize === 1) return;
    const probe = async (member: GroupMember): Promise<Probed> => ({ ...member, digests: await object.digests(member, ALL_EPOCHS) });
    const probed: Probed[] = [];
    for (const earlier of members.slice(0, index)) {
      probed.push(await probe(earlier));
      if (probed.at(-1)?.digests.object) return;
    }
    probed.push(...(await Promise.all(members.slice(index).map(probe))));
    const moment = newest(members.filter(({ isComplete }) => isComplete).map((member) => member.moment));
    const [latest, older] = [probed.filter((member) => member.moment >= moment), probed.filter((member) => member.moment < moment)];
    const isDeleted = latest.every(({ digests }) => !digests.object);
    if (kind !== 'ec') {
      if (isDeleted) await Promise.all(older.map((member) => object.discard(member)));
      else await this.reconcileReplicas(object, latest, older);
    } else if (members.length < dataCells) this.reportLoss(object, 'too few of its shards are in service');
    else if ((await this.merge(object, members)).visible === 0 && isDeleted) {
      await Promise.all(older.map((member) => object.discard(member)));
    }
  }

  /** The latest members are merged, because none of them is known to have all that the others have. */
  private async reconcileReplicas(object: ObjectCalls, latest: readonly Probed[], older: readonly Probed[]): Promise<void> {
    const source = latest.find(({ digests }) => digests.object) as Probed;
    const mayDiffer = ({ digests }: Probed): boolean => digests.next !== undefined || !isDeepStrictEqual(digests, source.digests);
    const isMerged = latest.length > 1 && latest.some(mayDiffer);
    if (isMerged) await this.merge(object, latest);
    await Promise.all(older.filter((member) => isMerged || mayDiffer(member)).map((member) => object.copy(source, member, false)));
  }

  private async merge(object: ObjectCalls, members: readonly GroupMember[]): Promise<MergeCounts> {
    const counts = await mergeGroup(object, members, this.rules);
    if (counts.rolledBack > 0) log.warn(`${this.subjectOf(object)}: ${counts.rolledBack} dkeys returned to an earlier version`);
    if (counts.lost > 0) this.reportLoss(object, `reads of ${counts.lost} dkeys fail until they are overwritten or removed`);
    return counts;
  }

  private reportLoss(object: ObjectCalls, detail: string): void {
    this.lost.add(objectIdToString(object.unit.oid));
    log.error(`${this.subjectOf(object)} cannot be reconciled: ${detail}`);
  }

  private subjectOf({ unit }: ObjectCalls): string {
    return `pool ${this.calls.id.pool}, container ${this.uuid}, object ${objectIdToString(unit.oid)}`;
  }
}

function nameOf({ rank, target }: TargetAddress): string {
  return `${rank}.${target}`;
}
