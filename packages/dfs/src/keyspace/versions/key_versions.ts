// Reads the versions of some keys for a listing, whatever the permissions are.
import { forEachLimit } from '@daos/gurt';

import { unless } from '../../error.js';
import type { FileSystem } from '../../file_system.js';
import { ROOT_USER } from '../../rules/access.js';
import { fetchEntries, isKeyOf, type Entry } from '../entries.js';
import { parseKey, type KeyPath } from '../key.js';
import { findKey, type Paths, type Walk } from '../paths.js';
import { currentInfo, infosIn } from '../sizes.js';
import { Chain, identified, markerAbove } from './chain.js';
import { readKept, type GuardedLocation, type Kept, type VersionInfo } from './kept.js';
import { custodiesOf } from './key_tree.js';
import { SlotList, type Slot } from './slot_list.js';
import { historyTop, versioningOf } from './status.js';
import { NULL_VERSION, cursorAt, timeOf } from './version_id.js';

const DIRECTORIES_IN_FLIGHT = 16;

export interface ListedVersion {
  readonly info: VersionInfo;
  readonly isLatest: boolean;
  /** The key has no other version. */
  readonly isOnly: boolean;
  /** An ID from which a listing continues even if this version is deleted: mostly its own. */
  readonly cursor: string;
}

export interface KeyCursor {
  readonly key: string;
  /** Only the versions below this position. */
  readonly below: bigint | undefined;
}

export interface KeyVersions {
  readonly versions: readonly ListedVersion[];
  /** Where more of them may follow. */
  readonly below: bigint | undefined;
}

/** The slots of a key that are read. */
interface Chosen {
  readonly list: SlotList;
  readonly below: bigint | undefined;
  readonly slots: Slot[];
  /** None is older. */
  readonly isWhole: boolean;
}

/** In one transaction. It ends with the key at which about `count` versions are reached. */
export async function readVersions(fs: FileSystem, paths: Paths, cursors: readonly KeyCursor[], count: number): Promise<KeyVersions[]> {
  const parsed = await unless(
    ['EINVAL', 'ENAMETOOLONG'],
    Promise.resolve(cursors[0]).then((first) => first && parseKey(first.key)),
  );
  // Only a client's marker can be an invalid key, and that comes first.
  if (!parsed) return cursors.length === 0 ? [] : [{ versions: [], below: undefined }];
  return paths.read(async (walk) => {
    const versioning = await versioningOf(walk);
    if (!versioning) return cursors.map(() => ({ versions: [], below: undefined }));
    const table = (await historyTop(walk, 'table')).object;
    const keys = cursors.map(({ key }) => key);
    const lists = await SlotList.read(table, keys, walk.tx);
    const chosen: Chosen[] = [];
    for (let left = count; left > 0 && chosen.length < cursors.length;) {
      const [list, { below }] = [lists[chosen.length] as SlotList, cursors[chosen.length] as KeyCursor];
      const slots = await list.below(below, left);
      chosen.push({ list, below, slots, isWhole: slots.length < left });
      left -= slots.length;
    }
    const places = await locate(fs, walk, keys.slice(0, chosen.length).map(parseKey));
    const wanted = chosen.flatMap(({ slots }, i) => slots.map(({ address }) => ({ location: (places[i] as Place).location, address })));
    const files = places.map(({ location, entry }) => entry && { location, entry });
    const [kept, infos] = await Promise.all([readKept(fs, table, wanted, walk.tx), infosIn(fs, files, walk.tx)]);
    return chosen.map(({ list, below, slots, isWhole }, i) => {
      const info = infos[i];
      const current = info && identified(info, versioning, list);
      const own = kept.splice(0, slots.length).filter((one) => one !== undefined);
      const versions = versionsOf(list, current && { info: current, position: list.positionFor(current.stamp.address) }, own, {
        below,
        isWhole,
      });
      return { versions, below: isWhole ? undefined : slots.at(-1)?.position };
    });
  });
}

/** Where a listing continues after a version. One that is gone has left its time in its ID, except the null version. */
export function positionOf(fs: FileSystem, paths: Paths, key: string, id: string): Promise<bigint | undefined> {
  const read = async (walk: Walk): Promise<bigint | undefined> => {
    const path = parseKey(key);
    const [chain, { entry, location }] = await Promise.all([Chain.of(fs, walk, path), findKey(walk, path, ROOT_USER)]);
    if (!chain) return undefined;
    const [kept, info, slots] = await Promise.all([chain.find(location, id), currentInfo(fs, location, entry, walk.tx), chain.slots()]);
    const current = info && (await chain.identify(info));
    if (kept) return kept.slot.position;
    if (current?.version.id === id) return slots.positionFor(current.stamp.address);
    if (id === NULL_VERSION) return undefined;
    // Such an ID was above all that are in the history.
    return timeOf(id) === 0n ? slots.positionFor(id) : timeOf(id);
  };
  return unless(['EINVAL', 'ENAMETOOLONG'], paths.read(read));
}

interface Positioned {
  readonly info: VersionInfo;
  readonly position: bigint;
}

function versionsOf(
  list: SlotList,
  current: Positioned | undefined,
  kept: readonly Kept[],
  { below, isWhole }: Pick<Chosen, 'below' | 'isWhole'>,
): ListedVersion[] {
  const [first] = kept;
  const newest = first?.slot.position === list.newest?.position ? first : undefined;
  const older = kept.map(({ info, slot }) => ({ info, position: slot.position }));
  const implied = newest && !newest.info.version.isMarker ? { info: markerAbove(newest), position: newest.slot.position + 1n } : undefined;
  const top = current ?? implied;
  const latest = top ?? (newest && older[0]);
  const isOnly = current ? !list.newest : !implied && list.hasOne;
  return (top && (below === undefined || top.position < below) ? [top, ...older] : older).map((one, i, all) => {
    const { id } = one.info.version;
    // The time of the ID stands for the position if no other version lies between them.
    const nextPosition = all[i + 1]?.position ?? (isWhole ? 0n : one.position - 1n);
    const cursor = isOnly || (id !== NULL_VERSION && timeOf(id) > nextPosition) ? id : cursorAt(one.position);
    return { info: one.info, isLatest: one === latest, isOnly, cursor };
  });
}

interface Place {
  readonly location: GuardedLocation;
  readonly entry: Entry | undefined;
}

/** With one lookup per directory. */
async function locate(fs: FileSystem, walk: Walk, paths: readonly KeyPath[]): Promise<Place[]> {
  const siblings = new Map<string, { i: number; path: KeyPath }[]>();
  for (const [i, path] of paths.entries()) {
    if (!siblings.get(path.parents.join('/'))?.push({ i, path })) siblings.set(path.parents.join('/'), [{ i, path }]);
  }
  const places: Place[] = [];
  await forEachLimit(siblings.values(), DIRECTORIES_IN_FLIGHT, async (group) => {
    const parents = group[0]?.path.parents ?? [];
    const [{ directory, above, missing }, custodies] = await Promise.all([walk.to(parents, ROOT_USER, ''), custodiesOf(walk, parents)]);
    const names = missing.length > 0 ? [] : group.map(({ path }) => Buffer.from(path.name, 'latin1'));
    const entries = await fetchEntries(fs, directory.object, names, walk.tx);
    for (const [j, { i, path }] of group.entries()) {
      places[i] = { location: { key: path.key, above, custodies }, entry: isKeyOf(path, entries[j]) ? entries[j] : undefined };
    }
  });
  return places;
}
