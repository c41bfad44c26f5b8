import { posix } from 'node:path';

import type { Container } from '@daos/client';
import { DaosError, type Epoch } from '@daos/common';
import { ContextError } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { dfsMount } from '@daos/dfs';
import { diffSnapshots, type PathChange } from '@daos/dfs/internal';

import { atSnapshot, findSnapshot } from '../../container/at_snapshot.js';
import { failOrInterrupt, searchText } from '../../container/backup/report.js';
import { pathBelow } from '../../place.js';
import { withContainer } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { containerPlace } from '../container_path.js';
import { entryAt, orMissing, shown } from '../entries.js';
import { snapOption } from '../mounts.js';

/** As in `zfs diff`. */
const SIGNS = { added: '+', removed: '-', modified: 'M', renamed: 'R' } as const;

/** `daos filesystem diff`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { signal } = context;
  const [place, snap] = [containerPlace(context), snapOption(context)];
  const target = { pool: place.pool, container: place.container, name: place.text, rest: [], place };
  const diff = async (container: Container, until: Epoch): Promise<PathChange[]> => {
    const since = await findSnapshot(container, String(context.options.since), signal);
    if (since > until) throw new UsageError('the snapshot of --since must be the older one');
    if (!(await existsAt(container, until, place.path)) && !(await existsAt(container, since, place.path))) {
      throw new ContextError('no such file or directory in either snapshot', new DaosError('NONEXIST'));
    }
    const progress = {};
    return withStatusLine(
      context,
      () => `Comparing${searchText(progress)}`,
      () => diffSnapshots(container, { since, until, signal, progress }),
    );
  };
  const all = await (
    snap === undefined
      ? atSnapshot(context, target, diff)
      : withContainer(context, target, 'ro', async (container) => diff(container, await findSnapshot(container, snap, signal)))
  ).catch(failOrInterrupt(context, `failed to compare the snapshots of ${place.text}`, 'interrupted'));
  const isSelected = (path: string): boolean => pathBelow(path, '').startsWith(pathBelow(posix.normalize(place.path), ''));
  const changes = all.filter(({ path, from = path }) => isSelected(path) || isSelected(from));
  for (const { kind, path, from } of changes)
    context.io.print(`${SIGNS[kind]}\t${from === undefined ? '' : `${shown(from)} -> `}${shown(path)}\n`);
  return { json: changes };
}

async function existsAt(container: Container, snapshot: Epoch, path: string): Promise<boolean> {
  if (path === '/') return true;
  await using files = await dfsMount(container, { snapshot });
  return (await entryAt(files, path).catch(orMissing)) !== undefined;
}
