// The access checks of reads that the cache answers.
import { Access, permits, type User } from '../../rules/access.js';
import { canRead, infoOf, type KeyInfo } from '../annotation.js';
import { kindOf, type Entry } from '../entries.js';
import type { KeyPath } from '../key.js';
import { identified } from '../versions/chain.js';
import { decodeVersioning } from '../versions/status.js';
import type { KeyCache } from './key_cache.js';

/** The current version of a file that the user may read. Undefined where a request has to decide, as it does for every refusal. */
export function cachedKey(cache: KeyCache, path: KeyPath, user: User): { info: KeyInfo; content: Buffer | undefined } | undefined {
  const above = path.isDirectory ? undefined : cache.path(path.parents);
  const fact = above && cache.entry((above.at(-1) as Entry).inode.oid, path.name);
  if (!above || !fact || kindOf(fact.entry) !== 'file') return undefined;
  const plain = infoOf({ key: path.key, above }, fact.entry, fact.stat);
  if (!canRead(user, plain)) return undefined;
  const record = above[0]?.named.record;
  const info = record && identified(plain, decodeVersioning(record));
  // A null version depends on the history.
  return info?.stamp.isNull ? undefined : { info: info ?? plain, content: fact.content };
}

/** Whether the user may list the last of these directories. */
export function mayList(user: User, above: readonly Entry[]): boolean {
  return above.every((directory, depth) =>
    permits(user, directory, depth < above.length - 1 ? Access.SEARCH : Access.SEARCH | Access.READ),
  );
}
