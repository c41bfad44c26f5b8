import type { DaosObject } from '@daos/client';
import { objectIdEquals } from '@daos/common';

import { entryFetchXattrs, entryXattrNames, type WholeEntry, type Xattrs } from '../../entry.js';
import { DfsError } from '../../error.js';
import { nowNs, type FileSystem } from '../../file_system.js';
import { S_IFREG, isFile, type Inode } from '../../layout.js';
import type { Change } from '../../namespace/change.js';
import { Access, permits, type User } from '../../rules/access.js';
import { timeOfEpoch } from '../../stat.js';
import { canReach, canRemove, encodeAnnotation, type ContentVersion, type KeyInfo, type Location } from '../annotation.js';
import { FILE_FIELDS, Xattr, fetchEntries, type Entry } from '../entries.js';
import { barrierOf } from '../exposure.js';
import type { KeyPath } from '../key.js';
import type { Walk } from '../paths.js';
import { currentInfo } from '../sizes.js';
import { CopyNeeded, type Copy } from './copies.js';
import { KEPT_XATTR, encodeKept, keptName, readKept, retiredMsOf, type Kept, type VersionInfo } from './kept.js';
import { custodiesOf, enterKey, removeKey } from './key_tree.js';
import { SlotList } from './slot_list.js';
import { historyTop, versioningOf, type Versioning } from './status.js';
import { msOf, nsOf, sinceMsAbove, sinceMsOf } from './times.js';
import * as ids from './version_id.js';
import type { Stamp } from './version_id.js';

/** A current version, with the stamp that gives it its ID. */
export type Identified = VersionInfo & { readonly stamp: Stamp; readonly version: { readonly sinceMs: number } };

/** The current version of a key is replaced or deleted. */
export interface Succession {
  readonly user: User;
  readonly location: Location;
  /** A file or directory that has the key's name. */
  readonly existing: Entry | undefined;
  /** Of that, if the caller has read it. */
  readonly info?: KeyInfo | undefined;
  readonly copy: Copy | undefined;
}

interface Arrival {
  readonly isMarker: boolean;
  readonly sinceMs: number;
  readonly implied?: VersionInfo | undefined;
}

/** Gives a current version its ID. What a mount has written, or a null version beside another, gets one that derives from the content. */
export function identified(info: KeyInfo, { sinceNs }: Versioning, history?: SlotList): Identified {
  const { key, stamp: stored, ctimeNs } = info;
  const claimed = stored ?? (ctimeNs <= sinceNs ? ids.nullStamp(key, ctimeNs) : undefined);
  const isValid = claimed && ids.isStampOf(key, claimed) && !(claimed.isNull && history?.nullAddress !== undefined);
  const stamp = isValid ? claimed : ids.derivedStamp(info);
  const sinceMs = sinceMsOf(info, stamp.isNull && ctimeNs <= sinceNs, history?.newest?.position);
  return { ...info, stamp, version: { id: ids.idOf(stamp), isMarker: false, sinceMs } };
}

/** A key without a file is deleted, whatever has removed the file. The argument is the last version in its history. */
export function markerAbove({ info, slot, impliedId }: Kept): VersionInfo {
  const { version } = info;
  if (version.isMarker) return info;
  const sinceMs = sinceMsAbove(version.retiredMs ?? 0, slot.position);
  const [implied, timeNs] = [{ ...version, id: impliedId, isMarker: true, sinceMs }, nsOf(sinceMs)];
  return { ...info, size: 0, mtimeNs: timeNs, ctimeNs: timeNs, annotation: undefined, stamp: undefined, version: implied };
}

/** The versions of one key, as one transaction sees and changes them. A change ends with `save`. */
export class Chain {
  private reading: Promise<SlotList> | undefined;
  /** The directories of the key, once the history has gained a version. */
  private enteredBelow: readonly Entry[] | undefined;

  private constructor(
    private readonly fs: FileSystem,
    private readonly walk: Walk,
    private readonly path: KeyPath,
    readonly versioning: Versioning,
  ) {}

  /** Undefined unless the keyspace keeps versions. It reads nothing yet. */
  static async of(fs: FileSystem, walk: Walk, path: KeyPath): Promise<Chain | undefined> {
    const versioning = await versioningOf(walk);
    return versioning && new Chain(fs, walk, path, versioning);
  }

  get isSuspended(): boolean {
    return this.versioning.status === 'suspended';
  }

  slots(): Promise<SlotList> {
    return (this.reading ??= this.table().then(
      async (table) => (await SlotList.read(table, [this.path.key], this.walk.tx))[0] as SlotList,
    ));
  }

  /** Only a null version depends on the history. */
  async identify(info: KeyInfo): Promise<Identified> {
    const alone = identified(info, this.versioning);
    return alone.stamp.isNull ? identified(info, this.versioning, await this.slots()) : alone;
  }

  /** It is not part of the transaction. */
  async hasHistory(): Promise<boolean> {
    return SlotList.exists(await this.table(), this.path.key);
  }

  /** A version in the history. It has the first claim to its ID. */
  async find(location: Location, id: string): Promise<Kept | undefined> {
    const kept = await this.at(location, id === ids.NULL_VERSION ? (await this.slots()).nullAddress : ids.addressOf(id));
    return kept?.info.version.id === id ? kept : undefined;
  }

  async newest(location: Location): Promise<Kept | undefined> {
    return this.at(location, (await this.slots()).newest?.address);
  }

  /**
   * Makes room for a new version, and returns its stamp. The current one enters the history, unless both are null versions. If its file
   * has moved there, `moved` has its attributes, and the caller erases or overwrites the entry. Otherwise it removes that as without versions.
   */
  async supersede(
    change: Change,
    { user, location, existing, info, copy }: Succession,
  ): Promise<{ stamp: Stamp; moved: Xattrs | undefined }> {
    const [slots, found, xattrs] = await Promise.all([
      this.slots(),
      info ?? currentInfo(this.fs, location, existing, change.tx),
      existing && this.xattrsOf(existing),
    ]);
    const current = found && identified(found, this.versioning, slots);
    if (!current) await this.keepRemoval(change, location);
    if (this.isSuspended) await this.dropNull(change, location, user);
    const isKept = existing && xattrs && current && !(this.isSuspended && current.stamp.isNull);
    if (isKept) change.intend('store');
    const isMoved = isKept ? await this.keep(change, { ...existing, xattrs }, current, { location, copy }) : false;
    return { stamp: ids.newStamp(this.path.key, this.isSuspended, slots.newest?.position), moved: isMoved ? xattrs : undefined };
  }

  /** Only users who could search the directories see it. */
  async addMarker(
    change: Change,
    location: Location,
    owner: Pick<User, 'uid' | 'gid'>,
    stamp: Stamp,
    implied?: VersionInfo,
  ): Promise<void> {
    // The times of files are those of the servers' clocks.
    const timeNs = implied?.mtimeNs ?? timeOfEpoch(change.tx.epoch);
    const { uid, gid } = owner;
    const fields = { mode: S_IFREG | 0o444, uid, gid, mtimeNs: timeNs, ctimeNs: timeNs, chunkSize: 0, objectClass: 0 };
    const inode = { ...fields, oid: await this.newFileId(), valueLength: 0, objectHlc: 0n };
    const annotation = encodeAnnotation({ oid: inode.oid, size: 0, epoch: 0n }, ids.withStamp(stamp, Buffer.alloc(0)));
    const entry = { inode, target: undefined, xattrs: new Map([[Xattr.annotation, annotation]]) };
    const sinceMs = sinceMsAbove(msOf(timeNs), (await this.slots()).newest?.position ?? 0n);
    await this.add(change, stamp, entry, location, { isMarker: true, sinceMs, implied });
  }

  /** Removes a version with its data. */
  async drop(change: Change, { slot, entry }: Kept): Promise<void> {
    await Promise.all([(await this.slots()).remove(slot), change.remove([entry.named])]);
  }

  /** Takes a version out of the history, and returns the entry that makes it current. */
  async take(change: Change, { slot, entry, info }: Kept): Promise<WholeEntry> {
    const [xattrs] = await Promise.all([this.xattrsOf(entry), (await this.slots()).remove(slot), change.erase(entry.named)]);
    const inode = { ...entry.inode, mtimeNs: info.mtimeNs, ctimeNs: nowNs(), objectHlc: info.epoch };
    return { inode, target: undefined, xattrs: new Map([...xattrs].filter(([name]) => name !== KEPT_XATTR)) };
  }

  /** Returns whether the history has become empty. */
  async save(change: Change): Promise<boolean> {
    const slots = await this.reading;
    if (!slots) return false;
    const isEmpty = slots.newest === undefined;
    await slots.save(change.tx);
    if (this.enteredBelow) await enterKey(this.walk, change, this.path, this.enteredBelow, slots.wasEmpty);
    else if (isEmpty && !slots.wasEmpty) await removeKey(this.walk, change, this.path);
    return isEmpty && !slots.wasEmpty;
  }

  /** Stores the marker that was implied until now, so that the key is deleted again when the new version is. */
  private async keepRemoval(change: Change, location: Location): Promise<void> {
    const newest = await this.newest(location);
    if (!newest || newest.info.version.isMarker) return;
    const { key } = location;
    const own = { address: newest.impliedId, isNull: false };
    const stamp = (await this.isTaken({ key, stamp: own })) ? ids.newStamp(key, false) : own;
    await this.addMarker(change, location, newest.entry.inode, stamp, markerAbove(newest));
  }

  /** A write to the key replaces it for good, so that takes the right to remove or overwrite it. */
  private async dropNull(change: Change, location: Location, user: User): Promise<void> {
    const kept = await this.at(location, (await this.slots()).nullAddress);
    if (!kept) return;
    if (canRemove(user, kept.info) || (canReach(user, kept.info) && permits(user, kept.entry, Access.WRITE)))
      return this.drop(change, kept);
    throw new DfsError('EACCES', 'access', location.key, `its null version belongs to uid ${kept.info.uid}, and would be replaced`);
  }

  /** Returns whether the file has moved. A file with other links stays with those, and a directory stays for the keys below it. */
  private async keep(
    change: Change,
    entry: Entry & { xattrs: Xattrs },
    info: Identified,
    { location, copy }: Pick<Succession, 'location' | 'copy'>,
  ): Promise<boolean> {
    const { inode, named, xattrs } = entry;
    const isMoved = isFile(inode) && (inode.linkCount ?? 1) === 1;
    let content: ContentVersion & Pick<Inode, 'chunkSize'> = { ...info, chunkSize: inode.chunkSize };
    if (isMoved) {
      if (named.sharedId) await change.erase({ folder: entry.holder, name: entry.dkey });
    } else if (!isFile(inode)) content = { oid: await this.newFileId(), size: 0, epoch: 0n, chunkSize: 0 };
    else if (copy && objectIdEquals(copy.of.oid, info.oid) && copy.of.epoch === info.epoch) content = await copy.take(change);
    else throw new CopyNeeded(inode, location.above.at(-1)?.inode ?? inode, info, change.tx.epoch);
    const stamp = (await this.isTaken(info)) ? ids.newStamp(info.key, false) : info.stamp;
    const annotation = encodeAnnotation(content, ids.withStamp(stamp, info.annotation ?? Buffer.alloc(0), info.isAnnotationStale));
    const { oid, chunkSize, epoch: objectHlc } = content;
    const fields = { mode: S_IFREG | (inode.mode & 0o7777), oid, chunkSize, objectHlc, mtimeNs: info.mtimeNs, ctimeNs: info.ctimeNs };
    const kept = { inode: { ...inode, ...fields, linkCount: undefined }, target: undefined };
    const record = { isMarker: false, sinceMs: info.version.sinceMs };
    await this.add(change, stamp, { ...kept, xattrs: new Map(xattrs).set(Xattr.annotation, annotation) }, location, record);
    return isMoved;
  }

  /** A hard link can bring a file back whose copy is in the history. No position there is below the time of its address. */
  private async isTaken({ key, stamp: { address } }: Pick<Identified, 'key' | 'stamp'>): Promise<boolean> {
    const { newest } = await this.slots();
    if (newest === undefined || ids.timeOf(address) > newest.position) return false;
    return (await fetchEntries(this.fs, await this.table(), [keptName(key, address)], this.walk.tx, FILE_FIELDS))[0] !== undefined;
  }

  /** A marker that was `implied` keeps the time and the directories of the version below it, and so gains no readers. */
  private async add(change: Change, stamp: Stamp, entry: WholeEntry, { above }: Location, { implied, ...own }: Arrival): Promise<void> {
    const { position } = await (await this.slots()).push(stamp, nsOf(own.sinceMs));
    const { retiredMs = retiredMsOf(change.tx), formerAbove = above } = implied?.version ?? {};
    const record = encodeKept({ position, ...own, retiredMs, above: formerAbove.map(barrierOf) });
    const place = { folder: await this.table(), name: keptName(this.path.key, stamp.address) };
    await change.add(place, { ...entry, xattrs: new Map(entry.xattrs).set(KEPT_XATTR, record) });
    this.enteredBelow = above;
  }

  private async at(location: Location, address: string | undefined): Promise<Kept | undefined> {
    if (address === undefined) return undefined;
    const [table, custodies] = await Promise.all([this.table(), custodiesOf(this.walk, this.path.parents)]);
    return (await readKept(this.fs, table, [{ location: { ...location, custodies }, address }], this.walk.tx))[0];
  }

  /** Those that go with a version. Most files have only the ones that were read with their entry. */
  private async xattrsOf({ inode, named, holder, dkey }: Entry): Promise<Xattrs> {
    if (!isFile(inode)) return new Map([...named.xattrs].filter(([name]) => FILE_FIELDS.xattrs.includes(name)));
    const names = named.mayHaveXattrs ? await entryXattrNames(holder, dkey, this.walk.tx) : [];
    return names.every((name) => named.xattrs.has(name)) ? named.xattrs : entryFetchXattrs(holder, dkey, this.walk.tx);
  }

  /** For a version without data. Its object is never written. */
  private newFileId(): Promise<Inode['oid']> {
    return this.fs.newOid({ objectClass: 0 }, { isFile: true });
  }

  private async table(): Promise<DaosObject> {
    return (await historyTop(this.walk, 'table')).object;
  }
}
