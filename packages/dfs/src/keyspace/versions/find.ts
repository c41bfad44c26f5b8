import type { ArrayLink } from '@daos/client';

import { DfsError } from '../../error.js';
import type { FileSystem } from '../../file_system.js';
import type { User } from '../../rules/access.js';
import { canReach, type KeyInfo, type Location } from '../annotation.js';
import type { Entry } from '../entries.js';
import type { KeyPath } from '../key.js';
import { findKey, type Walk } from '../paths.js';
import { currentInfo } from '../sizes.js';
import { Chain, markerAbove } from './chain.js';
import { NULL_VERSION, mayBeImplied } from './version_id.js';

export interface VersionQuery {
  readonly path: KeyPath;
  readonly user: User;
  /** By default the latest. */
  readonly versionId?: string | undefined;
  readonly link?: ArrayLink;
  /** Gets the entry of the result before its size is known. */
  readonly readAhead?: ((entry: Entry) => Promise<void>) | undefined;
}

export interface FoundVersion {
  readonly entry: Entry;
  /** It may be a delete marker. */
  readonly info: KeyInfo;
  /** The directories of a current version. */
  readonly above?: readonly Entry[];
}

/** The latest version costs no request for the history if it is a file with an ID. EACCES when the user cannot reach the version. */
export async function findVersion(fs: FileSystem, walk: Walk, query: VersionQuery): Promise<FoundVersion | undefined> {
  const { path, user, versionId, link, readAhead } = query;
  const { entry, location } = await findKey(walk, path, user, link);
  const chain = await Chain.of(fs, walk, path);
  const kept = versionId === undefined ? undefined : await chain?.find(location, versionId);
  if (kept) {
    if (!canReach(user, kept.info)) {
      const detail = `a directory of the version denied this to uid ${user.uid}, or was moved or removed: ask the bucket's owner`;
      throw new DfsError('EACCES', 'access', path.key, detail);
    }
    await readAhead?.(kept.entry);
    return kept;
  }
  const [current] = entry ? await Promise.all([currentInfo(fs, location, entry, walk.tx), readAhead?.(entry)]) : [];
  if (!entry || !current) return chain && findMarker(chain, location, query);
  const info = chain ? await chain.identify(current) : current;
  return versionId === undefined || versionId === (info.version?.id ?? NULL_VERSION) ? { entry, info, above: location.above } : undefined;
}

async function findMarker(chain: Chain, location: Location, { user, versionId }: VersionQuery): Promise<FoundVersion | undefined> {
  const newest = versionId === undefined || mayBeImplied(versionId) ? await chain.newest(location) : undefined;
  if (!newest || !canReach(user, newest.info)) return undefined;
  const info = markerAbove(newest);
  return versionId === undefined || versionId === info.version.id ? { entry: newest.entry, info } : undefined;
}
