import type { Container, Tx } from '@daos/client';
import { DaosError, isDaosError, objectIdToString, type ObjectId } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { forEachLimit } from '@daos/gurt';

import { containerTarget, failAs } from '../session.js';
import { withStatusLine } from '../status_line.js';
import { atSnapshot, explainBusy } from './at_snapshot.js';

/** Each holds up to 4 MiB of two replicas. */
const OBJECTS_IN_FLIGHT = 8;

interface Counts {
  checked: number;
  /** Of a class that the servers cannot read. */
  skipped: number;
  inconsistent: number;
  /** Of the inconsistent ones; only with `--repair`. */
  repaired?: number;
}

/** `daos container check`: reads every replica and every erasure-coded shard of a snapshot, and compares them. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const repairs = context.options.repair === true;
  if (context.options.force === true && !repairs) throw new Error('--force requires --repair');
  const counts: Counts = { checked: 0, skipped: 0, inconsistent: 0, ...(repairs && { repaired: 0 }) };
  const started = new Date();
  context.io.print(`check container ${target.name} started at: ${started.toISOString()}\n`);
  await withStatusLine(
    context,
    () => `Checking: ${counts.checked} objects, ${counts.inconsistent} inconsistent`,
    (inner) =>
      atSnapshot(
        inner,
        target,
        (container, epoch) => {
          const tx = container.txOpenSnap(epoch);
          const oids = container.objects({ tx, signal: inner.signal });
          return forEachLimit(oids, OBJECTS_IN_FLIGHT, (oid) => checkObject(inner, container, tx, oid, counts));
        },
        repairs ? 'rw' : 'ro',
      ),
  ).catch(failAs(`failed to check container ${target.name}`));
  const ended = new Date();
  const seconds = Math.max(1, Math.round((ended.getTime() - started.getTime()) / 1000));
  const { checked, skipped, inconsistent, repaired = 0 } = counts;
  context.io.print(
    `check container ${target.name} completed at: ${ended.toISOString()}\nchecked: ${checked}\nskipped: ${skipped}\n` +
      `inconsistent: ${inconsistent}\n${repairs ? `repaired: ${repaired}\n` : ''}` +
      `run_time: ${seconds} seconds\nscan_speed: ${Math.round(checked / seconds)} objs/sec\n`,
  );
  if (inconsistent === repaired) return { json: counts };
  const remedy = repairs
    ? 'overwrite or remove them, or restore a backup'
    : `run: daos container check --repair ${target.pool} ${target.container}`;
  const failure = new DaosError('MISMATCH', `${inconsistent - repaired} of ${checked} objects are inconsistent, named above; ${remedy}`);
  throw new VerbFailure(
    new Error(`container ${target.name}: ${failure.detail}`),
    counts,
    new ContextError(`container ${target.name}`, failure),
  );
}

async function checkObject(context: VerbContext, container: Container, tx: Tx, oid: ObjectId, counts: Counts): Promise<void> {
  const { io, signal } = context;
  signal.throwIfAborted();
  const subject = `object ${objectIdToString(oid)}`;
  let problem: string | undefined;
  try {
    problem = await problemOf(container, tx, oid, signal);
  } catch (error) {
    if (!isDaosError(error, 'NOSYS')) throw error;
    io.notice(`${subject} skipped: ${error.detail}`);
    counts.skipped++;
    return;
  }
  counts.checked++;
  if (problem === undefined) return;
  counts.inconsistent++;
  if (counts.repaired === undefined) return io.error(`${subject} is inconsistent: ${problem}`);
  io.notice(`${subject} is inconsistent: ${problem}`);
  if (await repairObject(context, container, tx, oid)) counts.repaired++;
}

/** Undefined if the object is consistent. */
async function problemOf(container: Container, tx: Tx, oid: ObjectId, signal: AbortSignal): Promise<string | undefined> {
  try {
    await using object = container.objOpen(oid, { mode: 'ro' });
    await object.verify(tx, { signal });
    return undefined;
  } catch (error) {
    if (!isDaosError(error, 'MISMATCH', 'CSUM', 'DATA_LOSS')) throw error;
    return error.der === 'MISMATCH' ? error.detail : describeError(error);
  }
}

/** True if the object passes the check afterwards. */
async function repairObject({ io, signal, options }: VerbContext, container: Container, tx: Tx, oid: ObjectId): Promise<boolean> {
  const subject = `object ${objectIdToString(oid)}`;
  try {
    await using object = container.objOpen(oid, { mode: 'rw' });
    const { repaired, unverified, lost, ambiguous, ranks } = await object.repair({ signal, force: options.force === true });
    if (repaired > 0) io.print(`${subject}: rewrote ${dkeys(repaired)} on rank${ranks.length > 1 ? 's' : ''} ${ranks.join(', ')}\n`);
    if (unverified > 0)
      io.notice(`${subject}: recomputed the parity of ${dkeys(unverified)} from data without checksums, which may itself be corrupt`);
    if (lost > 0) io.error(`${subject} has no copy of ${dkeys(lost)} that is known to be intact`);
    if (ambiguous > 0) {
      io.error(`${subject} has data of ${dkeys(ambiguous)} on some shards only, which may have been deleted; to keep it, add --force`);
      return false;
    }
    const problem = lost > 0 ? undefined : await problemOf(container, tx, oid, signal);
    if (problem !== undefined) io.error(`${subject} is still inconsistent: ${problem}`);
    else if (lost === 0 && repaired === 0) io.print(`${subject}: repaired by the servers when the check read it\n`);
    return lost === 0 && problem === undefined;
  } catch (error) {
    if (!isDaosError(error, 'CSUM', 'DATA_LOSS')) return explainBusy(error);
    io.error(`${subject} cannot be repaired: ${describeError(error)}`);
    return false;
  }
}

function dkeys(count: number): string {
  return `${count} dkey${count === 1 ? '' : 's'}`;
}
