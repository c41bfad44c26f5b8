import { RankSet, formatBytes, formatEntity, poolResize, type PoolResizeParams } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failAs, poolArgument, withControl } from '../session.js';

interface ResizeOptions {
  readonly size?: bigint;
  readonly scmSize?: bigint;
  readonly nvmeSize?: bigint;
}

/** `dmg pool resize`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const params = paramsOf(context.options);
  const { tierBytes, ranks, pendingRanks } = await withControl(context, (client) => poolResize(client, id, params)).catch(
    failAs('pool resize failed'),
  );
  const count = BigInt(ranks.length);
  const [scm = 0n, nvme = 0n] = tierBytes;
  const tier = (bytes: bigint): string => `${formatBytes(bytes * count)} (${formatBytes(bytes)} / rank)`;
  context.io.print(
    formatEntity('Pool resized', [
      ['Storage Ranks', new RankSet(ranks).toRangedString()],
      ['Total Size', formatBytes((scm + nvme) * count)],
      ['Storage tier 0 (SCM)', tier(scm)],
      ['Storage tier 1 (NVMe)', tier(nvme)],
    ]),
  );
  if (pendingRanks.length > 0) {
    const pending = new RankSet(pendingRanks).toRangedString();
    context.io.notice(`ranks ${pending} are not running the pool and keep their size: run this command again when they are back`);
  }
  return { json: { tgt_ranks: ranks, tier_bytes: tierBytes, pending_ranks: pendingRanks } };
}

function paramsOf({ size, scmSize, nvmeSize }: ResizeOptions): PoolResizeParams {
  const hasTierSize = scmSize !== undefined || nvmeSize !== undefined;
  if ((size !== undefined) === hasTierSize) throw new Error('specify either --size, or one or both of --scm-size and --nvme-size');
  if ([size, scmSize, nvmeSize].includes(0n)) throw new Error('a size must be larger than zero');
  return size === undefined ? { tierBytes: [scmSize ?? 0n, nvmeSize ?? 0n] } : { totalBytes: size };
}
