// What the attributes were before the owner of a rewrite changed them: a KVS with the keys of the attributes.
import { f, messageCodec } from '@daos/cart';
import type { Epoch, Uuid } from '@daos/common';
import { rdbStringKey, type RdbPath, type RdbTx } from '@daos/rdb';

import { ContKey, contPath, contUserPath } from '../layout.js';

/** `stable` identifies the rewrite: a leader before 0.7.0 ends one without deleting these records. No `value`: the attribute is new. */
const CODEC = messageCodec({ stable: f.u64, value: f.nullable(f.bytes) });

/** Queues the records for attributes that the same transaction changes. */
export function saveAttributes(tx: RdbTx, container: Uuid, stable: Epoch, names: readonly string[]): void {
  const path = pathOf(container);
  const exists = tx.exists(path);
  if (!exists) tx.createKvs(contPath(container), ContKey.UNDO_ATTRS);
  for (const key of names.map((name) => rdbStringKey(name))) {
    const saved = exists && tx.lookup(path, key);
    if (saved && CODEC.decode(saved).stable === stable) continue;
    tx.update(path, key, CODEC.encode({ stable, value: tx.lookup(contUserPath(container), key) }));
  }
}

/** Queues the restoration of one attribute, which passes a full database too. False when none is left. */
export function restoreAttribute(tx: RdbTx, container: Uuid, stable: Epoch): boolean {
  const path = pathOf(container);
  const [first] = tx.exists(path) ? tx.iterate(path) : [];
  if (!first) return false;
  const saved = CODEC.decode(first.value);
  tx.delete(path, first.key);
  if (saved.stable !== stable) return true;
  if (saved.value) tx.updateCritical(contUserPath(container), first.key, saved.value);
  else tx.delete(contUserPath(container), first.key);
  return true;
}

export function forgetAttributes(tx: RdbTx, container: Uuid): void {
  if (tx.exists(pathOf(container))) tx.destroyKvs(contPath(container), ContKey.UNDO_ATTRS);
}

function pathOf(container: Uuid): RdbPath {
  return [...contPath(container), ContKey.UNDO_ATTRS];
}
