import type { DkeyListOptions, ListPage } from '@daos/client';
import { DaosError } from '@daos/common';

import { DAOS_OBJ } from '../../api/types/daos_obj.js';
import type { Region } from '../../wire/frame.js';
import { structBytes } from '../../wire/struct.js';
import { Anchor, type Cell } from '../../wire/values.js';

/** The most items that one call returns, whatever room it offers. */
const PAGE_ITEMS_MAX = 4096;

type List<T> = (options: DkeyListOptions) => Promise<ListPage<T>>;

/** Up to `limit` items from an anchor, which is not moved. Only the last page is short. */
export async function pageAt<T>(anchor: Anchor, limit: number, list: List<T>): Promise<ListPage<T>> {
  if (limit === 0) throw new DaosError('INVAL', 'a listing needs room for one item');
  if (anchor.isEof) return { items: [], next: undefined };
  const { options } = anchor;
  const wanted = Math.min(limit, PAGE_ITEMS_MAX);
  const items: T[] = [];
  let next = options.anchor;
  do {
    const page = await list({ ...options, anchor: next, limit: wanted - items.length });
    items.push(...page.items);
    next = page.next;
  } while (next && items.length < wanted);
  return { items, next };
}

/** As `pageAt`, and moves the anchor and sets the count. */
export async function nextPage<T>({ anchor, nr }: { anchor: Anchor; nr: Cell }, list: List<T>): Promise<readonly T[]> {
  const { items, next } = await pageAt(anchor, nr.value, list);
  anchor.moveTo(next);
  nr.set(items.length);
  return items;
}

/** Returns the keys that fit the buffers. An anchor exists only after a whole page, so a page that is too long is listed again, shorter. */
export async function listKeys(
  { nr, kds, sgl, anchor }: { nr: Cell; kds: Region; sgl: Region; anchor: Anchor },
  list: List<Uint8Array>,
): Promise<void> {
  for (let limit = nr.value; ;) {
    const { items, next } = await pageAt(anchor, limit, list);
    let bytes = 0;
    limit = items.findIndex(({ length }) => (bytes += length) > sgl.capacity);
    if (limit > 0) continue;
    kds.write(Buffer.concat(items.map(({ length }) => structBytes(DAOS_OBJ.structs.daos_key_desc_t, { kd_key_len: length }))));
    if (limit === 0) throw new DaosError('KEY2BIG', `a key of ${bytes} bytes does not fit the buffer`);
    sgl.write(Buffer.concat(items));
    nr.set(items.length);
    anchor.moveTo(next);
    return;
  }
}

export function splitAnchors(groupCount: number, { nr, anchors }: { nr: Cell; anchors: Region }): void {
  const isCountOnly = nr.value === 0;
  if (!isCountOnly && nr.value !== groupCount) throw new DaosError('NOTSUPPORTED', `the object splits into exactly ${groupCount} parts`);
  nr.set(groupCount);
  if (!isCountOnly) anchors.write(Buffer.concat(Array.from({ length: groupCount }, (_, group) => Anchor.bytesOfGroup(group))));
}

export function setAnchorOfPart(groupCount: number, { index, anchor }: { index: number; anchor: Region }): void {
  if (index >= groupCount) throw new DaosError('INVAL', `the object has only ${groupCount} parts`);
  anchor.write(Anchor.bytesOfGroup(index));
}
