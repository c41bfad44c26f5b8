import { errorMessage } from '@daos/gurt';

import { AGENT_FAULT } from '../model/conditions.js';
import { Violation } from '../model/violation.js';
import { returnToService } from '../system/repair.js';
import { PLAIN, SECOND_POOL } from '../system/second_pool.js';
import type { World } from '../world.js';
import { restorePlain } from './second_pool.js';
import { STATUS_PAUSE_MS, statusText, toleratedBy } from './status.js';

const RECOVERY_MS_MAX = 180_000;
/** A disk that works returns by itself, so the advice of `status` is followed only when it has stood this long. */
const PATIENCE_MS = 75_000;
const REPEAT_MS = 8000;
/** Advice that fails so often with the same error is wrong. */
const FAILURES_MAX = 6;
/** Advice that only shows more, or that `Recovery` follows unasked. */
const INFORMATIVE = / (query|list-|net-test)|^systemctl start|RANK/;
/** The system takes a moment to learn of a faulty device. */
const UNREPORTED_POLLS_MAX = 5;

/** An administrator who restarts what is down, undoes their own commands, and otherwise does only what health advises. */
export class Recovery {
  private readonly lastRunMs = new Map<string, number>();
  private readonly failures: string[] = [];
  private unreportedPolls = 0;
  private advice: { readonly command: string | null; readonly sinceMs: number } | undefined;

  constructor(
    private readonly world: World,
    private readonly commandsEnded: AbortSignal,
  ) {}

  /** Resolves when the system is healthy and `isQuiet`. */
  async run(isQuiet: () => boolean): Promise<void> {
    while (this.world.configuration.hasDisks && this.world.host.isAttended) await this.world.sleep(STATUS_PAUSE_MS);
    const attempt = async (): Promise<void> => {
      const wasQuiet = isQuiet();
      await this.advance();
      if (!wasQuiet) throw new Error('health reports no problem, but a call or command is still waiting');
    };
    await this.world.eventually(RECOVERY_MS_MAX, attempt).catch((error: unknown) => {
      throw new Violation('no recovery', errorMessage(error));
    });
  }

  /** Takes the next step, and throws what is still wrong. */
  private async advance(): Promise<void> {
    const hadCommands = !this.commandsEnded.aborted;
    const { servers, processes, conditions } = this.world;
    await servers.deployment.restartDead();
    if (this.world.configuration.hasDisks) await this.advanceDisks();
    const absent = await servers.absentRanks();
    if (absent.length > 0) return this.follow(`dmg system start --ranks=${absent}`, 'a rank has not joined');
    const faulty = (await servers.devices()).find(({ isFaulty }) => isFaulty);
    const { health, disabledRanks, disabledTargets } = await servers.pool().catch(async (error: unknown) => {
      if (faulty) await returnToService(this.world, faulty);
      throw error;
    });
    const all = health?.problems ?? [];
    const [first] = all.filter(({ text, command }) => !text.startsWith('warning') || command.includes('list-devices'));
    const report = all.map(({ text }) => text).join('; ');
    const isOfPool = !this.world.configuration.hasSpareRank;
    if (faulty && !report.includes(faulty.uuid) && ++this.unreportedPolls === UNREPORTED_POLLS_MAX && isOfPool)
      this.world.report(new Violation('wrong health', `device ${faulty.uuid} is faulty, but health reports [${report}]`));
    const isAdvised = all.some(({ command }) => command.includes('list-devices')) && !first?.command.includes('--watch');
    // A leader of the previous release advises to wait for a rebuild that needs the faulty device.
    const isStuck = this.world.configuration.hasPreviousServers && report.includes('has made no progress');
    if (faulty && (isAdvised || isStuck || (!first && this.unreportedPolls >= UNREPORTED_POLLS_MAX)))
      await returnToService(this.world, faulty);
    else if (!faulty && disabledTargets > 0 && (!first || /list-devices|RANK/.test(first.command)))
      return this.follow(`dmg pool reintegrate tank --ranks=${[...(disabledRanks ?? [])]}`, report);
    else if (first) return this.follow(first.command, report);
    if (faulty) throw new Error(`device ${faulty.uuid} was faulty`);
    const [cleanup] = /dmg system cleanup [^\s;]+/.exec(report) ?? [];
    if (cleanup !== undefined) {
      // An agent that has run throughout has to close the handle of a killed command by itself.
      if (hadCommands || !conditions.isActive(AGENT_FAULT)) throw new Error(report);
      return this.follow(cleanup, report);
    }
    if (this.world.configuration.hasSecondPool) await this.advanceSecondPool();
    await Promise.all(processes.map(async (client) => client.start?.()));
  }

  /** Its ranks and devices are in service by now. */
  private async advanceSecondPool(): Promise<void> {
    const { health, disabledRanks, disabledTargets } = await this.world.servers.pool(SECOND_POOL);
    const [first] = (health?.problems ?? []).filter(({ text }) => !text.startsWith('warning'));
    const problem = `${SECOND_POOL}: ${first?.text}`;
    if (disabledTargets > 0 && (!first || /list-devices|RANK/.test(first.command)))
      return this.follow(`dmg pool reintegrate ${SECOND_POOL} --ranks=${[...(disabledRanks ?? [])]}`, problem);
    if (!first) return;
    if (!first.command.endsWith(`${PLAIN} status:healthy`)) return this.follow(first.command, problem);
    await restorePlain(this.world, problem);
    throw new Error(problem);
  }

  /** Disks get only the commands of `daos_local`. */
  private async advanceDisks(): Promise<void> {
    const { world } = this;
    const { host } = world;
    await world.sleep(STATUS_PAUSE_MS);
    await world.connect();
    await host.makeChanges((command) => world.run(command));
    const status = await host.service.status();
    if (this.advice?.command !== status.next) this.advice = { command: status.next, sinceMs: world.nowMs() };
    if (status.failures_tolerated >= toleratedBy(world) && status.disks.every(({ state }) => state === 'ok')) return;
    if (status.next !== null && world.nowMs() > this.advice.sinceMs + PATIENCE_MS) await this.follow(status.next, statusText(status));
    throw new Error(statusText(status));
  }

  private failed(error: string, problem: string): void {
    this.world.log(error);
    this.failures.push(error);
    if (this.failures.filter((one) => one === error).length === FAILURES_MAX) throw new Violation('no recovery', `${problem}: ${error}`);
  }

  private async follow(command: string, problem: string): Promise<never> {
    const { world, lastRunMs } = this;
    if (!INFORMATIVE.test(command) && world.nowMs() > (lastRunMs.get(command) ?? -Infinity) + REPEAT_MS) {
      // The advised repair would hide this from the verifier.
      if (problem.includes('whose copies disagree')) world.report(new Violation('damage', problem));
      await world.run(command).catch((error: unknown) => this.failed(errorMessage(error), problem));
      lastRunMs.set(command, world.nowMs());
    }
    throw new Error(`${problem}; next command: ${command}`);
  }
}
