import { parseUnsigned } from '@daos/gurt';
import { CheckFlag, CheckInconsistAction, CheckInconsistClass } from '@daos/proto/chk/chk';
import {
  formatTable,
  systemCheckDisable,
  systemCheckEnable,
  systemCheckGetPolicy,
  systemCheckQuery,
  systemCheckRepair,
  systemCheckSetPolicy,
  systemCheckStart,
  systemCheckStop,
  type CheckPolicy,
  type ControlClient,
} from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { poolIds, unwrapSetup, withControl } from '../session.js';
import { CLASSES, parseClasses, parsePolicies, shortName } from './names.js';
import { queryJson, queryText, resolution } from './report.js';

const FLAG_NAMES: readonly (readonly [CheckFlag, string])[] = [
  [CheckFlag.CF_DRYRUN, 'dry-run'],
  [CheckFlag.CF_RESET, 'reset'],
  [CheckFlag.CF_FAILOUT, 'failout'],
  [CheckFlag.CF_AUTO, 'auto'],
  [CheckFlag.CF_ORPHAN_POOL, 'find-pool-orphans'],
  [CheckFlag.CF_NO_FAILOUT, 'reset-failout'],
  [CheckFlag.CF_NO_AUTO, 'reset-auto'],
];

/** Verbs that have nothing to show but that it is done. */
async function change(context: VerbContext, done: string, work: (client: ControlClient) => Promise<void>): Promise<VerbResult> {
  await withControl(context, work).catch(unwrapSetup);
  context.io.print(`${done}\n`);
  return undefined;
}

export function runEnable(context: VerbContext): Promise<VerbResult> {
  return change(context, 'system checker enabled', (client) => systemCheckEnable(client));
}

export function runDisable(context: VerbContext): Promise<VerbResult> {
  return change(context, 'system checker disabled', (client) => systemCheckDisable(client));
}

export async function runStart(context: VerbContext): Promise<VerbResult> {
  const { dryRun, reset, failout, auto, findOrphans, policies } = context.options;
  const flags = [
    dryRun === true && CheckFlag.CF_DRYRUN,
    reset === true && CheckFlag.CF_RESET,
    failout !== undefined && (failout === 'on' ? CheckFlag.CF_FAILOUT : CheckFlag.CF_NO_FAILOUT),
    auto !== undefined && (auto === 'on' ? CheckFlag.CF_AUTO : CheckFlag.CF_NO_AUTO),
    findOrphans === true && CheckFlag.CF_ORPHAN_POOL,
  ].reduce<number>((mask, flag) => mask | (flag === false ? 0 : flag), 0);
  const pools = poolIds(context);
  return change(context, 'system checker started', (client) =>
    systemCheckStart(client, { pools, flags, policies: (policies as CheckPolicy[] | undefined) ?? [] }),
  );
}

export async function runStop(context: VerbContext): Promise<VerbResult> {
  const pools = poolIds(context);
  return change(context, 'system checker stopped', (client) => systemCheckStop(client, pools));
}

export async function runQuery(context: VerbContext): Promise<VerbResult> {
  const pools = poolIds(context);
  const found = await withControl(context, (client) => systemCheckQuery(client, { pools })).catch(unwrapSetup);
  context.io.print(queryText(found, context.options.verbose === true));
  return { json: queryJson(found) };
}

export async function runGetPolicy(context: VerbContext): Promise<VerbResult> {
  const classes = context.args[0] === undefined ? [] : parseClasses(context.args[0]);
  const lastUsed = context.options.last === true;
  const { flags, policies } = await withControl(context, (client) => systemCheckGetPolicy(client, { classes, lastUsed })).catch(
    unwrapSetup,
  );
  const flagText =
    FLAG_NAMES.filter(([bit]) => (flags & bit) !== 0)
      .map(([, name]) => name)
      .join(',') || 'none';
  const named = policies.map(
    ({ inconsistCas, inconsistAct }) =>
      [shortName(CheckInconsistClass, inconsistCas), shortName(CheckInconsistAction, inconsistAct)] as const,
  );
  const rows = named.map(([kind, action]) => ({ 'Inconsistency Class': kind, 'Repair Action': action }));
  context.io.print(`Checker flags: ${flagText}\n\n${formatTable(['Inconsistency Class', 'Repair Action'], rows)}`);
  return { json: { checker_flags: flagText, policies: named.length === 0 ? null : named.map((pair) => pair.join(':')) } };
}

export async function runSetPolicy(context: VerbContext): Promise<VerbResult> {
  const { resetDefaults, allInteractive } = context.options;
  const given = context.args[0] === undefined ? [] : parsePolicies(context.args[0]);
  const isForAll = resetDefaults === true || allInteractive === true;
  if (given.length === 0 && !isForAll) throw new Error('no policies specified');
  if (given.length > 0 && isForAll) throw new Error('policies cannot be given together with --all-interactive or --reset-defaults');
  const inconsistAct = resetDefaults === true ? CheckInconsistAction.CIA_DEFAULT : CheckInconsistAction.CIA_INTERACT;
  const policies = isForAll ? [...CLASSES.values()].map((inconsistCas) => ({ inconsistCas, inconsistAct })) : given;
  return change(context, 'system checker policies updated', (client) => systemCheckSetPolicy(client, policies));
}

/** Looks the finding up first: the number of an action counts among those that it offers. */
export async function runRepair(context: VerbContext): Promise<VerbResult> {
  const [finding = '', choice = ''] = context.args;
  if (!/^(0x[\da-f]+|\d+)$/i.test(finding)) throw new Error(`invalid sequence number ${JSON.stringify(finding)}`);
  if (parseUnsigned(choice) === undefined) throw new Error(`invalid action number ${JSON.stringify(choice)}`);
  const seq = BigInt(finding);
  const shown = `0x${seq.toString(16)}`;
  return change(context, 'Repair request sent', async (client) => {
    const [report] = (await systemCheckQuery(client, { findings: [seq] })).reports;
    if (!report) throw new Error(`no report found for seq ${shown}`);
    if (report.action !== CheckInconsistAction.CIA_INTERACT) throw new Error(`finding ${shown} is already resolved: ${resolution(report)}`);
    const action = report.actChoices[Number(choice)];
    if (action === undefined) throw new Error(`invalid action ${choice} for seq ${shown}`);
    await systemCheckRepair(client, seq, action);
  });
}
