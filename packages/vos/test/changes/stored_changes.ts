import { EPOCH_MAX, IodType, type Epoch, type UnitOid } from '@daos/common';

import { ChildRows } from '../../src/aggregate/rows.js';
import { stateOf } from '../../src/container.js';
import type { VosContainer } from '../../src/index.js';
import { vosChanges } from '../../src/internal.js';
import { AkeyHead, type Head } from '../../src/layout/head.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { unitOidDecode } from '../../src/layout/unit_oid.js';
import type { Store } from '../../src/store.js';
import { NEWEST } from '../fixture.js';

/** `1/dkey`, or `1` for the object itself. */
export function nameOf({ oid }: UnitOid, dkey: Uint8Array | undefined): string {
  return dkey ? `${oid.lo}/${Buffer.from(dkey).toString('latin1')}` : `${oid.lo}`;
}

/** What the change log lists, sorted. */
export function changed(container: VosContainer, since: Epoch, until = EPOCH_MAX): string[] {
  const names = new Set<string>();
  let anchor: Uint8Array | undefined;
  do {
    const { items, next } = vosChanges(container, { since, until, limit: 40, anchor });
    for (const { oid, dkey } of items) names.add(nameOf(oid, dkey));
    anchor = next;
  } while (anchor);
  return [...names].sort();
}

/** By a scan: the epochs of each object's punches, and of everything in and below each dkey. */
export function storedEpochs(container: VosContainer): Map<string, Epoch[]> {
  const { store, no } = stateOf(container);
  const found = new Map<string, Epoch[]>();
  for (const object of children(store, Space.OBJECT, no)) {
    const add = (dkey: Uint8Array | undefined, versions: { epoch: Epoch }[]): unknown =>
      found.set(
        nameOf(unitOidDecode(object.key), dkey),
        versions.map(({ epoch }) => epoch),
      );
    add(
      undefined,
      object.log.entries().filter(({ punchMinor }) => punchMinor > 0),
    );
    for (const dkey of children(store, Space.DKEY, object.no)) {
      add(
        dkey.key,
        [dkey, ...children(store, Space.AKEY, dkey.no)].flatMap((head) => [...head.log.entries(), ...valuesOf(store, head)]),
      );
    }
  }
  return found;
}

/** Keys with a stored version between two neighboring snapshots, or after the last, that the change log omits there. */
export function unlogged(container: VosContainer, snapshots: readonly Epoch[]): string[] {
  const stored = [...storedEpochs(container)];
  const bounds = [...new Set(snapshots)];
  return bounds.flatMap((since, i) => {
    const until = bounds[i + 1] ?? EPOCH_MAX;
    const listed = changed(container, since, until);
    const missing = stored.filter(([name, epochs]) => !listed.includes(name) && epochs.some((epoch) => epoch > since && epoch <= until));
    return missing.map(([name]) => `${name} after ${since}`);
  });
}

/** Rows of all change logs of a shard. */
export function changeRowCount({ umem }: Store): number {
  return [...umem.range({ from: new IndexKey().space(Space.CHANGE), to: new IndexKey().space(Space.CHANGE + 1) })].length;
}

function* children(store: Store, space: number, parentNo: number): Generator<Head> {
  const rows = new ChildRows(store, space, parentNo);
  for (let page = rows.page(); page; page = rows.page()) yield* page.flatMap(({ key }) => store.heads.at(key) ?? []);
}

function valuesOf({ singles, extents }: Store, head: Head): { epoch: Epoch }[] {
  if (!(head instanceof AkeyHead)) return [];
  if (head.kind !== IodType.ARRAY) return [...singles.versions(head, NEWEST.lo, NEWEST.hi)];
  return extents.records(head, { epr: NEWEST, limit: Infinity }).entries.map(({ record }) => record);
}
