import type { Container, Tx } from '@daos/client';
import { DaosError, isDaosError, objectIdToString, type ObjectId } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { forEachLimit } from '@daos/gurt';

import { containerTarget, failAs } from '../session.js';
import { withStatusLine } from '../status_line.js';
import { atSnapshot } from './at_snapshot.js';

/** Each holds up to 4 MiB of two replicas. */
const OBJECTS_IN_FLIGHT = 8;

interface Counts {
  checked: number;
  /** Of a class that the servers cannot read. */
  skipped: number;
  inconsistent: number;
}

/** `daos container check`: reads every replica and every erasure-coded shard of a snapshot, and compares them. It modifies nothing. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const counts: Counts = { checked: 0, skipped: 0, inconsistent: 0 };
  const started = new Date();
  context.io.print(`check container ${target.name} started at: ${started.toISOString()}\n`);
  await withStatusLine(
    context,
    () => `Checking: ${counts.checked} objects, ${counts.inconsistent} inconsistent`,
    (inner) =>
      atSnapshot(inner, target, (container, epoch) => {
        const tx = container.txOpenSnap(epoch);
        const oids = container.objects({ tx, signal: inner.signal });
        return forEachLimit(oids, OBJECTS_IN_FLIGHT, (oid) => checkObject(inner, container, tx, oid, counts));
      }),
  ).catch(failAs(`failed to check container ${target.name}`));
  const ended = new Date();
  const seconds = Math.max(1, Math.round((ended.getTime() - started.getTime()) / 1000));
  const { checked, skipped, inconsistent } = counts;
  context.io.print(
    `check container ${target.name} completed at: ${ended.toISOString()}\nchecked: ${checked}\nskipped: ${skipped}\n` +
      `inconsistent: ${inconsistent}\nrun_time: ${seconds} seconds\nscan_speed: ${Math.round(checked / seconds)} objs/sec\n`,
  );
  if (inconsistent === 0) return { json: counts };
  const failure = new DaosError('MISMATCH', `${inconsistent} of ${checked} objects are inconsistent, named above`);
  throw new VerbFailure(
    new Error(`container ${target.name}: ${failure.detail}`),
    counts,
    new ContextError(`container ${target.name}`, failure),
  );
}

async function checkObject({ io, signal }: VerbContext, container: Container, tx: Tx, oid: ObjectId, counts: Counts): Promise<void> {
  signal.throwIfAborted();
  try {
    await using object = container.objOpen(oid, { mode: 'ro' });
    await object.verify(tx, { signal });
  } catch (error) {
    if (isDaosError(error, 'NOSYS')) {
      io.notice(`object ${objectIdToString(oid)} skipped: ${error.detail}`);
      counts.skipped++;
      return;
    }
    if (!isDaosError(error, 'MISMATCH', 'CSUM', 'DATA_LOSS')) throw error;
    io.error(`object ${objectIdToString(oid)} is inconsistent: ${error.der === 'MISMATCH' ? error.detail : describeError(error)}`);
    counts.inconsistent++;
  }
  counts.checked++;
}
