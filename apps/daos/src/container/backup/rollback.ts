import { rollbackContainer, type Progress } from '@daos/archive/internal';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { interruptOnHangup } from '../../hangup.js';
import { containerTarget } from '../../session.js';
import { withStatusLine } from '../../status_line.js';
import { atSnapshot, epochText } from '../at_snapshot.js';
import { failOrInterrupt, searchText, totalsText } from './report.js';

/** `daos container rollback`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const { snap, epc, force } = context.options;
  if (epc === undefined && snap === undefined) throw new Error('must specify one of snapshot name or epoch');
  const progress: Progress = { objects: 0, bytes: 0 };
  interruptOnHangup();
  return atSnapshot(
    context,
    target,
    async (container, epoch) => {
      const undo = await withStatusLine(
        context,
        (seconds) => `Rolling back: ${totalsText(progress, seconds)}${searchText(progress)}`,
        ({ io, signal }) =>
          rollbackContainer(container, epoch, { force: force === true, signal, progress, notice: (text) => io.notice(text) }),
      ).catch(failOrInterrupt(context, `failed to roll back container ${target.name}`, 'rollback interrupted; the container is unchanged'));
      const name = (await container.snapshots()).find((snapshot) => snapshot.epoch === undo)?.name ?? '';
      context.io.print(`Successfully rolled back container ${target.name} to snapshot ${epochText(epoch)} (${totalsText(progress)})\n`);
      if (undo === epoch) context.io.print('The interrupted rollback or restore is undone, and the container is writable\n');
      else context.io.print(`To undo that, run: daos container rollback ${target.pool} ${target.container} --snap ${name}\n`);
      return { json: { epoch, undo_epoch: undo, undo_snapshot: name, objects: progress.objects, bytes: progress.bytes } };
    },
    'rw',
  );
}
