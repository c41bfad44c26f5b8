import type { DaosObject, Tx, UpdateIod } from '@daos/client';
import { Cond, isDaosError } from '@daos/common';

import { entryChange, entryFetchOid, entryFetchXattrs } from './entry.js';
import { DfsError, dfsCall } from './error.js';
import { nowNs, type FileSystem } from './file_system.js';
import type { EntryPlace } from './handles/handle.js';
import { XATTR_NAME_BYTES_MAX, XATTR_PREFIX, XATTR_VALUE_BYTES_MAX } from './layout.js';
import { changeNames } from './names/change.js';
import { unlessGone, type Link } from './names/link.js';
import { isSharedId, sharedName } from './names/shared_inodes.js';

export interface SetXattrOptions {
  /** EEXIST when the attribute is there. */
  readonly create?: boolean;
  /** ENODATA when it is not. */
  readonly replace?: boolean;
}

/** The dkey that holds attributes. */
interface Holder {
  readonly folder: DaosObject;
  readonly name: Buffer;
}

/** Extended attributes of one entry: single values under akeys `x:NAME` of the entry's dkey. A change is one commit. */
export class XattrStore {
  constructor(
    private readonly fs: FileSystem,
    private readonly place: EntryPlace,
    /** The entry that is meant; undefined: whichever has the name. */
    private readonly link?: Link,
  ) {}

  /** Sets an attribute; the value may be empty. EINVAL for a name over 255 or a value over 64 KiB, ENOENT when the entry is gone. */
  async set(name: string, value: Uint8Array, options: SetXattrOptions = {}): Promise<void> {
    await unlessGone('setxattr', this.place.path, () => this.setWhile(this.links(), name, value, options));
  }

  /** As `set`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async setWhile(links: readonly Link[], name: string, value: Uint8Array, options: SetXattrOptions = {}): Promise<void> {
    const { path } = this.place;
    const akey = this.akey('setxattr', name);
    if (value.length > XATTR_VALUE_BYTES_MAX) {
      throw new DfsError('EINVAL', 'setxattr', path, `a value has at most ${XATTR_VALUE_BYTES_MAX} bytes, got ${value.length}`);
    }
    await this.change('setxattr', links, async (tx) => {
      if (options.create || options.replace) {
        const isThere = (await this.value(akey, tx)) !== undefined;
        if (isThere && options.create) throw new DfsError('EEXIST', 'setxattr', path, `attribute "${name}"`);
        if (!isThere && options.replace) throw new DfsError('ENODATA', 'setxattr', path, `no attribute "${name}"`);
      }
      return [{ akey, type: 'single', value }];
    });
    this.fs.metrics?.count('SETXATTR');
  }

  /** ENODATA when the attribute is absent. */
  async get(name: string, tx?: Tx): Promise<Buffer> {
    const akey = this.akey('getxattr', name);
    const value = await dfsCall('getxattr', this.place.path, () => this.value(akey, tx));
    if (!value) throw new DfsError('ENODATA', 'getxattr', this.place.path, `no attribute "${name}"`);
    this.fs.metrics?.count('GETXATTR');
    return value;
  }

  /** ENODATA when the attribute is absent. */
  async remove(name: string): Promise<void> {
    await unlessGone('removexattr', this.place.path, () => this.removeWhile(this.links(), name));
  }

  /** As `remove`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async removeWhile(links: readonly Link[], name: string): Promise<void> {
    const { path } = this.place;
    const akey = this.akey('removexattr', name);
    await this.change('removexattr', links, async (tx, holder) => {
      if (!(await this.value(akey, tx))) throw new DfsError('ENODATA', 'removexattr', path, `no attribute "${name}"`);
      await holder.folder.punchAkeys(tx, holder.name, [akey]);
      return [];
    });
    this.fs.metrics?.count('RMXATTR');
  }

  async list(tx?: Tx): Promise<string[]> {
    const names = await dfsCall('listxattr', this.place.path, async () => {
      const own = await namesIn(this.place, tx);
      const shared = own.length === 0 ? await this.elsewhere(tx) : undefined;
      return shared ? namesIn(shared, tx) : own;
    });
    this.fs.metrics?.count('LSXATTR');
    return names;
  }

  /** Takes over all attributes of another entry, here or in another container; what else there is stays. */
  async copyFrom({ place: source }: XattrStore): Promise<void> {
    this.fs.requireWritable('setxattr', this.place.path);
    const xattrs = await dfsCall('getxattr', source.path, () => entryFetchXattrs(source.folder, source.name));
    if (xattrs.length === 0) return;
    const iods = xattrs.map(({ akey, value }) => ({ akey, type: 'single' as const, value }));
    await unlessGone('setxattr', this.place.path, () => this.change('setxattr', this.links(), () => Promise.resolve(iods)));
  }

  private links(): Link[] {
    return this.link ? [this.link] : [];
  }

  /** Writes what `make` returns, and the time of the change. */
  private async change(syscall: string, links: readonly Link[], make: (tx: Tx, holder: Holder) => Promise<UpdateIod[]>): Promise<void> {
    const { path } = this.place;
    this.fs.requireWritable(syscall, path);
    await dfsCall(syscall, path, () =>
      changeNames(this.fs, links, async ({ tx }) => {
        const holder = links.length === 0 ? await this.holder(syscall, tx) : this.place;
        await entryChange(tx, holder.folder, holder.name, { ctimeNs: nowNs() }, await make(tx, holder));
      }),
    );
  }

  /** Of whichever entry has the name. ENOENT without one. */
  private async holder(syscall: string, tx: Tx): Promise<Holder> {
    const id = await entryFetchOid(this.place.folder, this.place.name, tx);
    if (!id) throw new DfsError('ENOENT', syscall, this.place.path);
    return isSharedId(id) ? { folder: this.fs.shared, name: sharedName(id) } : this.place;
  }

  /** Where the attributes of a file stand that has several names; undefined: where they were looked for. */
  private async elsewhere(tx: Tx | undefined): Promise<Holder | undefined> {
    if (this.link || !this.fs.superblock.extension) return undefined;
    const id = await entryFetchOid(this.place.folder, this.place.name, tx);
    return id && isSharedId(id) ? { folder: this.fs.shared, name: sharedName(id) } : undefined;
  }

  /** The stored value, which may be empty; undefined when there is none. */
  private async value(akey: Buffer, tx: Tx | undefined): Promise<Buffer | undefined> {
    const own = await valueIn(this.place, akey, tx);
    const shared = own ? undefined : await this.elsewhere(tx);
    return shared ? valueIn(shared, akey, tx) : own;
  }

  private akey(syscall: string, name: string): Buffer {
    const bytes = Buffer.from(name);
    if (bytes.length === 0 || bytes.length > XATTR_NAME_BYTES_MAX) {
      throw new DfsError('EINVAL', syscall, this.place.path, `an attribute name has 1 to ${XATTR_NAME_BYTES_MAX} bytes`);
    }
    return Buffer.concat([XATTR_PREFIX, bytes]);
  }
}

async function namesIn({ folder, name }: Holder, tx: Tx | undefined): Promise<string[]> {
  const names: string[] = [];
  for await (const akey of folder.akeys(name, tx)) {
    const bytes = Buffer.from(akey);
    if (bytes.subarray(0, XATTR_PREFIX.length).equals(XATTR_PREFIX)) names.push(bytes.subarray(XATTR_PREFIX.length).toString());
  }
  return names;
}

async function valueIn({ folder, name }: Holder, akey: Buffer, tx: Tx | undefined): Promise<Buffer | undefined> {
  try {
    const [value] = await folder.fetch(tx, name, [{ akey, type: 'single' }], { flags: Cond.AKEY_FETCH });
    return Buffer.from(value?.data ?? []);
  } catch (error) {
    if (isDaosError(error, 'NONEXIST')) return undefined;
    throw error;
  }
}
