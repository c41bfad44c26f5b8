// The file of `--preserve-props` is an archive without objects.
import { exportContainer, type ArchiveRecord } from '@daos/archive/internal';
import type { Container } from '@daos/client';
import { ContextError } from '@daos/control';
import type { VerbContext } from '@daos/control/cli';
import type { DfsContCreateOptions } from '@daos/dfs';

import { readArchiveFile, writeArchiveFile } from '../../archive/archive_file.js';
import { optionsFrom } from './container_model.js';

export async function savePropsFile({ signal, io }: VerbContext, container: Container, path: string): Promise<void> {
  const options = { snapshot: undefined, signal, totals: { objects: 0, bytes: 0 }, notice: (text: string) => io.notice(text) };
  await writeArchiveFile(path, { overwrites: true, signal }, (sink) => exportContainer(container, sink, options)).catch(
    (error: unknown) => {
      throw new ContextError(`failed to write the properties file ${path}`, error);
    },
  );
}

/** How to create a container like the one that the file describes. */
export async function loadPropsFile({ signal }: VerbContext, path: string): Promise<DfsContCreateOptions> {
  const records: ArchiveRecord[] = [];
  const sink = async (record: ArchiveRecord): Promise<void> => {
    if (record.kind === 'container' || record.kind === 'attribute') records.push(record);
  };
  await readArchiveFile(path, sink, signal).catch((error: unknown) => {
    throw new ContextError(`failed to read the properties file ${path}`, error);
  });
  const props = records.find((record) => record.kind === 'container')?.props ?? {};
  const attrs = records.flatMap((record) => (record.kind === 'attribute' ? [[record.name, record.data] as const] : []));
  return optionsFrom(props, Object.fromEntries(attrs));
}
