import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';
import { DtxHandle, dtxIdText } from '@daos/vos';

import { DtxStanding, type DtxHost, type DtxShard } from './host.js';
import { dtxKnown } from './known.js';
import { checkMapVersion } from './map_version.js';
import { participantsEncode, targetNo } from './participants.js';
import { Patience } from './resync/patience.js';
import type { DtxResync } from './resync/resync.js';
import { abortHere } from './take_back.js';
import type { DtxTask } from './transaction.js';
import type { DtxUnderWay } from './under_way.js';

/** Does the part of this target in transactions that others lead. */
export class DtxParticipation {
  constructor(
    private readonly host: DtxHost,
    private readonly underWay: DtxUnderWay,
    private readonly resync: DtxResync,
  ) {}

  /**
   * Prepares this target's part: it is made and durable, and stays without effect until the leader says that it counts. Throws what
   * `make` does; DER_INPROGRESS when another transaction is in its way that is not decided yet; DER_ALREADY when an earlier try counts;
   * DER_STALE when this target knows a newer pool map than the leader.
   */
  async prepare(task: DtxTask): Promise<void> {
    const { id, place, participants, version, isResent, modificationCount = 1 } = task;
    const known = checkMapVersion(this.host, place, version);
    assert(version === known, 'a target prepares only under the pool map that it has');
    assert(participants.length > 1, 'a transaction that another target leads has two participants at least');
    if (modificationCount === 0) return this.make(task);
    this.resync.watch(place);
    const work = this.underWay.begin(id);
    try {
      if (isResent && (await this.host.withShard(place, (shard) => this.isPrepared(shard, task)))) return;
      await this.make(task);
    } finally {
      this.underWay.end(work);
    }
  }

  private async make(task: DtxTask): Promise<void> {
    const { id, place, participants, version, epoch, isWide, isResolved = false, modificationCount = 1, make } = task;
    assert(modificationCount === 0 || this.underWay.has(id), 'operations on one transaction are serialized');
    const membership = participantsEncode(participants, isWide);
    let patience: Patience | undefined;
    for (;;) {
      // while it waited, servers may have gone that knew what it has read
      checkMapVersion(this.host, place, version);
      const handle = new DtxHandle({ id, epoch, isLeader: false, membership, version, modificationCount, isResolved });
      try {
        await make(handle);
        return this.prepared(task, handle);
      } catch (error) {
        patience ??= new Patience(this.host, this.resync, place, id, false);
        await patience.wait(error, handle);
      }
    }
  }

  /** Other transactions do not block reads: the client turns to their leader, which has all of the value. */
  private prepared({ place, participants: [leader] }: DtxTask, { isWide, mustCommitNow }: DtxHandle): void {
    if (leader && (isWide || mustCommitNow)) this.resync.noteBlockingLeader(place, leader);
  }

  /**
   * Whether the order was carried out before. What is left of an earlier try is taken back when the leader would have had to prepare it,
   * too: since it does not know it, that try cannot count. Otherwise those decide it who took part.
   */
  private async isPrepared(shard: DtxShard, { id, epoch, participants }: DtxTask): Promise<boolean> {
    const { standing, epoch: known } = dtxKnown(shard, id);
    // what this target has forgotten, the leader would know
    if (standing === DtxStanding.UNKNOWN || standing === DtxStanding.FORGOTTEN) return false;
    if (standing === DtxStanding.COMMITTED) throw new DaosError('ALREADY', `transaction ${dtxIdText(id)} is committed`);
    if (standing === DtxStanding.PREPARED && known === epoch) return true;
    const [open] = standing === DtxStanding.PREPARED ? shard.dtxOpen([id]) : [];
    const leaderNo = participants[0] && targetNo(participants[0]);
    if (!open || known > epoch || !open.participants.some((participant) => targetNo(participant) === leaderNo)) {
      throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is open at epoch ${known}, not ${epoch}`);
    }
    await abortHere(shard, open);
    return false;
  }
}
