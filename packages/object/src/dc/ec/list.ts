import { DaosError } from '@daos/common';

import type { ReplicaRoute } from '../replicas.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import type { Erasure } from './erasure.js';
import { askKeyHolders, askMembers } from './members.js';

/** A key, and the anchor at which a listing begins with it: anchors of keys compare as bytes, on all shards alike. */
interface AnchoredKey {
  readonly key: Uint8Array;
  readonly anchor: Uint8Array;
}

/** A page as one shard has it. */
export interface ShardPage {
  readonly keys: readonly AnchoredKey[];
  readonly next: Uint8Array | undefined;
}

export type AskPage = (route: ReplicaRoute, anchor: Uint8Array | undefined, limit: number) => Promise<ShardPage>;

export interface MergedPage {
  readonly items: readonly Uint8Array[];
  readonly next: Uint8Array | undefined;
}

/** First byte of an anchor of merged listings: the next key is the one there, or the one behind it. */
const AT = 0;
const BEHIND = 1;

/** An anchor of a merged listing that begins with the key of an anchor of one shard. */
export function anchorAt(anchor: Uint8Array = new Uint8Array(0)): Uint8Array {
  return Buffer.concat([Uint8Array.of(AT), anchor]);
}

/** Keys that pages of one shard bring. */
export function anchoredKeys(items: readonly Uint8Array[]): AnchoredKey[] {
  if (items.length % 2 !== 0) throw new DaosError('PROTO', 'a page of keys is missing its anchor');
  return Array.from({ length: items.length / 2 }, (_, i) => ({ key: items[2 * i] as Uint8Array, anchor: items[2 * i + 1] as Uint8Array }));
}

/** What a page begins behind or at, and how many keys it has at most. */
export interface PageStart {
  readonly anchor: Uint8Array | undefined;
  readonly limit: number;
}

/** One page of the dkeys of a group, each of which some of its members have. */
export function listGroup(
  obj: DcObject,
  erasure: Erasure,
  group: number,
  start: PageStart,
  options: ObjOptions,
  ask: AskPage,
): Promise<MergedPage> {
  const merge = new Merge(start, ask);
  return merge.page(() => askMembers(obj, erasure, group, options, (route) => merge.ask(route)));
}

/** One page of the akeys of a dkey. */
export function listBelow(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  start: PageStart,
  options: ObjOptions,
  ask: AskPage,
): Promise<MergedPage> {
  const merge = new Merge(start, ask);
  return merge.page(async () =>
    (await askKeyHolders(obj, erasure, dkey, options, (route) => merge.ask(route))).map((answer) => ({ answer })),
  );
}

/** Pages of some shards that begin at the same anchor become one, which ends where the first of them does. */
class Merge {
  private readonly from: Uint8Array | undefined;
  private readonly isBehind: boolean;

  constructor(
    private readonly start: PageStart,
    private readonly askPage: AskPage,
  ) {
    this.from = start.anchor?.subarray(1);
    this.isBehind = start.anchor?.[0] === BEHIND;
  }

  /** Keys of one shard. It may have looked at many that are gone: it is asked until it has one, or no more. */
  async ask(route: ReplicaRoute): Promise<ShardPage> {
    // the one behind which the page begins comes, too
    const limit = this.start.limit + 1;
    for (let from = this.from; ;) {
      const { keys, next } = await this.askPage(route, from, limit);
      const rest = keys.filter(({ anchor }) => !this.isBehind || Buffer.compare(anchor, this.from as Uint8Array) !== 0);
      if (rest.length > 0 || !next) return { keys: rest, next };
      from = next;
    }
  }

  async page(answers: () => Promise<readonly { readonly answer: ShardPage }[]>): Promise<MergedPage> {
    const pages = (await answers()).map(({ answer }) => answer);
    let end: Uint8Array | undefined;
    for (const { keys, next } of pages) {
      const last = keys.at(-1)?.anchor;
      if (next && last && (!end || Buffer.compare(last, end) < 0)) end = last;
    }
    const found = new Map<string, AnchoredKey>();
    for (const { keys } of pages) {
      for (const one of keys) if (!end || Buffer.compare(one.anchor, end) <= 0) found.set(Buffer.from(one.key).toString('latin1'), one);
    }
    const all = [...found.values()].sort((a, b) => Buffer.compare(a.anchor, b.anchor));
    const shown = all.slice(0, this.start.limit);
    if (shown.length < all.length) end = shown.at(-1)?.anchor;
    return { items: shown.map(({ key }) => key), next: end && Buffer.concat([Uint8Array.of(BEHIND), end]) };
  }
}
