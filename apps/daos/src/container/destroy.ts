import { ContextError } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { lastName, requireWritable, type Place } from '../place.js';
import { containerTarget, withPool } from '../session.js';

/** `daos container destroy`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context, 'name');
  const link = target.place && linkToRemove(context, target.place);
  await withPool(context, target.pool, { mode: 'rw', naming: 'quoted' }, async (pool) => {
    // The link goes first: the root of a mount cannot be removed, and its container then stays.
    if (link !== undefined) (await import('@daos/dfs')).dunsRemoveLink(link);
    await pool
      .contDestroy(target.container, { force: link !== undefined || context.options.force === true, signal: context.signal })
      .catch((error: unknown) => {
        const inner = new ContextError(`failed to destroy container ${JSON.stringify(target.container)}`, error);
        throw new ContextError(`failed to destroy container ${target.name}`, inner);
      });
  });
  context.io.print(`Successfully destroyed container ${target.name}\n`);
  return undefined;
}

/** Checks that `--path` names a container itself. Returns the link that it is; undefined for a URI. */
function linkToRemove({ args }: VerbContext, place: Place): string | undefined {
  const { text, container, path, host } = place;
  if (args.some((word) => word !== undefined)) throw new UsageError('specify either --path or a pool and a container, not both');
  if (path !== '/' || lastName(text) === '.') throw new Error(`${text} is in container ${container}, not a link to one`);
  requireWritable(place);
  return host?.root;
}
