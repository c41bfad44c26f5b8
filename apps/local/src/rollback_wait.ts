import { pause } from '@daos/common';
import { FAULT_ROLLED_BACK, isFault, poolAcceptRollback, poolQuery, type ControlClient } from '@daos/control';

const POLL_MS = 1_000;
const CALL = { timeoutMs: 60_000 };

/** Keeps a system that was restored from images running until its rollback is accepted. That is a user's decision, so it has no deadline. */
export class RollbackWait {
  private lastStep = '';

  constructor(
    private readonly client: ControlClient,
    private readonly signal: AbortSignal,
    private readonly onStep?: (step: string) => void,
  ) {}

  /** Repeats `work` while it fails because of a rollback. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (!isFault(error, FAULT_ROLLED_BACK)) throw error;
        await this.wait(`waiting: ${error.description}; ${error.resolution}`);
      }
    }
  }

  /** Returns when no rollback keeps the pool from serving. Other failures are left to the caller's next use of the pool. */
  async untilServed(pool: string): Promise<void> {
    for (;;) {
      const report = await this.retrying(async () => {
        await poolQuery(this.client, pool, ['rebuild'], CALL);
        return poolAcceptRollback(this.client, pool, { ...CALL, dryRun: true });
      }).catch(() => this.signal.throwIfAborted());
      if (!report || report.state === 'current' || report.state === 'unverified') return;
      if (report.state === 'rolledBack' && !report.isUnattended) {
        return this.tell(`WARNING: a rank of pool ${pool} has gone back in time; see \`dmg system accept-rollback --dry-run\``);
      }
      await this.wait(`waiting: pool ${pool} is being reconciled after a rollback`);
    }
  }

  private async wait(step: string): Promise<void> {
    this.tell(step);
    await pause(POLL_MS, this.signal);
    this.signal.throwIfAborted();
  }

  private tell(step: string): void {
    if (step !== this.lastStep) this.onStep?.(step.replaceAll('`dmg ', () => `\`dmg -o ${this.client.config.path} `));
    this.lastStep = step;
  }
}
