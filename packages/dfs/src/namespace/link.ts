import type { DaosObject, Lease, Transaction, Tx } from '@daos/client';
import { objectIdEquals, type ObjectId } from '@daos/common';

import { entryExpect, entryFetchOid, entryFetchOids, entryLease, entryParentLease } from '../entry.js';
import { DfsError, errorOfCall } from '../error.js';
import type { Parent } from '../rules/new_entry.js';

/**
 * A name that leads from a folder to an object. A folder is there as long as its link holds: nothing but its removal, replacement
 * or renaming changes the link, and no folder is removed without all that it holds.
 */
export interface Link {
  readonly folder: DaosObject;
  readonly name: Buffer;
  readonly oid: ObjectId;
  /** Of a link that many calls rely on. */
  readonly lease?: Lease;
}

/** A link, or without an ID the absence of an entry. */
export type Expected = Omit<Link, 'oid'> & { readonly oid: ObjectId | undefined };

/** The link of an open folder. While it is in use, its target promises to keep it, and need not be asked by each call. */
export class FolderLink implements Link {
  private own: Lease | undefined;
  private strict: Link | undefined;

  constructor(
    readonly folder: DaosObject,
    readonly name: Buffer,
    readonly oid: ObjectId,
    private seen: Parent,
  ) {}

  /** What the directory passes on, as it was last read. Until then it is assumed to have no default ACL. */
  get passesOn(): Parent {
    return this.seen;
  }

  /** The same link; a commit that relies on it also fails unless the directory still `passesOn` the same. */
  get asParent(): Link {
    const { folder, name, oid } = this;
    return (this.strict ??= { folder, name, oid, lease: entryParentLease(folder, name, oid, this.seen) });
  }

  observe(current: Parent): void {
    const shown = ({ inode, defaultAcl }: Parent): string => `${inode.mode} ${inode.gid} ${defaultAcl?.toString('hex')}`;
    if (shown(current) !== shown(this.seen)) [this.seen, this.strict] = [current, undefined];
  }

  get lease(): Lease {
    return (this.own ??= entryLease(this.folder, this.name, this.oid));
  }
}

/** Names that lead elsewhere than they were thought to. */
export class BrokenLinks extends Error {
  override readonly name = 'BrokenLinks';

  constructor(readonly links: readonly Link[]) {
    super('entries in the path were changed concurrently');
  }
}

/** Lets the transaction fail unless the links hold when it commits. No round trip. */
export function expectLinks(tx: Transaction, links: readonly Expected[]): void {
  for (const { folder, name, oid, lease } of links) {
    if (lease) tx.rely(lease);
    else entryExpect(tx, folder, name, oid);
  }
}

/** The leases of links; undefined when one has none. */
export function leasesOf(links: readonly Link[]): Lease[] | undefined {
  const leases = links.map(({ lease }) => lease);
  return leases.every((lease) => lease !== undefined) ? leases : undefined;
}

/** Those that a transaction has to read to know that they hold. */
export function unleased(tx: Tx, links: readonly Link[]): readonly Link[] {
  return links.filter(({ lease }) => lease?.covers(tx) !== true);
}

/** Reads the links, all at once, and returns those that do not hold. */
export async function brokenOf<T extends Expected>(tx: Tx | undefined, links: readonly T[]): Promise<T[]> {
  const byFolder = new Map<DaosObject, T[]>();
  for (const link of links) if (!byFolder.get(link.folder)?.push(link)) byFolder.set(link.folder, [link]);
  const reads = [...byFolder].map(async ([folder, siblings]) => {
    const names = siblings.map(({ name }) => name);
    const oids = await entryFetchOids(folder, names, tx);
    return siblings.filter(({ oid }, i) => (oids[i] && oid ? !objectIdEquals(oids[i], oid) : oids[i] !== oid));
  });
  // A transaction cannot restart while one of its reads is in flight.
  await Promise.allSettled(reads);
  return (await Promise.all(reads)).flat();
}

/** Throws `BrokenLinks` unless all hold. */
export async function checkLinks(tx: Tx | undefined, links: readonly Link[]): Promise<void> {
  const broken = links.length === 0 ? links : await brokenOf(tx, links);
  if (broken.length > 0) throw new BrokenLinks(broken);
}

/**
 * An entry shows that its folder is there, whatever its name: none is removed without what it holds. Others may take entries away
 * meanwhile, so it takes a look as of one moment to say that there is none.
 */
export async function anyLinkIn(folder: DaosObject, tx: Tx): Promise<Link | undefined> {
  for await (const key of folder.dkeys(tx)) {
    const name = Buffer.from(key);
    const oid = await entryFetchOid(folder, name, tx);
    if (oid) return { folder, name, oid };
  }
  return undefined;
}

/** Reads the links beside what `make` reads. What `make` answers or throws counts only when they hold. */
export async function whileLinksHold<T>(tx: Tx, links: readonly Link[], make: () => Promise<T>): Promise<T> {
  const [checked, made] = await Promise.allSettled([checkLinks(tx, links), make()]);
  if (checked.status === 'rejected') throw checked.reason;
  if (made.status === 'rejected') throw made.reason;
  return made.value;
}

/** As `dfsCall`, for something that is known by a name: ENOENT when that leads elsewhere by now. */
export async function unlessGone<T>(syscall: string, path: string, change: () => Promise<T>): Promise<T> {
  try {
    return await change();
  } catch (error) {
    if (!(error instanceof BrokenLinks)) throw errorOfCall(error, syscall, path);
    throw new DfsError('ENOENT', syscall, path, 'the entry was removed, renamed or replaced', { cause: error });
  }
}
