import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { poolQuery, systemRecover } from '@daos/control';
import { errorMessage, replaceFile } from '@daos/gurt';
import { shellWord } from '@daos/gurt/internal';
import type { SystemRecoverResp } from '@daos/proto/mgmt/recover';

import { RollbackWait } from '../rollback_wait.js';
import { startCommand } from '../start_options.js';
import { POOL_LABEL } from '../storage/defaults.js';
import { pathsOf } from './assembly.js';
import type { DiskServers } from './disk_servers.js';
import type { DiskSet } from './disk_set.js';
import type { Member } from './label.js';
import { resumedWithout } from './membership.js';
import { ENDANGERED, RESUME_NAME } from './probe.js';
import { QUERY, Ranks } from './ranks.js';
import { lookAt } from './report.js';
import { inDiskTerms, listOf, resumeCommand } from './wording.js';

/** A start with all disks asks only if it is slower than this. */
const ASK_AFTER_MS = 4_000;
const ASK_EVERY_MS = 1_000;
const TELL_AFTER_MS = 8_000;
const REPORT = { timeoutMs: 10_000, failOnUnavailable: true };
const RECOVERY = { timeoutMs: 900_000 };

export interface Consent {
  /** To resume without the disks that are missing. */
  readonly resumes: boolean;
  readonly acceptsLoss: boolean;
}

/** Asks the servers whether the working disks can serve, has them resume if the user agrees, and says what they report. */
export class Quorum {
  private readonly set: DiskSet;
  /** The working disks of which the servers have last said that they serve. */
  private confirmed = '';
  /** Why the last request for the servers' report has failed. */
  private reportFailure: string | undefined;

  constructor(private readonly servers: DiskServers) {
    this.set = servers.set;
  }

  /** Resolves when the started servers serve the default pool, or would create it. Throws, with the remedy, if they cannot. */
  async untilServing(consent: Consent): Promise<void> {
    const { servers, set } = this;
    const beganMs = performance.now();
    const isCreating = set.membership.phase === 'creating';
    const isWhole = (): boolean => set.problems.size === 0 && !this.hasReturned && !consent.resumes;
    let [askedMs, told, awaited] = [-Infinity, '', servers.running];
    const what = (): string =>
      awaited.length > 0 ? `the engine of ${listOf(awaited.map((slot) => set.name(slot)))} to join` : `pool ${POOL_LABEL}`;
    const whatAndWhy = (): string =>
      this.reportFailure === undefined ? what() : `${what()} (cannot query the quorum: ${inDiskTerms(this.reportFailure, set)})`;
    using ranks = await servers.connect();
    const isServing = async (): Promise<boolean> => {
      awaited = await servers.unjoined(ranks, servers.running);
      if (isCreating && set.problems.size > 0) throw new Error(`cannot use ${set.describeProblems()}`);
      if (awaited.length === 0 && (isCreating || (isWhole() && (await isPoolServing(ranks))))) return true;
      const waitedMs = performance.now() - beganMs;
      if (waitedMs > TELL_AFTER_MS && told !== what()) servers.host.onStep(`waiting for ${(told = what())}`);
      if (isCreating || (isWhole() && waitedMs < ASK_AFTER_MS) || (awaited.length > 0 && performance.now() - askedMs < ASK_EVERY_MS))
        return false;
      askedMs = performance.now();
      const outcome = await this.settle(consent);
      return outcome === 'serving' && awaited.length === 0;
    };
    servers.isRecovering = consent.resumes;
    const onWait = (step: string, next: string): Promise<void> => this.record(step, next);
    await new RollbackWait(ranks.client, servers.signal, (step) => servers.host.onStep(inDiskTerms(step, set)), onWait)
      .retrying(() => ranks.until(whatAndWhy, isServing))
      .finally(() => (servers.isRecovering = false));
    set.verdict = undefined;
  }

  /** While the system runs: readmits a disk that has returned. Throws, with the remedy, when too few are left. */
  async check(): Promise<void> {
    const working = this.set.attached.join();
    if (working === this.confirmed && !this.hasReturned) return;
    if (this.set.problems.size === 0 && !this.hasReturned) this.set.verdict = undefined;
    else if ((await this.settle({ resumes: false, acceptsLoss: false })) !== 'serving') return;
    this.confirmed = working;
    await this.set.save();
  }

  private get hasReturned(): boolean {
    return this.servers.running.some((slot) => this.set.member(slot).state === 'lost');
  }

  private async settle({ resumes, acceptsLoss }: Consent): Promise<'serving' | 'unknown'> {
    const { servers, set } = this;
    if (servers.formatted.length === 0) return this.refuse(`no disk works (${set.describeProblems()})`);
    // A server that is about to be restarted would count as lost.
    if (servers.formatted.some((slot) => !servers.running.includes(slot))) return 'unknown';
    using ranks = await Ranks.connect(servers.host.folder.controlConfig, servers.signal, servers.addressesOf(servers.running));
    this.reportFailure = undefined;
    const report = await systemRecover(ranks.client, { dryRun: true }, REPORT).catch((error: unknown) => {
      this.reportFailure = errorMessage(error);
      return undefined;
    });
    if (report?.obstacle === '') servers.presentRanks = report.presentRanks;
    if (!report || report.lostRanks.some((rank) => servers.running.some((slot) => set.member(slot).rank === rank))) return 'unknown';
    const slotsOf = (some: readonly number[]): number[] => servers.running.filter((slot) => some.includes(set.member(slot).rank ?? -1));
    const [outdated, endangered] = [slotsOf(report.outdatedRanks), slotsOf(report.endangeredRanks)];
    for (const slot of outdated) await servers.refuse(slot, 'it is an old copy, which lacks later writes');
    for (const slot of endangered) await servers.refuse(slot, ENDANGERED);
    if (outdated.length + endangered.length > 0) return 'unknown';
    const isHarmless = report.lostRanks.length === 0 && report.losses.length === 0;
    const mayResume = report.obstacle === '' && (isHarmless || (resumes && (acceptsLoss || !report.needsForce)));
    if (report.hasQuorum ? report.returningRanks.length > 0 : mayResume) {
      await this.recover(ranks, report);
      return 'unknown';
    }
    // The report says nothing about a server that does not listen yet.
    const isJudged = ({ state, rank = -1 }: Member): boolean => state === 'lost' && report.hasQuorum && report.presentRanks.includes(rank);
    for (const slot of servers.running.filter((each) => isJudged(set.member(each)))) await this.keepOrRefuse(ranks, slot);
    if (report.hasQuorum) {
      await this.completeInterrupted(ranks);
      set.verdict = undefined;
      return 'serving';
    }
    const { text, next } = this.adviceOn(report);
    if (report.isDatabaseStalled || report.stalledPools.includes(POOL_LABEL)) return this.refuse(text, next);
    if (set.verdict?.text !== text)
      servers.host.onStep(`WARNING: ${text}${next === undefined ? '' : `; to go on, stop the system and run: ${next}`}`);
    await this.record(text, next && `daos_local stop --dir ${shellWord(set.dir)} && ${next}`);
    return 'serving';
  }

  private adviceOn({ obstacle, problems, losses, needsForce, isDatabaseStalled, stalledPools }: SystemRecoverResp): {
    text: string;
    next?: string;
  } {
    const { set } = this;
    const subject = isDatabaseStalled || stalledPools.includes(POOL_LABEL) ? '' : ` for pool ${listOf(stalledPools)}`;
    const causes = [set.describeProblems(), ...problems.map(({ rank, text }) => `rank ${rank}: ${text}`)].filter(Boolean).join('; ');
    const lack = `too few disks work${subject} (${causes})`;
    if (obstacle !== '') return { text: inDiskTerms(`${lack}, and the others cannot go on alone: ${obstacle}`, set) };
    const survivors = pathsOf({ places: this.servers.formatted.map((slot) => set.places[slot] ?? null) });
    const cost = losses.length > 0 ? `without them, ${losses.join('; ')}` : 'going on without them loses no data';
    return { text: inDiskTerms(`${lack}; ${cost}`, set), next: resumeCommand(set.dir, survivors, needsForce) };
  }

  private async refuse(text: string, resume?: string): Promise<never> {
    await this.record(text, resume ?? `${startCommand(this.set.dir)}  # after mounting the missing disks`);
    const remedy = resume === undefined ? '' : `; or go on from the other disks alone: ${resume}`;
    throw new Error(`${text}; nothing was formatted. Mount what is missing, and start again${remedy}`);
  }

  private async record(text: string, next: string | undefined): Promise<void> {
    const { set } = this;
    // `status` compares these with what it finds, and only the servers know of some problems, such as an engine that does not start.
    const out = [...set.problems.keys()].sort((a, b) => a - b);
    const seen = await Promise.all(out.map((slot) => lookAt(set, slot)));
    set.verdict = {
      text,
      next: next ?? `daos_local status --dir ${shellWord(set.dir)}  # after mounting the missing disks`,
      out: out.filter((_, index) => seen[index]?.problem !== undefined),
    };
    return set.save();
  }

  /** The labels change only when it has worked. Until then, marks tell a later start that the servers may have begun. */
  private async recover(
    ranks: Ranks,
    { hasQuorum, lostRanks, returningRanks, endangeredRanks, losses, problems, needsForce }: SystemRecoverResp,
  ): Promise<void> {
    const { servers, set } = this;
    const tell = (text: string): void => servers.host.onStep(inDiskTerms(text, set));
    const survivors = servers.running;
    for (const { rank, text } of problems) tell(`WARNING: rank ${rank}: ${text}`);
    for (const loss of hasQuorum ? [] : losses) tell(`WARNING: ${loss}`);
    tell(
      hasQuorum
        ? `readmitting rank ${returningRanks.join()}; clients wait meanwhile`
        : `restoring the services from ${listOf(survivors.map((slot) => set.name(slot)))}`,
    );
    const isResume = !hasQuorum && lostRanks.length > 0;
    for (const slot of isResume ? survivors : []) await replaceFile(join(set.name(slot), RESUME_NAME), String(set.membership.generation));
    await systemRecover(ranks.client, { force: needsForce }, RECOVERY).catch((cause: unknown) => {
      throw new Error(inDiskTerms(`cannot restore the services: ${errorMessage(cause)}. Try again, or with other disks`, set), { cause });
    });
    await set.commit(
      isResume
        ? resumedWithout(
            set.membership,
            set.slots.filter((slot) => !survivors.includes(slot)),
            endangeredRanks,
          )
        : { phase: 'ready' },
    );
    await this.clearMarks();
  }

  /** For a disk that the label calls lost, and that the servers have no reason to readmit: they have done so, or they never will. */
  private async keepOrRefuse(ranks: Ranks, slot: number): Promise<void> {
    const { servers, set } = this;
    const [member] = await ranks.peek([slot]);
    if (!member) return;
    if (member.state !== 'adminexcluded') return set.update(slot, { ...set.member(slot), state: 'active' });
    await servers.refuse(slot, 'it is outdated, because the system was resumed without it');
  }

  /** A crash between a resume and its labels leaves disks that the servers have given up, and that the labels do not call lost. */
  private async completeInterrupted(ranks: Ranks): Promise<void> {
    const { set } = this;
    const absent = set.slots.filter((slot) => set.problems.has(slot) && set.member(slot).state === 'active');
    const isMarked = set.attached.some((slot) => existsSync(join(set.name(slot), RESUME_NAME)));
    const members = isMarked ? await ranks.peek(absent) : [];
    const lost = absent.filter((_, index) => members[index]?.state === 'adminexcluded');
    if (lost.length > 0) await set.commit(resumedWithout(set.membership, lost));
    if (!members.includes(undefined)) await this.clearMarks();
  }

  private async clearMarks(): Promise<void> {
    const { set } = this;
    await Promise.all(set.attached.map((slot) => rm(join(set.name(slot), RESUME_NAME), { force: true }).catch(() => undefined)));
  }
}

function isPoolServing({ client }: Ranks): Promise<boolean> {
  return poolQuery(client, POOL_LABEL, ['rebuild'], QUERY).then(
    () => true,
    () => false,
  );
}
