import { createHash } from 'node:crypto';

import type { Container } from '@daos/client';
import { listChanges } from '@daos/client/internal';
import { DaosError, objectIdEquals, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { decodeByteText, forEachLimit } from '@daos/gurt';

import { entryFetchXattrs } from '../entry.js';
import { HISTORY_NAMES, ROOT_NAME, isDirectory, isFile, isHistoryName, type Inode } from '../layout.js';
import { readRoots } from '../mount.js';
import { isReference, sharedIdOf } from '../namespace/shared_inodes.js';
import { pagesOf } from '../namespace/walk.js';
import { effectiveTimes } from '../stat.js';
import { idsOf, treeChanges } from './tree_changes.js';
import { QUERIES_IN_FLIGHT, TreeView, type StoredEntry } from './tree_view.js';

export interface PathChange {
  readonly kind: 'added' | 'removed' | 'modified' | 'renamed';
  /** Absolute, as byte text. */
  readonly path: string;
  /** The path before a rename. */
  readonly from?: string;
}

export interface DiffOptions {
  readonly since: Epoch;
  readonly until: Epoch;
  readonly signal: AbortSignal;
  readonly progress?: { searched?: number };
}

/**
 * The paths that differ between two snapshots, sorted. The contents of a renamed directory are listed only if they have changed too. The
 * change log names the inodes, and the tree is searched until their paths are known.
 */
export async function diffSnapshots(container: Container, { since, until, signal, progress }: DiffOptions): Promise<PathChange[]> {
  const { superblock } = await readRoots(container, container.label ?? container.uuid);
  const stateAt = (epoch: Epoch): State => new State(new TreeView(container, container.txOpenSnap(epoch), signal, progress), superblock);
  const [older, newer] = [stateAt(since), stateAt(until)];
  const { before, after, live } = await treeChanges(superblock, await listChanges(container, since, until, signal), older.view, newer.view);
  const touched = new Set([...live.values(), ...after.map(({ inode }) => inode.oid)].map(identityOf));
  const changedPlaces = new Set(after.map(placeOf));
  for (const entry of before) older.add(entry);
  for (const entry of after) newer.add(entry);
  const wanted = new Set([...touched].filter((id) => !newer.isComplete(id)));
  // The path of a changed directory is known only when the walk has reached it.
  for (const { directory } of [...before, ...after]) if (live.has(objectIdToString(directory))) wanted.add(identityOf(directory));
  const visit = (entry: StoredEntry): void => {
    const id = identityOf(entry.inode.oid);
    if (!touched.has(id) && !isDirectory(entry.inode)) return;
    if (!changedPlaces.has(placeOf(entry))) for (const state of [older, newer]) state.add(entry);
    if (newer.isComplete(id)) wanted.delete(id);
  };
  // Old versions have no path, and those that have changed are known by their entries.
  const { value: tops = [] } = (await newer.view.entries(superblock, [HISTORY_NAMES.table]).next()) as { value?: StoredEntry[] };
  await newer.view.walk(superblock, visit, () => wanted.size === 0, idsOf(tops));
  const kept = [...touched].filter((id) => older.inodes.has(id) && newer.inodes.has(id));
  const moved = kept.filter((id) => [...newer.linksOf(id).keys()].some((place) => !older.linksOf(id).has(place)));
  for (const state of [older, newer]) await state.readTimes(kept);
  // A keyspace changes an annotation without setting ctime.
  const untimed = kept.filter((id) => older.inodes.get(id)?.ctimeNs === newer.inodes.get(id)?.ctimeNs);
  for (const state of [older, newer]) await state.readXattrs([...new Set([...moved, ...untimed])]);
  await checkSnapshots(container, [since, until], signal);
  const all = new Set([...touched, ...before.map(({ inode }) => identityOf(inode.oid))]);
  return merged([...all].flatMap((id) => changesOf(id, older, newer)));
}

/** Call it after reading snapshots: without one, aggregation may have removed versions or changes before they were read. */
export async function checkSnapshots(container: Container, epochs: readonly Epoch[], signal: AbortSignal): Promise<void> {
  const existing = await container.listSnapshots({ signal });
  if (!epochs.every((epoch) => existing.includes(epoch)))
    throw new DaosError('NONEXIST', 'the snapshot was destroyed while it was being read');
}

/** What is known of one snapshot, by the identity of inodes. */
class State {
  readonly inodes = new Map<string, Inode>();
  /** When the content was last modified, whatever mtime was set afterwards. */
  readonly contentEpochs = new Map<string, Epoch | undefined>();
  readonly xattrDigests = new Map<string, string>();
  /** The entries that store the inodes. */
  private readonly holders = new Map<string, StoredEntry>();
  private readonly links = new Map<string, Map<string, StoredEntry>>();

  constructor(
    readonly view: TreeView,
    private readonly superblock: ObjectId,
  ) {}

  add(entry: StoredEntry): void {
    const id = identityOf(entry.inode.oid);
    if (!isReference(entry.inode)) {
      this.inodes.set(id, entry.inode);
      this.holders.set(id, entry);
    }
    const isSharedInode = objectIdEquals(entry.directory, this.superblock) && !entry.name.equals(ROOT_NAME);
    if (!isSharedInode || isHistoryName(entry.name)) this.links.set(id, this.linksOf(id).set(placeOf(entry), entry));
  }

  /** By place. */
  linksOf(id: string): Map<string, StoredEntry> {
    return this.links.get(id) ?? new Map<string, StoredEntry>();
  }

  isComplete(id: string): boolean {
    const inode = this.inodes.get(id);
    return inode !== undefined && this.linksOf(id).size >= (inode.linkCount ?? 1);
  }

  /** Replaces the stored times with those that stat shows. */
  async readTimes(ids: readonly string[]): Promise<void> {
    const inodes = ids.flatMap((id) => this.inodes.get(id) ?? []).filter((inode) => isFile(inode) || isDirectory(inode));
    for (const page of pagesOf(inodes)) {
      const epochs = await this.view.modifiedEpochs(page.map(({ oid }) => oid));
      for (const [i, inode] of page.entries()) {
        this.inodes.set(identityOf(inode.oid), { ...inode, ...effectiveTimes(inode, epochs[i] ?? 0n) });
        this.contentEpochs.set(identityOf(inode.oid), epochs[i]);
      }
    }
  }

  async readXattrs(ids: readonly string[]): Promise<void> {
    const { container, at, signal } = this.view;
    const holders = ids.flatMap((id) => this.holders.get(id) ?? []);
    await forEachLimit(holders, QUERIES_IN_FLIGHT, async ({ directory, name, inode }) => {
      signal.throwIfAborted();
      const xattrs = await entryFetchXattrs(container.objOpen(directory, { mode: 'ro', at }), name);
      const texts = [...xattrs].map(([key, value]) => JSON.stringify([key, value.toString('base64')]));
      this.xattrDigests.set(identityOf(inode.oid), createHash('sha256').update(texts.sort().join()).digest('base64'));
    });
  }

  /** Without the entries that cannot be reached from the root. */
  pathsOf(entries: Iterable<StoredEntry>): string[] {
    return [...entries].flatMap((entry) => this.pathOf(entry) ?? []).sort();
  }

  private pathOf(entry: StoredEntry): string | undefined {
    const names: string[] = [];
    for (
      let at: StoredEntry | undefined = entry;
      at && names.length <= this.links.size;
      [at] = this.linksOf(identityOf(at.directory)).values()
    ) {
      if (objectIdEquals(at.directory, this.superblock)) return isHistoryName(at.name) ? undefined : `/${names.reverse().join('/')}`;
      names.push(decodeByteText(at.name));
    }
    return undefined;
  }
}

function changesOf(id: string, older: State, newer: State): PathChange[] {
  const only = (state: State, other: State): string[] =>
    state.pathsOf([...state.linksOf(id)].flatMap(([place, entry]) => (other.linksOf(id).has(place) ? [] : entry)));
  const [removed, added] = [only(older, newer), only(newer, older)];
  const changes: PathChange[] = removed.slice(added.length).map((path) => ({ kind: 'removed', path }));
  for (const [i, path] of added.entries()) {
    const from = removed[i];
    changes.push(from === undefined ? { kind: 'added', path } : { kind: 'renamed', path, from });
  }
  const [old, now] = [older.inodes.get(id), newer.inodes.get(id)];
  // A rename alone changes ctime, so what else changes it is compared instead.
  const isRenamed = added.length > 0 && added.length === removed.length;
  if (!old || !now) return changes;
  const isRestSame =
    older.xattrDigests.get(id) === newer.xattrDigests.get(id) &&
    (isRenamed ? older.contentEpochs.get(id) === newer.contentEpochs.get(id) : old.ctimeNs === now.ctimeNs);
  const compared = ['mode', 'uid', 'gid', 'mtimeNs', 'chunkSize', 'objectClass'] as const;
  if (isRestSame && compared.every((field) => old[field] === now[field])) return changes;
  const newPaths = new Set(added.slice(removed.length));
  const modified = newer.pathsOf(newer.linksOf(id).values()).filter((path) => !newPaths.has(path));
  return [...changes, ...modified.map((path): PathChange => ({ kind: 'modified', path }))];
}

/** A path that was removed and added, as editors and S3 save a file, counts as modified. */
function merged(changes: readonly PathChange[]): PathChange[] {
  const pathsOf = (wanted: PathChange['kind']): Set<string> => new Set(changes.flatMap(({ kind, path }) => (kind === wanted ? path : [])));
  const [removed, added] = [pathsOf('removed'), pathsOf('added')];
  return changes
    .filter(({ kind, path }) => kind !== 'removed' || !added.has(path))
    .map((change): PathChange => (change.kind === 'added' && removed.has(change.path) ? { ...change, kind: 'modified' } : change))
    .sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path));
}

/** The same for an inode and its hard links. */
function identityOf(oid: ObjectId): string {
  return objectIdToString(sharedIdOf(oid));
}

function placeOf({ directory, name }: StoredEntry): string {
  return `${objectIdToString(directory)}/${name.toString('latin1')}`;
}
