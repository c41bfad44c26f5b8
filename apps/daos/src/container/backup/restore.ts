import { importContainer, type Imported } from '@daos/archive/internal';
import { isLabel } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { readArchiveFile, type ReadProgress } from '../../archive/archive_file.js';
import { interruptOnHangup } from '../../hangup.js';
import { withPool } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { propertyNotices } from '../property_names.js';
import { failOrInterrupt, readText, searchText, totalsText } from './report.js';

/** `daos container restore`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const [poolId, label] = context.args;
  const file = String(context.options.file);
  if (label !== undefined && !isLabel(label)) throw new UsageError(`invalid label ${JSON.stringify(label)}`);
  const props = (context.options.properties ?? {}) as Readonly<Record<string, string>>;
  for (const notice of propertyNotices(props)) context.io.notice(notice);
  const progress: ReadProgress & { searched?: number } = { bytes: 0, totalBytes: undefined };
  const restore = ({ io, signal }: VerbContext): Promise<Imported> =>
    withPool(context, poolId, { mode: 'rw' }, (pool) =>
      importContainer(
        pool,
        {
          label: (original) => label ?? original,
          props,
          keepsOwner: context.options.takeOwnership !== true,
          force: context.options.force === true,
          skipsEmpty: context.options.skipEmpty === true,
          progress,
          signal,
          notice: (text) => io.notice(text),
        },
        (sink, stop) => readArchiveFile(file, sink, stop, progress),
      ),
    );
  interruptOnHangup();
  const {
    uuid,
    label: name,
    snapshot,
    end,
  } = await withStatusLine(context, (seconds) => `Restoring: ${readText(progress, seconds)}${searchText(progress)}`, restore).catch(
    failOrInterrupt(context, `failed to restore ${file}`, 'restore interrupted; no container was created or changed'),
  );
  context.io.print(`Successfully restored container ${name ?? uuid} (${totalsText(end)})\n`);
  if (snapshot !== undefined) context.io.print(`Its snapshot ${snapshot} is the base of the next incremental restore\n`);
  return {
    json: {
      ...(snapshot !== undefined && { snapshot }),
      container_uuid: uuid,
      container_label: name ?? '',
      objects: end.objects,
      bytes: end.bytes,
    },
  };
}
