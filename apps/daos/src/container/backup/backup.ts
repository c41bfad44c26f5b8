import { exportContainer, type RecordSink, type Totals } from '@daos/archive/internal';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { STANDARD_STREAM, isStandardOutput, writeArchiveFile } from '../../archive/archive_file.js';
import { containerTarget, type ContainerTarget } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { atSnapshot } from '../at_snapshot.js';
import { findBase } from './base.js';
import { keepingBases, type Backup } from './keep_bases.js';
import { failOrInterrupt, noticeOtherSnapshots, totalsText } from './report.js';

/** `daos container backup`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const file = String(context.options.file);
  const isPiped = await isStandardOutput(file);
  if (isPiped && context.json) throw new UsageError('--json cannot be used when the archive is written to standard output');
  const totals = { objects: 0, bytes: 0 };
  const options = { overwrites: context.options.force === true, signal: context.signal };
  const write = (inner: VerbContext): Promise<Backup> =>
    writeArchiveFile(isPiped ? STANDARD_STREAM : file, options, (sink) => exportSnapshot(inner, target, sink, totals));
  const { uuid, epoch } = await withStatusLine(
    context,
    (seconds) => `Backing up: ${totalsText(totals, seconds)}`,
    (inner) => keepingBases(inner, target, write),
  ).catch(failOrInterrupt(context, `failed to back up container ${target.name}`, 'backup interrupted; there is no complete archive'));
  if (!isPiped) context.io.print(`Successfully backed up container ${target.name} to ${file} (${totalsText(totals)})\n`);
  return { json: { container_uuid: uuid, epoch, file, ...totals } };
}

function exportSnapshot(context: VerbContext, target: ContainerTarget, sink: RecordSink, totals: Totals): Promise<Backup> {
  const { signal, io, options } = context;
  return atSnapshot(context, target, async (container, epoch, isTemporary) => {
    const since = await findBase(context, container);
    if (since === undefined) await noticeOtherSnapshots(context, container, target.name);
    else if (isTemporary) io.notice('no increment can follow this one, because its snapshot is temporary; --hold keeps it');
    const chain = { since, isKept: !isTemporary };
    const [hold, snapshots] = [options.hold as string | undefined, await container.snapshots({ signal })];
    await exportContainer(container, sink, { snapshot: epoch, chain, hold, signal, totals, notice: (text) => io.notice(text) });
    return { uuid: container.uuid, epoch, bases: since === undefined ? [epoch] : [since, epoch], snapshots };
  });
}
