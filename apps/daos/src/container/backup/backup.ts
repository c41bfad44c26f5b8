import type { Epoch } from '@daos/common';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { STANDARD_STREAM, isStandardOutput, writeArchiveFile } from '../../archive/archive_file.js';
import { exportContainer } from '../../archive/export_container.js';
import type { RecordSink, Totals } from '../../archive/records.js';
import { containerTarget, type ContainerTarget } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { atSnapshot } from '../at_snapshot.js';
import { failOrInterrupt, totalsText } from './report.js';

/** `daos container backup`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const file = String(context.options.file);
  const isPiped = await isStandardOutput(file);
  if (isPiped && context.json) throw new UsageError('--json cannot be used when the archive is written to standard output');
  const totals = { objects: 0, bytes: 0 };
  const options = { overwrites: context.options.force === true, signal: context.signal };
  const { uuid, epoch } = await withStatusLine(
    context,
    (seconds) => `Backing up: ${totalsText(totals, seconds)}`,
    (inner) => writeArchiveFile(isPiped ? STANDARD_STREAM : file, options, (sink) => exportSnapshot(inner, target, sink, totals)),
  ).catch(failOrInterrupt(context, `failed to back up container ${target.name}`, 'backup interrupted; there is no complete archive'));
  if (!isPiped) context.io.print(`Successfully backed up container ${target.name} to ${file} (${totalsText(totals)})\n`);
  return { json: { container_uuid: uuid, epoch, file, ...totals } };
}

/** Passes a snapshot of a container to a sink. */
export function exportSnapshot(
  context: VerbContext,
  target: ContainerTarget,
  sink: RecordSink,
  totals: Totals,
): Promise<{ uuid: string; epoch: Epoch }> {
  const { signal, io } = context;
  return atSnapshot(context, target, async (container, epoch) => {
    const others = (await container.listSnapshots({ signal })).filter((other) => other !== epoch).length;
    if (others > 0) {
      io.notice(`${others} other ${others === 1 ? 'snapshot' : 'snapshots'} of container ${target.name} not copied; --epc selects one`);
    }
    await exportContainer(container, sink, { snapshot: epoch, signal, totals, notice: (text) => io.notice(text) });
    return { uuid: container.uuid, epoch };
  });
}
