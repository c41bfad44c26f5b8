import { isDaosError } from '@daos/common';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { dfsFixChunkSize, dfsFixType, dfsMount, dfsRecreateSuperblock, dfsRelinkRoot, type DfsFormat } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import { splitPath } from '../../place.js';
import { containerPlace, entryPlace, errnoFailure } from '../container_path.js';
import { withExclusive } from './exclusive.js';

/** `daos filesystem fix-root`: the root folder gets its entry again. */
export async function fixRoot(context: VerbContext): Promise<VerbResult> {
  const isLinked = await withExclusive(context, containerPlace(context), {}, dfsRelinkRoot).catch(failed('Relink root failed'));
  context.io.print(isLinked ? 'Root object linked in SB\n' : 'Root object already linked in SB\n');
  return undefined;
}

/** `daos filesystem fix-sb`: writes a lost superblock anew; as DAOS, refuses to write over one. */
export async function fixSuperblock(context: VerbContext): Promise<VerbResult> {
  const { chunkSize, oclass, dirOclass, fileOclass, hints, mode } = context.options as SuperblockOptions;
  const format: DfsFormat = {
    ...(chunkSize !== undefined && { chunkSize }),
    ...(oclass !== undefined && { objectClass: oclass }),
    ...(dirOclass !== undefined && { directoryClass: dirOclass }),
    ...(fileOclass !== undefined && { fileClass: fileOclass }),
    ...(hints !== undefined && { hints }),
    ...(mode !== undefined && { mode }),
  };
  const place = containerPlace(context);
  await withExclusive(context, place, {}, (container) => dfsRecreateSuperblock(container, format)).catch(failed('Recreate SB failed'));
  return undefined;
}

interface SuperblockOptions {
  readonly chunkSize?: number;
  readonly oclass?: string;
  readonly dirOclass?: string;
  readonly fileOclass?: string;
  readonly hints?: string;
  readonly mode?: 'relaxed' | 'balanced';
}

/** `daos filesystem fix-entry`: an entry gets the type that its object has, or another chunk size. */
export async function fixEntry(context: VerbContext): Promise<VerbResult> {
  const place = entryPlace(context, 'name');
  const { type, chunkSize } = context.options;
  if (place.path === '/') throw new UsageError('the root has no entry to fix; see "daos filesystem fix-root"');
  if (type !== true && chunkSize === undefined) context.io.notice(`${place.path} is unchanged: specify --type or --chunk-size`);
  const fix = async (container: Parameters<typeof dfsMount>[0]): Promise<void> => {
    await using files = await dfsMount(container, { mode: 'rw' });
    const parts = splitPath(place.path);
    const folder = await files.directory(encodeByteText(parts.folder));
    const name = encodeByteText(parts.name);
    if (type === true) {
      context.io.print(`Fixing entry type of: ${place.path}\n`);
      context.io.print(`Setting entry type to ${await dfsFixType(folder, name)}\n`);
    }
    if (typeof chunkSize === 'number') {
      context.io.print(`Adjusting chunk size of ${place.path} to ${chunkSize}\n`);
      await dfsFixChunkSize(folder, name, chunkSize);
    }
  };
  await withExclusive(context, place, {}, fix).catch(failed('fix-entry failed'));
  return undefined;
}

/** What DAOS says with an errno, unless somebody else has the container. */
function failed(what: string): (error: unknown) => never {
  return (error) => {
    throw isDaosError(error, 'BUSY') ? error : errnoFailure(what, error);
  };
}
