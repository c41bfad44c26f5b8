// A hold is a name on a snapshot, which keeps it from being destroyed. A snapshot can have several, and several snapshots the same.
import { f, messageCodec } from '@daos/cart';
import { DaosError, type Epoch, type Uuid } from '@daos/common';
import { rdbIntegerKey, type RdbTx } from '@daos/rdb';

import { LAST_BACKUP_HOLD, type HoldChange } from '../../types.js';
import { ContKey, contPath, contSnapshotsPath } from '../layout.js';

/** Of a container. They are stored as one value. */
const HOLDS_MAX = 1024;
const NAME = /^\w[\w.-]{0,63}$/;
const CODEC = messageCodec({ holds: f.array(f.struct({ epoch: f.u64, name: f.str })) });

interface Hold {
  readonly epoch: Epoch;
  readonly name: string;
}

/** The names of the holds, by snapshot. */
export function holdsOf(tx: RdbTx, container: Uuid): Map<Epoch, string[]> {
  const names = new Map<Epoch, string[]>();
  for (const { epoch, name } of storedHolds(tx, container)) names.set(epoch, [...(names.get(epoch) ?? []), name]);
  return names;
}

/** Idempotent. DER_INVAL for a bad name, DER_NONEXIST for a missing snapshot, DER_OVERFLOW. */
export function changeHold(tx: RdbTx, container: Uuid, { name, add, release }: HoldChange): void {
  if (!NAME.test(name)) {
    throw new DaosError('INVAL', 'the name of a hold must have 1 to 64 letters, digits, "_", "." or "-", and not begin with the last two');
  }
  const missing = add.find((epoch) => !exists(tx, container, epoch));
  if (missing !== undefined) throw new DaosError('NONEXIST', `container ${container} has no snapshot 0x${missing.toString(16)}`);
  const changed = new Set([...add, ...release]);
  const others = storedHolds(tx, container).filter((hold) => hold.name !== name || !changed.has(hold.epoch));
  const holds = [...others, ...Array.from(new Set(add), (epoch) => ({ epoch, name }))];
  if (holds.length > HOLDS_MAX) throw new DaosError('OVERFLOW', `a container can have ${HOLDS_MAX} holds; release some`);
  tx.update(contPath(container), ContKey.HOLDS, CODEC.encode({ holds }));
}

/** DER_BUSY if a hold keeps a client from destroying the snapshot. */
export function checkNotHeld(tx: RdbTx, container: Uuid, epoch: Epoch): void {
  const name = holdsOf(tx, container)
    .get(epoch)
    ?.find((one) => one !== LAST_BACKUP_HOLD);
  if (name === undefined) return;
  const remedy = `daos container release-snap POOL CONTAINER --epc 0x${epoch.toString(16)} --hold ${name}`;
  throw new DaosError('BUSY', `the snapshot has the hold "${name}"; if no incremental backup needs it, run: ${remedy}`);
}

/** Those of destroyed snapshots stay stored until the next change. */
function storedHolds(tx: RdbTx, container: Uuid): Hold[] {
  const bytes = tx.lookup(contPath(container), ContKey.HOLDS);
  return bytes ? CODEC.decode(bytes).holds.filter(({ epoch }) => exists(tx, container, epoch)) : [];
}

function exists(tx: RdbTx, container: Uuid, epoch: Epoch): boolean {
  return tx.lookup(contSnapshotsPath(container), rdbIntegerKey(epoch)) !== undefined;
}
