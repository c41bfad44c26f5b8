import type { Tx } from '@daos/client';
import { Cond, type ObjectId } from '@daos/common';
import { encodeByteText } from '@daos/gurt';

import { entryChange, entryFetchOid, entryFetchXattrs, entryXattrNames, xattrKey, type InodeChange } from './entry.js';
import { DfsError, dfsCall, unlessDer } from './error.js';
import { nowNs, type FileSystem } from './file_system.js';
import type { EntryPlace } from './handles/handle.js';
import { XATTR_NAME_BYTES_MAX, XATTR_VALUE_BYTES_MAX } from './layout.js';
import { changeNames } from './namespace/change.js';
import type { Link } from './namespace/link.js';
import { entryFetch } from './namespace/lookup.js';
import { isSharedId, leadsTo, sharedName } from './namespace/shared_inodes.js';
import { ACCESS_ACL, isAcl, modeWithAcl, xattrInEffect } from './rules/acl.js';

export interface SetXattrOptions {
  /** EEXIST when the attribute is there. */
  readonly create?: boolean;
  /** ENODATA when it is not. */
  readonly replace?: boolean;
}

/** The dkey that holds attributes. */
type Holder = Pick<EntryPlace, 'folder' | 'name'>;

interface XattrChange {
  readonly fields?: InodeChange;
  readonly xattrs: Iterable<readonly [string, Uint8Array | undefined]>;
}

/**
 * Extended attributes of one entry: single values under akeys `x:NAME` of the entry's dkey. A change is one commit. Names are byte text
 * (`decodeByteText`), so a listed name that is not UTF-8 can be passed back as it is.
 */
export class XattrStore {
  constructor(
    private readonly fs: FileSystem,
    private readonly place: EntryPlace,
    /** ENOENT when the name leads to another object; undefined: whichever has the name. */
    private readonly meant?: ObjectId,
  ) {}

  /** Sets an attribute; the value may be empty. EINVAL for a name over 255 or a value over 64 KiB, ENOENT when the entry is gone. */
  async set(name: string, value: Uint8Array, options: SetXattrOptions = {}): Promise<void> {
    await this.setWhile([], name, value, options);
  }

  /** As `set`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async setWhile(links: readonly Link[], name: string, value: Uint8Array, options: SetXattrOptions = {}): Promise<void> {
    const { path } = this.place;
    checkXattr('setxattr', path, name, value);
    await this.change('setxattr', links, async (tx, holder) => {
      if (options.create || options.replace) {
        const isThere = (await valueIn(holder, name, tx)) !== undefined;
        if (isThere && options.create) throw new DfsError('EEXIST', 'setxattr', path, `attribute "${name}"`);
        if (!isThere && options.replace) throw new DfsError('ENODATA', 'setxattr', path, `no attribute "${name}"`);
      }
      const acl = name === ACCESS_ACL && Buffer.from(value);
      const inode = acl && isAcl(acl) && (await entryFetch(holder.folder, holder.name, tx));
      return { fields: inode ? { mode: modeWithAcl(inode.mode, acl) } : {}, xattrs: [[name, value]] };
    });
    this.fs.metrics?.count('SETXATTR');
  }

  /** ENODATA when the attribute is absent. */
  async get(name: string, tx?: Tx): Promise<Buffer> {
    checkXattr('getxattr', this.place.path, name);
    const value = await this.read('getxattr', tx, async (holder, at) => {
      const stored = await valueIn(holder, name, at);
      const inode = stored && name === ACCESS_ACL ? await entryFetch(holder.folder, holder.name, at) : undefined;
      return (inode && xattrInEffect(name, stored, inode.mode)) ?? stored;
    });
    if (!value) throw new DfsError('ENODATA', 'getxattr', this.place.path, `no attribute "${name}"`);
    this.fs.metrics?.count('GETXATTR');
    return value;
  }

  /** ENODATA when the attribute is absent. */
  async remove(name: string): Promise<void> {
    await this.removeWhile([], name);
  }

  /** As `remove`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async removeWhile(links: readonly Link[], name: string): Promise<void> {
    const { path } = this.place;
    checkXattr('removexattr', path, name);
    await this.change('removexattr', links, async (tx, holder) => {
      if (!(await valueIn(holder, name, tx))) throw new DfsError('ENODATA', 'removexattr', path, `no attribute "${name}"`);
      return { xattrs: [[name, undefined]] };
    });
    this.fs.metrics?.count('RMXATTR');
  }

  async list(tx?: Tx): Promise<string[]> {
    const names = await this.read('listxattr', tx, ({ folder, name }, at) => entryXattrNames(folder, name, at));
    this.fs.metrics?.count('LSXATTR');
    return names;
  }

  /** Takes over all attributes of another entry, here or in another container; what else there is stays. */
  async copyFrom(source: XattrStore): Promise<void> {
    this.fs.requireWritable('setxattr', this.place.path);
    const xattrs = await source.read('getxattr', undefined, ({ folder, name }, tx) => entryFetchXattrs(folder, name, tx));
    if (xattrs.size > 0) await this.change('setxattr', [], () => Promise.resolve({ xattrs }));
  }

  /** Reads the attributes, and meanwhile whether they are the right ones. */
  private read<T>(syscall: string, tx: Tx | undefined, read: (holder: Holder, tx: Tx) => Promise<T>): Promise<T> {
    const readAt = async (at: Tx): Promise<T> => {
      const [holder, own] = await Promise.all([this.holder(syscall, at), read(this.place, at)]);
      return holder === this.place ? own : read(holder, at);
    };
    return dfsCall(syscall, this.place.path, () => (tx ? readAt(tx) : this.fs.read(readAt)));
  }

  /** Writes what `make` returns, and the time of the change. */
  private async change(syscall: string, links: readonly Link[], make: (tx: Tx, holder: Holder) => Promise<XattrChange>): Promise<void> {
    const { path } = this.place;
    this.fs.requireWritable(syscall, path);
    await dfsCall(syscall, path, () =>
      changeNames(this.fs, links, async (change) => {
        const { tx } = change;
        const holder = links.length === 0 ? await this.holder(syscall, tx) : this.place;
        if (holder === this.place) change.alters(this.place);
        const { fields, xattrs } = await make(tx, holder);
        await entryChange(tx, holder.folder, holder.name, { ...fields, ctimeNs: nowNs() }, xattrs);
      }),
    );
  }

  /** Where the attributes stand: those of a file with several names are with its inode. */
  private async holder(syscall: string, tx: Tx): Promise<Holder> {
    const id = await entryFetchOid(this.place.folder, this.place.name, tx);
    if (!id || (this.meant && !leadsTo(id, this.meant))) throw new DfsError('ENOENT', syscall, this.place.path);
    return isSharedId(id) ? { folder: this.fs.shared, name: sharedName(id) } : this.place;
  }
}

/** EINVAL for a name or a value that cannot be stored. */
export function checkXattr(syscall: string, path: string, name: string, value?: Uint8Array): void {
  const fault = xattrFault(name, value);
  if (fault) throw new DfsError('EINVAL', syscall, path, fault.detail);
}

export function xattrFault(name: string, value?: Uint8Array): { linuxCode: 'ERANGE' | 'E2BIG'; detail: string } | undefined {
  const { length } = encodeByteText(name);
  if (length === 0 || length > XATTR_NAME_BYTES_MAX)
    return { linuxCode: 'ERANGE', detail: `an attribute name must be 1 to ${XATTR_NAME_BYTES_MAX} bytes` };
  if (!value || value.length <= XATTR_VALUE_BYTES_MAX) return undefined;
  return { linuxCode: 'E2BIG', detail: `an attribute value must be at most ${XATTR_VALUE_BYTES_MAX} bytes, got ${value.length}` };
}

/** The stored value, which may be empty; undefined when there is none. */
async function valueIn({ folder, name }: Holder, xattr: string, tx: Tx): Promise<Buffer | undefined> {
  const values = await unlessDer(
    'NONEXIST',
    folder.fetch(tx, name, [{ akey: xattrKey(xattr), type: 'single' }], { flags: Cond.AKEY_FETCH }),
  );
  return values && Buffer.from(values[0]?.data ?? []);
}
