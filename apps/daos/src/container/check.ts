import type { Container, DamagedObject, ObjectVerdict, Pool, Tx } from '@daos/client';
import { DaosError, isDaosError, objectIdToString, type ObjectId } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { damageSubject, dfsNameDamage } from '@daos/dfs/internal';
import { forEachLimit } from '@daos/gurt';

import { snapshotOf } from '../place.js';
import { containerTarget, failAs, withContainer } from '../session.js';
import { withStatusLine } from '../status_line.js';
import { atSnapshot, epochText, explainBusy } from './at_snapshot.js';
import { LOSS_REMEDY } from './list_damage.js';

const OBJECTS_IN_FLIGHT = 8;
/** Objects whose paths are looked for. */
const NAMED_MAX = 1000;

interface Counts {
  checked: number;
  /** Of a class that the servers cannot read. */
  skipped: number;
  inconsistent: number;
  /** Of the inconsistent ones; without `--repair`, only if the servers have repaired corrupt values by themselves. */
  repaired?: number;
}

/** Why a repair has left an object as it is, other than lost data. */
type Obstacle = 'unreadable' | 'ambiguous';

/** `daos container check`: has the servers verify each object, in one snapshot or else in the present and in all. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const repairs = context.options.repair === true;
  if (context.options.force === true && !repairs) throw new Error('--force requires --repair');
  const counts: Counts = { checked: 0, skipped: 0, inconsistent: 0, ...(repairs && { repaired: 0 }) };
  const obstacles = new Set<Obstacle>();
  let subject = `${target.pool} ${target.container}`;
  const started = new Date();
  context.io.print(`check container ${target.name} started at: ${started.toISOString()}\n`);
  const check = async (inner: VerbContext, pool: Pool, container: Container, tx?: Tx): Promise<void> => {
    const { io, signal } = inner;
    const left: DamagedObject[] = [];
    if (tx?.epoch !== undefined) subject += ` --epc ${epochText(tx.epoch)}`;
    await forEachLimit(container.objects({ signal, ...(tx ? { tx } : { includesPunched: true }) }), OBJECTS_IN_FLIGHT, async (oid) => {
      const state = await checkObject(inner, container, tx, oid, counts, obstacles);
      if (state !== 'sound' && left.length < NAMED_MAX)
        left.push({ container: container.uuid, label: undefined, oid, state, snapshot: tx?.epoch });
    });
    for (const object of await dfsNameDamage(pool, left, signal))
      if (object.found) io.error(`object ${objectIdToString(object.oid)} is ${damageSubject(object)}`);
  };
  const mode = repairs ? 'rw' : 'ro';
  const isAtSnapshot = (context.options.snap ?? context.options.epc ?? (target.place && snapshotOf(target.place))) !== undefined;
  await withStatusLine(
    context,
    () => `Checking: ${counts.checked} objects, ${counts.inconsistent} inconsistent`,
    (inner) =>
      withContainer(inner, target, mode, (present, pool) =>
        isAtSnapshot
          ? atSnapshot(inner, target, (container, epoch) => check(inner, pool, container, container.txOpenSnap(epoch)), mode)
          : check(inner, pool, present),
      ),
  ).catch(failAs(`failed to check container ${target.name}`));
  const ended = new Date();
  const seconds = Math.max(1, Math.round((ended.getTime() - started.getTime()) / 1000));
  const { checked, skipped, inconsistent, repaired = 0 } = counts;
  context.io.print(
    `check container ${target.name} completed at: ${ended.toISOString()}\nchecked: ${checked}\nskipped: ${skipped}\n` +
      `inconsistent: ${inconsistent}\n${counts.repaired !== undefined ? `repaired: ${repaired}\n` : ''}` +
      `run_time: ${seconds} seconds\nscan_speed: ${Math.round(checked / seconds)} objs/sec\n`,
  );
  if (inconsistent === repaired) return { json: counts };
  const remedy = repairs ? remedyFor(obstacles, subject) : `run: daos container check --repair ${target.pool} ${target.container}`;
  const failure = new DaosError('MISMATCH', `${inconsistent - repaired} of ${checked} objects are inconsistent, named above; ${remedy}`);
  throw new VerbFailure(
    new Error(`container ${target.name}: ${failure.detail}`),
    counts,
    new ContextError(`container ${target.name}`, failure),
  );
}

/** The remedy that gives up the least comes first; the next check names the rest. */
function remedyFor(obstacles: ReadonlySet<Obstacle>, subject: string): string {
  if (obstacles.has('unreadable'))
    return 'some shards cannot be read: see "dmg pool query", and "Corrupt metadata" in the manual; then check again';
  if (obstacles.has('ambiguous'))
    return `overwrite or remove the data that only some shards have; or to keep it, even if it was deleted, run: daos container check --repair --force ${subject}`;
  return LOSS_REMEDY;
}

/** Returns the state in which it is left. */
async function checkObject(
  context: VerbContext,
  container: Container,
  tx: Tx | undefined,
  oid: ObjectId,
  counts: Counts,
  obstacles: Set<Obstacle>,
): Promise<ObjectVerdict['state']> {
  const { io, signal } = context;
  signal.throwIfAborted();
  const subject = `object ${objectIdToString(oid)}`;
  let verdict: ObjectVerdict;
  try {
    verdict = await inspect(container, tx, oid, signal);
  } catch (error) {
    if (!isDaosError(error, 'NOSYS')) throw error;
    io.notice(`${subject} skipped: ${error.detail}`);
    counts.skipped++;
    return 'sound';
  }
  const { state, detail, repaired } = verdict;
  counts.checked++;
  if (state === 'sound' && repaired === 0) return state;
  counts.inconsistent++;
  if (repaired > 0) io.print(`${subject}: the servers have repaired ${repaired} corrupt value${repaired === 1 ? '' : 's'}\n`);
  const repairs = context.options.repair === true;
  if (state !== 'sound') io[repairs ? 'notice' : 'error'](`${subject} is inconsistent: ${detail.replace(`${subject}: `, '')}`);
  if (state !== 'sound' && !(repairs && (await repairObject(context, container, tx, oid, state, obstacles)))) return state;
  counts.repaired = (counts.repaired ?? 0) + 1;
  return 'sound';
}

async function inspect(container: Container, tx: Tx | undefined, oid: ObjectId, signal: AbortSignal): Promise<ObjectVerdict> {
  try {
    await using object = container.objOpen(oid, { mode: 'ro' });
    return await object.inspect(tx, { signal });
  } catch (error) {
    if (!isDaosError(error, 'CSUM', 'DATA_LOSS')) throw error;
    return { state: 'damaged', detail: describeError(error), repaired: 0 };
  }
}

/** True if the object passes the check afterwards. */
async function repairObject(
  { io, signal, options }: VerbContext,
  container: Container,
  tx: Tx | undefined,
  oid: ObjectId,
  found: ObjectVerdict['state'],
  obstacles: Set<Obstacle>,
): Promise<boolean> {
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
      obstacles.add('ambiguous');
      return false;
    }
    if (lost > 0) return false;
    const { state, detail } = await inspect(container, tx, oid, signal);
    if (state !== 'sound') io.error(`${subject} is still inconsistent: ${detail}`);
    return state === 'sound';
  } catch (error) {
    if (!isDaosError(error, 'CSUM', 'DATA_LOSS', 'NVME_IO')) return explainBusy(error);
    io.error(`${subject} cannot be repaired: ${describeError(error)}`);
    // The verifier has read the shards of a lost object, so only its blocks fail.
    if (found !== 'lost' || !isDaosError(error, 'NVME_IO')) obstacles.add('unreadable');
    return false;
  }
}

function dkeys(count: number): string {
  return `${count} dkey${count === 1 ? '' : 's'}`;
}
