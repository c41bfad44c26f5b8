import { objectClassName, objectIdClass, objectIdToString } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { DfsError, isDfsError, type Dfs } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import type { Place } from '../place.js';
import { entryPlace, errnoFailure, errnoText } from './container_path.js';
import { entryFor, type Entry } from './entries.js';
import { currentUmask } from './file_mode.js';
import { withMounts } from './mounts.js';

/** `daos filesystem get-attr`: object, classes and chunk size of an entry. */
export async function getAttributes(context: VerbContext): Promise<VerbResult> {
  const place = entryPlace(context, 'target');
  return withMounts(context, 'ro', async (mounts) => {
    const files = await mounts.at(place);
    const entry = await found(context, 'get-attr', files, place);
    const { oid } = entry.inode;
    const attributes = {
      oid: objectIdToString(oid),
      objectClass: objectIdClass(oid).name,
      ...(entry.stat.isDirectory() ? creationOf(files, entry) : { chunkSize: entry.stat.blockSize }),
    };
    context.io.print(textOf(attributes));
    return {
      json: {
        oid: attributes.oid,
        object_class: attributes.objectClass,
        ...('directoryClass' in attributes && { dir_oclass: attributes.directoryClass, file_oclass: attributes.fileClass }),
        chunk_size: attributes.chunkSize,
      },
    };
  });
}

interface Shown {
  readonly oid: string;
  readonly objectClass: string;
  readonly directoryClass?: string;
  readonly fileClass?: string;
  readonly chunkSize: number;
}

function textOf({ oid, objectClass, directoryClass, fileClass, chunkSize }: Shown): string {
  const head = `OID = ${oid}\nObject Class = ${objectClass}\n`;
  if (directoryClass === undefined) return `${head}Object Chunk Size = ${chunkSize}\n`;
  return `${head}Directory Creation Object Class = ${directoryClass}\nFile Creation Object Class = ${fileClass}\nFile Creation Chunk Size = ${chunkSize}\n`;
}

/** What entries made in a folder get. */
function creationOf(files: Dfs, { inode }: Entry): Pick<Shown, 'directoryClass' | 'fileClass' | 'chunkSize'> {
  const { directoryClass, fileClass, chunkSize } = files.defaults();
  const own = inode.objectClass ? objectClassName(inode.objectClass) : undefined;
  return { directoryClass: own ?? directoryClass, fileClass: own ?? fileClass, chunkSize: inode.chunkSize || chunkSize };
}

/** `daos filesystem set-attr`: of a folder for all that is made in it from now on, or of a new file, which it creates. */
export async function setAttributes(context: VerbContext): Promise<VerbResult> {
  const place = entryPlace(context, 'target');
  const { chunkSize, oclass } = context.options;
  const chosen = { ...(typeof chunkSize === 'number' && { chunkSize }), ...(typeof oclass === 'string' && { class: oclass }) };
  await withMounts(context, 'rw', async (mounts) => {
    const files = await mounts.at(place);
    try {
      const existing = await entryFor(files, place, 'target').catch((error: unknown) => {
        if (isDfsError(error, 'ENOENT')) return undefined;
        throw error;
      });
      if (existing === undefined) {
        await (
          await files.open(encodeByteText(place.path), {
            create: true,
            exclusive: true,
            umask: currentUmask(),
            access: 'w',
            ...chosen,
          })
        ).close();
      } else if (chunkSize !== undefined || oclass !== undefined) {
        refuseFile(context, existing, chunkSize === undefined ? 'object class' : 'chunk size');
        await files.setAttributes(encodeByteText(place.path), chosen);
      } else {
        context.io.notice(`${place.path} is unchanged: specify --chunk-size or --oclass`);
      }
    } catch (error) {
      throw errnoFailure('set-attr failed', error);
    }
  });
  return undefined;
}

/** Makes `reset-attr`, `reset-chunk-size` and `reset-oclass`: a folder gives its entries the container's defaults again. */
export function resetAttributes(verb: string, what: { readonly chunkSize: boolean; readonly objectClass: boolean }) {
  return async (context: VerbContext): Promise<VerbResult> => {
    const place = entryPlace(context, 'target');
    await withMounts(context, 'rw', async (mounts) => {
      const files = await mounts.at(place);
      const entry = await found(context, verb, files, place);
      try {
        refuseFile(context, entry, what.objectClass ? 'object class' : 'chunk size');
        await files.setAttributes(encodeByteText(place.path), {
          ...(what.chunkSize && { chunkSize: null }),
          ...(what.objectClass && { class: null }),
        });
      } catch (error) {
        throw errnoFailure(`${verb} failed`, error);
      }
    });
    return undefined;
  };
}

async function found(context: VerbContext, verb: string, files: Dfs, place: Place): Promise<Entry> {
  return entryFor(files, place, 'target').catch((error: unknown) => {
    if (isDfsError(error)) context.io.error(`failed to lookup ${place.path} (${errnoText(error.code)})`);
    throw errnoFailure(`${verb} failed`, error);
  });
}

/** Data of a file lie where its class and chunk size put them when it was made. */
function refuseFile(context: VerbContext, { stat, name }: Entry, what: string): void {
  if (stat.isDirectory()) return;
  context.io.error(`failed to set ${what} (${errnoText('ENOTSUP')})`);
  throw new DfsError('ENOTSUP', 'setattr', name);
}
