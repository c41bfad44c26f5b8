import { pause } from '@daos/common';
import { FAULT_ROLLED_BACK, databaseAcceptRollback, isFault, poolAcceptRollback, poolQuery, type ControlClient } from '@daos/control';
import { shellWord } from '@daos/gurt/internal';

const POLL_MS = 1_000;
const CALL = { timeoutMs: 60_000 };

/** Keeps a system that was restored from images running until its rollback is accepted. That is a user's decision, so it has no deadline. */
export class RollbackWait {
  private lastStep = '';

  constructor(
    private readonly client: ControlClient,
    private readonly signal: AbortSignal,
    private readonly onStep?: (step: string) => void,
    /** Gets the reason for a wait that only this command ends. */
    private readonly onWait?: (text: string, command: string) => Promise<void>,
  ) {}

  /** Repeats `work` while it fails because of a rollback. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (!isFault(error, FAULT_ROLLED_BACK)) throw error;
        const report = await databaseAcceptRollback(this.client, { ...CALL, dryRun: true }).catch(() => undefined);
        const old = report?.replicas.filter(({ state }) => state === 'rolledBack').map(({ address }) => address) ?? [];
        const text = `${error.description}${old.length > 0 ? ` (on ${old.join(', ')})` : ''}`;
        await this.onWait?.(text, `dmg -o ${shellWord(this.client.config.path ?? '')} system accept-rollback`);
        await this.wait(`waiting: ${text}; ${error.resolution}`);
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
