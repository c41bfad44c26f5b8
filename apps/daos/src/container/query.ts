import type { Container, Pool } from '@daos/client';
import { ContextError } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { containerTarget, withContainer } from '../session.js';
import { containerJson, formatContainer, readContainer, readHistory, readUsage } from './container_info.js';

/** `daos container query`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const print = async (container: Container, pool: Pool): Promise<VerbResult> => {
    const found = await readContainer(container, pool.uuid, context.signal).catch((error: unknown) => {
      throw new ContextError(`failed to query container ${target.name}`, new ContextError('failed to query container', error));
    });
    const usage = await readUsage(container, context.signal);
    const shown = { ...found, usage, history: usage && found.posix && (await readHistory(container)) };
    context.io.print(formatContainer(shown));
    return { json: containerJson(shown) };
  };
  return withContainer(context, target, 'ro', print, { force: true });
}

/** `daos container stat`: tells whether the container can be opened. */
export async function runStat(context: VerbContext): Promise<VerbResult> {
  await withContainer(context, containerTarget(context), 'ro', () => Promise.resolve());
  return undefined;
}
