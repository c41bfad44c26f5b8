import { crc32 } from 'node:zlib';

import type { Epoch } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import type { RaftHello } from '@daos/proto/raft/transport';
import { StorageHistory, type StorageState } from '@daos/rdb';

/**
 * Detects that a replica of the system database was restored from an old image. Its mark advances with every change of its log or vote,
 * and goes with every message. So a replica that has relied on an acknowledgement remembers a mark that an earlier image lacks.
 */
export class ReplicaHistory {
  /** What the peers are told. Storing their marks advances the own one too; telling them that would never end. */
  mark: Epoch;

  private constructor(
    private readonly history: StorageHistory,
    private readonly log: ControlLog,
  ) {
    this.mark = history.mark;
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

  /** The replica is new, so no peer remembers it. */
  accept(): void {
    this.history.accept();
  }

  async advance(): Promise<void> {
    await this.logged(this.history.advance());
    this.mark = this.history.mark;
  }

  /** Remembers a peer's mark, and returns the highest that it had reported. A recovery accepts the copy as it is, and starts afresh. */
  witness({ replica, generation, mark }: Pick<RaftHello, 'replica' | 'generation' | 'mark'>): Epoch {
    const known = this.history.witness(crc32(`${replica} ${generation}`), mark);
    if (mark > known) void this.logged(this.history.advance());
    return known;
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

  private logged(write: Promise<void>): Promise<void> {
    return write.catch((error: unknown) => this.log.error(`system database: cannot store its mark: ${errorMessage(error)}`));
  }
}
