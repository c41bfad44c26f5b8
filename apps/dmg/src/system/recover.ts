import { RankSet, systemRecover } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { SystemRecoverResp } from '@daos/proto/mgmt/recover';

import { failAs, withControl } from '../session.js';

/** `dmg system recover`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const params = { dryRun: context.options.dryRun === true, force: context.options.force === true };
  const report = await withControl(context, (client) => systemRecover(client, params)).catch(failAs('system recover failed'));
  context.io.print(`${reportLines(report, params.dryRun).join('\n')}\n`);
  const { hasQuorum, lostRanks, returningRanks, problems, losses, needsForce, obstacle } = report;
  const ranks = { lost_ranks: lostRanks, returning_ranks: returningRanks };
  return { json: { has_quorum: hasQuorum, ...ranks, problems, losses, needs_force: needsForce, obstacle } };
}

function reportLines(report: SystemRecoverResp, isDryRun: boolean): string[] {
  const { problems, lostRanks, returningRanks, losses } = report;
  const listed = (title: string, ranks: readonly number[]): string[] => (ranks.length > 0 ? [`${title}: ${new RankSet(ranks)}`] : []);
  return [
    ...problems.map(({ rank, address, text }) => `rank ${rank} (${address}): ${text}`),
    ...listed(isDryRun ? 'ranks to give up' : 'ranks given up', lostRanks),
    ...listed(isDryRun ? 'ranks to readmit' : 'ranks readmitted', returningRanks),
    ...losses,
    conclusion(report, isDryRun),
  ];
}

function conclusion({ hasQuorum, returningRanks, needsForce, obstacle }: SystemRecoverResp, isDryRun: boolean): string {
  if (obstacle !== '') return `cannot recover: ${obstacle}`;
  if (hasQuorum && returningRanks.length === 0) return 'the system database and all pool services have a quorum: nothing to recover';
  if (!isDryRun) return 'the system has recovered';
  return `nothing was changed; to proceed, run \`dmg system recover${needsForce ? ' --force' : ''}\``;
}
