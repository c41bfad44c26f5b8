import { pause, retrying } from '@daos/common';
import {
  FAULT_ROLLED_BACK,
  databaseAcceptRollback,
  describeError,
  isFault,
  poolAcceptRollback,
  poolList,
  poolQuery,
  type ControlClient,
  type PoolInfo,
} from '@daos/control';
import { InterruptedError, VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { pollUntil } from '@daos/gurt';

import { failAs, withControl } from '../session.js';
import { databaseText, outcomeJson, poolText, summaryText, type Outcome, type PoolOutcome } from './rollback_report.js';

const TIMEOUT_SECONDS_DEFAULT = 60;
const POLL_MS = 500;

interface Report {
  readonly state: string;
  readonly problem: string;
}

/** The system database, or a pool. */
interface Subject<R extends Report> {
  readonly ask: (dryRun: boolean) => Promise<R>;
  readonly progress: (text: string) => void;
}

/** `dmg system accept-rollback`: first the system database, without which no engine joins, then all pools at once. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const outcome = await withControl(context, (client) => new Acceptance(context, client).run()).catch((error: unknown) => {
    if (context.signal.aborted)
      throw new InterruptedError('interrupted; the servers finish what has begun: repeat the command for the rest');
    return failAs('system accept-rollback failed')(error);
  });
  context.io.print(summaryText(outcome));
  const json = outcomeJson(outcome);
  const failures = (outcome.pools ?? []).flatMap(({ name, error }) => (error === undefined ? [] : `pool ${name}: ${error}`));
  if (failures.length > 0) throw new VerbFailure(new Error(`system accept-rollback failed: ${failures.join('; ')}`), json);
  return { json };
}

class Acceptance {
  private readonly isDryRun: boolean;
  private readonly timeoutMs: number;

  constructor(
    private readonly context: VerbContext,
    private readonly client: ControlClient,
  ) {
    const { dryRun, timeout } = context.options;
    this.isDryRun = dryRun === true;
    this.timeoutMs = 1000 * (typeof timeout === 'number' ? timeout : TIMEOUT_SECONDS_DEFAULT);
  }

  async run(): Promise<Outcome> {
    const { client, context, isDryRun } = this;
    const subject = this.subject('System database', (dryRun) => databaseAcceptRollback(client, { dryRun }));
    const database = await this.verified(subject, true);
    const isRolledBack = database.state !== 'current';
    if (isRolledBack) context.io.print(databaseText(database));
    if (isRolledBack && !isDryRun) await this.accept(subject);
    if ((isRolledBack && isDryRun) || context.options.databaseOnly === true) return { isDryRun, database };
    const { pools } = await this.whenServed(() => poolList(client, { noQuery: true }));
    const ready = pools.filter(({ state }) => state === 'Ready');
    return { isDryRun, database, pools: await Promise.all(ready.map((pool) => this.runPool(pool))) };
  }

  /** The failure of one pool does not stop the others. */
  private async runPool({ uuid, label }: PoolInfo): Promise<PoolOutcome> {
    const { client, context } = this;
    const outcome: PoolOutcome = { uuid, name: label || uuid };
    let force = context.options.force === true;
    const subject = this.subject(`Pool ${outcome.name}`, async (dryRun) => {
      const report = await this.whenServed(() => poolAcceptRollback(client, uuid, { dryRun, force }));
      // An engine that restarts from now on does not start from an image.
      if (report.state === 'reconciling') force = false;
      return report;
    });
    try {
      outcome.found = await this.verified(subject, true);
      const isRolledBack = outcome.found.state !== 'current';
      if (isRolledBack) context.io.print(poolText(outcome.name, outcome.found));
      if (this.isDryRun) return outcome;
      if (isRolledBack) await this.accept(subject);
      // Also for a current pool: an interrupted run may have reconciled it.
      outcome.health = (await poolQuery(client, uuid, ['rebuild'], { health: true })).health;
    } catch (error) {
      context.signal.throwIfAborted();
      outcome.error = describeError(error);
    }
    return outcome;
  }

  /** Has no deadline: reconciling takes as long as the data needs. */
  private async accept(subject: Subject<Report>): Promise<void> {
    let report = await this.verified(subject, false);
    while (report.state !== 'current') {
      subject.progress(report.problem === '' ? 'reconciling' : `reconciling, retrying after: ${report.problem}`);
      await pause(POLL_MS, this.context.signal);
      // Accepting again releases a pool from a rank that has been excluded meanwhile.
      report = await this.verified(subject, report.state === 'reconciling' && report.problem === '');
    }
    subject.progress('rollback accepted');
  }

  /** Waits for servers and ranks that are starting. Throws what is still missing at the timeout. */
  private async verified<R extends Report>({ ask, progress }: Subject<R>, dryRun: boolean): Promise<R> {
    let report: R | undefined;
    const isVerified = async (): Promise<boolean> => {
      report = await ask(dryRun);
      if (report.state === 'unverified') progress(`waiting: ${report.problem}`);
      return report.state !== 'unverified';
    };
    if ((await pollUntil(isVerified, { everyMs: POLL_MS, timeoutMs: this.timeoutMs })) && report) return report;
    throw new Error(report?.problem);
  }

  /** Replicas report the rollback until they have heard of its acceptance. */
  private whenServed<T>(call: () => Promise<T>): Promise<T> {
    const mayPass = (error: unknown): boolean => isFault(error, FAULT_ROLLED_BACK);
    return retrying({ pauses: { nextMs: () => POLL_MS }, timeoutMs: this.timeoutMs, mayPass }, call);
  }

  private subject<R extends Report>(title: string, ask: Subject<R>['ask']): Subject<R> {
    let last = '';
    const progress = (text: string): void => {
      if (text !== last) this.context.io.print(`${title}: ${text}\n`);
      last = text;
    };
    return { ask, progress };
  }
}
