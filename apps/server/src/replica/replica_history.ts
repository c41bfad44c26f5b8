import { crc32 } from 'node:zlib';

import { EPOCH_MAX, type Epoch } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import type { RaftCopy, RaftHello, RaftMarkGap } from '@daos/proto/raft/transport';
import { StorageHistory, type StorageState } from '@daos/rdb';

type Peer = Pick<RaftHello, 'replica' | 'generation' | 'mark' | 'gap'>;

/**
 * Detects that a replica of the system database was restored from an old image. Its mark advances with every change of its log or vote,
 * and goes with every message. So a replica that has relied on an acknowledgement remembers a mark that an earlier image lacks.
 */
export class ReplicaHistory {
  /** What the peers are told. Storing their marks advances the own one too; telling them that would never end. */
  mark: Epoch;
  /** The marks that this storage has skipped at its start. Peers get it with the mark. */
  gap: RaftMarkGap | undefined;
  private readonly imageMark: Epoch;

  private constructor(
    private readonly history: StorageHistory,
    private readonly log: ControlLog,
  ) {
    this.mark = this.imageMark = history.mark;
    this.gap = { after: history.mark, before: EPOCH_MAX };
  }

  static async open(folder: string, log: ControlLog): Promise<ReplicaHistory> {
    let last = 0n;
    const tick = (): Epoch => (last = last < BigInt(Date.now()) ? BigInt(Date.now()) : last + 1n);
    const history = await StorageHistory.open(folder, tick);
    if (history.mark > last) last = history.mark;
    return new ReplicaHistory(history, log);
  }

  get state(): StorageState {
    return this.history.state;
  }

  /** A rollback resets the mark if it has advanced since the restore. */
  get summary(): Pick<RaftCopy, 'state' | 'imageMark' | 'hasDiverged'> {
    const { state, mark } = this.history;
    return { state, imageMark: this.imageMark, hasDiverged: state === 'rolledBack' && (mark === 0n || mark !== this.imageMark) };
  }

  /** The replica is new, so no peer remembers it. */
  accept(): void {
    this.history.accept();
    this.gap = undefined;
  }

  async advance(): Promise<void> {
    await this.store();
    this.mark = this.history.mark;
  }

  /** Remembers a peer's mark, and returns the highest that it had reported. A recovery accepts the copy as it is, and starts afresh. */
  witness(peer: Peer): Epoch {
    // The new marks of a restored peer would erase the evidence against it.
    const mark = this.contradicts(peer) ? 0n : peer.mark;
    const known = this.history.witness(keyOf(peer), mark);
    if (mark > known) void this.store();
    return known;
  }

  /** The peer was restored from an image, although it may not know: it has skipped a mark that this replica remembers. */
  contradicts(peer: Peer): boolean {
    const known = this.history.witness(keyOf(peer), 0n);
    return peer.gap !== undefined && known > peer.gap.after && known < peer.gap.before;
  }

  /** Updates the state from replies to a greeting. `isQuorum`: the replica could take part in a decision with those that have replied. */
  async judge(replies: readonly RaftHello[], isQuorum: boolean): Promise<void> {
    const { history } = this;
    if (history.state === 'rolledBack') return;
    if (replies.some(({ witnessed }) => history.isContradictedBy(witnessed))) await this.logged(history.rolledBack());
    else if (isQuorum) history.state = 'current';
  }

  /** Resolves when no write is under way. */
  idle(): Promise<void> {
    return this.history.idle();
  }

  private async store(): Promise<void> {
    await this.logged(this.history.advance());
    const { mark } = this.history;
    if (this.gap?.before === EPOCH_MAX && mark > this.gap.after) this.gap = { ...this.gap, before: mark };
  }

  private logged(write: Promise<void>): Promise<void> {
    return write.catch((error: unknown) => this.log.error(`system database: cannot store its mark: ${errorMessage(error)}`));
  }
}

function keyOf({ replica, generation }: Peer): number {
  return crc32(`${replica} ${generation}`);
}
