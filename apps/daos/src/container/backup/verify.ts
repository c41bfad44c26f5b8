import type { ContainerRecord, EndRecord, RecordSink } from '@daos/archive/internal';
import { DaosError, hlcToUnixNs } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { assert } from '@daos/gurt';

import { readArchiveFile, type ReadProgress } from '../../archive/archive_file.js';
import { withStatusLine } from '../../status_line.js';
import { failOrInterrupt, readText, totalsText } from './report.js';

/** `daos container verify-backup`. It needs no system. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const file = String(context.options.file);
  const progress: ReadProgress = { bytes: 0, totalBytes: undefined };
  const found: { container?: ContainerRecord; end?: EndRecord } = {};
  const sink: RecordSink = async (record) => {
    if (record.kind === 'container') found.container = record;
    if (record.kind === 'end') found.end = record;
  };
  await withStatusLine(
    context,
    (seconds) => `Verifying: ${readText(progress, seconds)}`,
    () => readArchiveFile(file, sink, context.signal, progress),
  ).catch(failOrInterrupt(context, `failed to verify ${file}`, 'interrupted'));
  const { container, end } = found;
  assert(container && end, 'an archive has a first and a last record');
  const { uuid, label, snapshot } = container;
  if (snapshot === undefined) throw new DaosError('INVAL', `${file} is not a backup: it has only properties and attributes`);
  const timeOf = (epoch: bigint): string => new Date(Number(hlcToUnixNs(epoch) / 1_000_000n)).toISOString();
  const since = container.chain?.since;
  const timestamp = `${timeOf(snapshot)}${since === undefined ? '' : `, incremental since ${timeOf(since)}`}`;
  context.io.print(`The archive is intact: container ${label ?? uuid} as of ${timestamp} (${totalsText(end)})\n`);
  return {
    json: {
      container_uuid: uuid,
      container_label: label ?? '',
      epoch: snapshot,
      ...(since !== undefined && { since }),
      objects: end.objects,
      bytes: end.bytes,
    },
  };
}
