import { objectIdToString } from '@daos/common';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { damageSubject, dfsNameDamage, type NamedDamage } from '@daos/dfs/internal';

import { containerTarget, failAs, withContainer } from '../session.js';

export const LOSS_REMEDY =
  'return any excluded rank first; then restore, overwrite or remove what is still lost, and destroy the snapshots that have it';

/** `daos container list-damage`: what the pool has recorded, by path. It fails if there is any. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { io, signal } = context;
  const target = containerTarget(context);
  const { objects, isComplete } = await withContainer(context, target, 'ro', async (container, pool) => {
    const all = await pool.damage({ signal });
    const own = all.objects.filter((object) => object.container === container.uuid);
    return { ...all, objects: await dfsNameDamage(pool, own, signal) };
  }).catch(failAs(`failed to list the damage of container ${target.name}`));
  signal.throwIfAborted();
  const json = { objects: objects.map(damageJson), complete: isComplete };
  io.print(objects.map((object) => `${object.state}: ${damageSubject(object)}\n`).join(''));
  if (!isComplete) io.print('The pool has more damaged objects than it can list.\n');
  else if (objects.length === 0) io.print(`No damage is known in container ${target.name}\n`);
  if (objects.length === 0 && isComplete) return { json };
  const remedy = objects.some(({ state }) => state === 'lost')
    ? LOSS_REMEDY
    : `run: daos container check --repair ${target.pool} ${target.container}`;
  throw new VerbFailure(new Error(`container ${target.name} has damaged data; ${remedy}`), json);
}

export function damageJson({ container, label, oid, state, snapshot, found }: NamedDamage): Record<string, unknown> {
  const epoch = found?.snapshot ?? snapshot;
  return {
    ...{ container, label: label ?? null, oid: objectIdToString(oid), state },
    ...{ kind: found?.kind ?? null, name: found?.name ?? null, snapshot: epoch === undefined ? null : `0x${epoch.toString(16)}` },
  };
}
