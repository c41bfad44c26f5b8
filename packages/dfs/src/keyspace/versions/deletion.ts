import type { FileSystem } from '../../file_system.js';
import type { Change } from '../../namespace/change.js';
import { FileLink } from '../../namespace/lookup.js';
import { DfsError } from '../../error.js';
import { Access, ROOT_USER, requireAccess, requireRemovable } from '../../rules/access.js';
import { canRemove, type KeyInfo, type Location } from '../annotation.js';
import type { Entry } from '../entries.js';
import { findKey, type Directory, type Paths, type Walk } from '../paths.js';
import type { Publication, Publisher } from '../publish.js';
import type { Remover } from '../removal.js';
import { currentInfo } from '../sizes.js';
import { Chain, markerAbove } from './chain.js';
import { changeWithCopy, type Copy } from './copies.js';
import type { Kept } from './kept.js';
import { pruneKeyTree } from './key_tree.js';
import { NULL_VERSION, idOf, mayBeImplied } from './version_id.js';

export interface Deletion extends Publication {
  /** This version is removed for good. Without one, a keyspace that keeps versions gets a delete marker. */
  readonly versionId?: string | undefined;
  /** Nothing happens if that version is the latest of its key. */
  readonly sparesLatest?: boolean | undefined;
  /** The user may remove any version in the history, whatever its permissions are. They decide whether another becomes current. */
  readonly ownsHistory?: boolean | undefined;
}

/** The marker that was added, or the version that was removed. */
export type Deleted = Pick<NonNullable<KeyInfo['version']>, 'id' | 'isMarker'>;

interface Outcome {
  readonly deleted?: Deleted | undefined;
  /** It may be empty now. */
  readonly parent?: Directory | undefined;
  readonly isHistoryGone?: boolean;
}

/** One attempt, with what has the key's name. */
interface Attempt extends Deletion {
  readonly walk: Walk;
  readonly change: Change;
  readonly chain: Chain;
  readonly location: Location;
  /** The deepest directory of the key that exists. */
  readonly directory: Directory;
  readonly entry: Entry | undefined;
  /** Undefined for a directory that is not a key. */
  readonly current: KeyInfo | undefined;
}

/** Deletes keys and versions, each in one transaction. */
export class Deleter {
  constructor(
    private readonly fs: FileSystem,
    private readonly paths: Paths,
    private readonly publisher: Publisher,
    private readonly remover: Remover,
  ) {}

  /** Undefined in a keyspace without versions, and when there was nothing to delete. The condition is then not evaluated. */
  async delete(deletion: Deletion): Promise<Deleted | undefined> {
    const { path, user, condition } = deletion;
    const attempt = (walk: Walk, change: Change, copy: Copy | undefined): Promise<Outcome> => this.attempt(walk, change, deletion, copy);
    const { deleted, parent, isHistoryGone } = await changeWithCopy(this.fs, this.paths, attempt, !condition);
    await Promise.all([this.remover.prune(parent, path.parents, user), isHistoryGone && pruneKeyTree(this.paths, path)]);
    return deleted;
  }

  private async attempt(walk: Walk, change: Change, deletion: Deletion, copy: Copy | undefined): Promise<Outcome> {
    const { path, user, versionId } = deletion;
    const chain = await Chain.of(this.fs, walk, path);
    if (!chain)
      return { parent: (versionId ?? NULL_VERSION) === NULL_VERSION ? await this.remover.removeOne(walk, change, deletion) : undefined };
    const finder = deletion.ownsHistory && versionId !== undefined ? ROOT_USER : user;
    const [{ entry, location, directory, hasParent }] = await Promise.all([findKey(walk, path, finder, FileLink.MOVE), chain.slots()]);
    if (versionId !== undefined) change.intend('free');
    const current = await currentInfo(this.fs, location, entry, change.tx);
    const attempt = { ...deletion, walk, change, chain, location, directory, entry, current };
    const deleted = await (versionId === undefined ? this.mark(attempt, copy) : this.removeVersion(attempt, versionId));
    return { deleted, parent: hasParent ? directory : undefined, isHistoryGone: await chain.save(change) };
  }

  private async mark(attempt: Attempt, copy: Copy | undefined): Promise<Deleted | undefined> {
    const { walk, change, chain, path, user, condition, location, directory, entry, current } = attempt;
    if (entry) requireRemovable(user, directory.entry, entry, path.key);
    else requireAccess(user, directory.entry, Access.WRITE, path.key);
    if (condition) {
      const newest = current ? undefined : await chain.newest(location);
      const latest = current ?? (newest && markerAbove(newest));
      if (!latest) return undefined;
      condition(latest);
    }
    const { stamp, moved } = await chain.supersede(change, { user, location, existing: entry, info: current, copy });
    if (entry && moved) {
      walk.removes(directory.object, path.name);
      await change.erase(entry.named);
    } else if (entry) await this.remover.discard(walk, change, directory, entry, attempt);
    await chain.addMarker(change, location, user, stamp);
    return { id: idOf(stamp), isMarker: true };
  }

  private async removeVersion(attempt: Attempt, id: string): Promise<Deleted | undefined> {
    const { change, chain, path, sparesLatest, location, current } = attempt;
    const kept = await chain.find(location, id);
    if (!kept) return sparesLatest ? undefined : current ? this.removeCurrent(attempt, current, id) : this.removeImplied(attempt, id);
    const isLatest = !current && kept.info.version.isMarker && kept.slot.position === (await chain.slots()).newest?.position;
    if (isLatest && sparesLatest) return undefined;
    requireRemoval(attempt, kept.info);
    await chain.drop(change, kept);
    const next = isLatest ? await successorOf(attempt) : undefined;
    if (next) await this.publisher.restore(attempt.walk, change, { path, user: attempt.user }, chain, next);
    return kept.info.version;
  }

  private async removeCurrent(attempt: Attempt, current: KeyInfo, id: string): Promise<Deleted | undefined> {
    const { walk, change, chain, path, user, condition, directory, entry } = attempt;
    const info = await chain.identify(current);
    if (!entry || info.version.id !== id) return undefined;
    for (const parent of info.above) requireAccess(user, parent, Access.SEARCH, path.key);
    requireRemovable(user, directory.entry, entry, path.key);
    condition?.(info);
    const next = await successorOf(attempt);
    if (next) await this.publisher.restore(walk, change, { path, user }, chain, next, entry);
    else await this.remover.discard(walk, change, directory, entry, attempt);
    return info.version;
  }

  /** The marker of a removal through a mount is not stored, so its deletion only restores the version below it. */
  private async removeImplied(attempt: Attempt, id: string): Promise<Deleted | undefined> {
    const { walk, change, chain, path, user, location } = attempt;
    const newest = mayBeImplied(id) ? await chain.newest(location) : undefined;
    if (newest?.impliedId !== id || newest.info.version.isMarker) return undefined;
    const marker = markerAbove(newest);
    // Like a stored marker, it goes only with the versions below it if they may not return.
    if (attempt.ownsHistory && !canRemove(user, marker)) return marker.version;
    requireRemoval(attempt, marker);
    await this.publisher.restore(walk, change, { path, user }, chain, newest);
    return marker.version;
  }
}

function requireRemoval({ user, condition, ownsHistory }: Attempt, info: KeyInfo): void {
  if (!ownsHistory && !canRemove(user, info)) {
    const detail = `a directory of the version denies this to uid ${user.uid}, or was moved or removed: the bucket's owner can delete it`;
    throw new DfsError('EACCES', 'access', info.key, detail);
  }
  condition?.(info);
}

/** The version that becomes current. One that the user could not have removed stays where it is. */
async function successorOf({ chain, location, user }: Attempt): Promise<Kept | undefined> {
  const next = await chain.newest(location);
  return next && !next.info.version.isMarker && canRemove(user, next.info) ? next : undefined;
}
