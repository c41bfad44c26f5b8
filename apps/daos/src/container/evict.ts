import type { VerbContext, VerbResult } from '@daos/control/cli';

import { requireWritable } from '../place.js';
import { containerTarget, failAs, withPool } from '../session.js';

/** `daos container evict`: closes the caller's handles of a container, or with `--all` everyone's. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  if (target.place) requireWritable(target.place);
  const mode = context.options.all === true ? 'ex' : 'rw';
  await withPool(context, target.pool, { mode: 'ro', naming: 'quoted' }, async (pool) => {
    const container = await pool
      .contOpen(target.container, { mode, evict: true, force: true, signal: context.signal })
      .catch(failAs(`failed to evict handles of container ${target.name}`));
    await container.close();
  });
  context.io.print(`Successfully evicted ${mode === 'ex' ? 'all' : 'your'} handles of container ${target.name}\n`);
  return undefined;
}
