import { objectIdToString } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { snapshotOf } from '../place.js';
import { containerTarget, failAs, withContainer } from '../session.js';

/** Ids of a page of output. */
const LINES_MAX = 1024;

/** `daos container list-objects`: those of now, or of a snapshot. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const ids: string[] = [];
  const epc = context.options.epc ?? (target.place && snapshotOf(target.place));
  await withContainer(context, target, 'ro', async (container) => {
    let lines: string[] = [];
    for await (const oid of container.objects({
      signal: context.signal,
      ...(typeof epc === 'bigint' && { tx: container.txOpenSnap(epc) }),
    })) {
      lines.push(objectIdToString(oid));
      if (context.json || lines.length < LINES_MAX) continue;
      context.io.print(`${lines.join('\n')}\n`);
      lines = [];
    }
    if (context.json) ids.push(...lines);
    else if (lines.length > 0) context.io.print(`${lines.join('\n')}\n`);
  }).catch(failAs(`failed to list objects of container ${target.name}`));
  return { json: ids };
}
