import { constants } from 'node:fs';

import { ObjectType, objectIdClassId, objectIdEquals, objectIdType } from '@daos/common';
import { DfsDirectory, DfsFile, dfsHandleFromGlobal, dfsHandleToGlobal, type DfsHandle, type FileRange } from '@daos/dfs';

import type { DFS_ENTRY } from '../../api/functions/dfs.js';
import type { piece } from '../../api/functions/object.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_FS } from '../../api/types/daos_fs.js';
import { structBytes } from '../../wire/struct.js';
import { oidBytes } from '../../wire/values.js';
import { rangesOf, reportRead } from '../daos/array.js';
import {
  changeOwner,
  getXattr,
  listXattrs,
  removeXattr,
  returnStat,
  returnTarget,
  setAttributes,
  setXattr,
  statBytes,
} from './attributes.js';
import { classNameOf } from './mount.js';
import { accessOf, asFile, creationOptions, directoryOf, entryOf, failure, lookupName, lookupPath, openName, truncates } from './open.js';

const { O_NOFOLLOW } = constants;

export const ENTRY_HANDLERS: Handlers<typeof DFS_ENTRY> = {
  dfs_lookup: async (args) => returnFound(await lookupPath(args.dfs, args.path, args.flags), args),
  dfs_lookup_rel: async (args) => returnFound(await lookupName(args.dfs, args.parent, args.name, args.flags), args),
  dfs_open: async (args) => args.obj.set(entryOf(await openName(directoryOf(args.dfs, args.parent), args.name, args))),

  async dfs_dup({ dfs: { dfs }, obj: { handle }, flags, copy }) {
    copy.set(entryOf(await dfsHandleFromGlobal(dfs, dfsHandleToGlobal(dfs, handle), accessOf(flags))));
  },

  dfs_release({ obj }, { session }) {
    if (obj.handle instanceof DfsFile) session.forget(obj.handle.array);
    return session.close(obj);
  },

  dfs_obj_local2global: ({ dfs, obj, glob }) => glob(dfsHandleToGlobal(dfs.dfs, obj.handle)),

  async dfs_obj_global2local({ dfs, flags, glob, obj }) {
    obj.set(entryOf(await dfsHandleFromGlobal(dfs.dfs, glob, flags === 0 ? undefined : accessOf(flags))));
  },

  dfs_mkdir: async ({ dfs, parent, name, mode, cid }) => (await directoryOf(dfs, parent).mkdir(name, creationOptions(mode, cid))).close(),

  async dfs_remove({ dfs, parent, name, force, oid }) {
    const removed = await directoryOf(dfs, parent).remove(name, { force });
    if (!oid.isNull) oid.write(oidBytes([removed]));
  },

  async dfs_move({ dfs, parent, name, new_parent, new_name, oid }) {
    const [from, to] = [directoryOf(dfs, parent), directoryOf(dfs, new_parent)];
    const isSame = objectIdEquals(from.oid, to.oid) && name.equals(new_name);
    const replaced = oid.isNull || isSame ? undefined : await to.find(new_name, 'rename');
    await from.rename(name, to, new_name);
    oid.write(oidBytes([replaced?.inode.oid ?? { hi: 0n, lo: 0n }]));
  },

  dfs_exchange: ({ dfs, parent, name, other_parent, other_name }) =>
    directoryOf(dfs, parent).exchange(name, directoryOf(dfs, other_parent), other_name),
  async dfs_stat({ dfs, parent, name, stbuf }) {
    const directory = directoryOf(dfs, parent);
    const stat = await (!name || name.toString() === '/' ? directory.stat() : directory.statEntry(name));
    if (!stbuf.isNull) stbuf.write(statBytes(stat));
  },
  dfs_ostat: async ({ obj, stbuf }) => stbuf.write(statBytes(await obj.handle.stat())),
  dfs_osetattr: ({ obj, stbuf, flags }) => setAttributes(obj.handle, stbuf, flags),
  dfs_access: async ({ dfs, parent, name, mask }) => (await lookupName(dfs, parent, name, 0)).checkAccess(mask),
  dfs_chmod: async ({ dfs, parent, name, mode }) => (await lookupName(dfs, parent, name, 0)).changeAttributes({ mode }),
  dfs_chown: async (args) => changeOwner(await lookupName(args.dfs, args.parent, args.name, args.flags & O_NOFOLLOW), args),
  dfs_setxattr: ({ obj, name, value, flags }) => setXattr(obj.handle, name, value, flags),
  dfs_getxattr: (args) => getXattr(args.obj.handle, args),
  dfs_removexattr: ({ obj, name }) => removeXattr(obj.handle, name),
  dfs_listxattr: (args) => listXattrs(args.obj.handle, args),
  dfs_obj2id: ({ obj, oid }) => oid.write(oidBytes([obj.handle.oid])),
  dfs_get_mode: ({ obj, mode }) => mode.set(obj.handle.inode.mode),
  dfs_get_chunk_size: ({ obj, size }) => size.set(asFile(obj.handle).chunkSize),
  dfs_get_symlink_value: (args) => returnTarget(args.obj.handle, args),

  dfs_obj_get_info({ dfs: { dfs }, obj: { handle }, info }) {
    const { superblock } = dfs.fs;
    const { chunkSize, objectClass } = handle instanceof DfsDirectory ? handle.creationDefaults : handle.inode;
    const ofNewEntries = {
      doi_dir_oclass_id: objectClass || superblock.directoryClass || dfs.fs.classIdFor({ objectClass }, { isFile: false }),
      doi_file_oclass_id: objectClass || superblock.fileClass || dfs.fs.classIdFor({ objectClass }, { isFile: true }),
    };
    const own = {
      doi_oclass_id: objectIdClassId(handle.oid),
      doi_chunk_size: chunkSize || superblock.chunkSize,
      doi_oid: oidBytes([handle.oid]),
    };
    info.write(structBytes(DAOS_FS.structs.dfs_obj_info_t, handle instanceof DfsDirectory ? { ...own, ...ofNewEntries } : own));
  },

  dfs_obj_set_oclass: ({ obj, cid }) => obj.handle.changeAttributes({ class: cid === 0 ? null : classNameOf(cid) }),
  dfs_obj_set_chunk_size: ({ obj, size }) => obj.handle.changeAttributes({ chunkSize: size }),

  async dfs_readx(args) {
    const { obj, ranges, data } = args;
    const length = await asFile(obj.handle).readx(data.bytes, fileRangesOf(args));
    // The caller's bytes have come along only if there are several ranges.
    data.commit(ranges.length > 1 ? data.capacity : length);
    reportRead(args, BigInt(length));
  },

  dfs_writex: (args, { session: { signal } }) => asFile(args.obj.handle).writex(args.data.bytes, fileRangesOf(args), { signal }),
  dfs_get_size: async ({ obj, size }) => size.set(await asFile(obj.handle).size()),

  async dfs_get_size_by_oid({ dfs: { dfs }, oid, chunk_size, size }) {
    if (objectIdType(oid) !== ObjectType.ARRAY_BYTE) throw failure('EINVAL', 'the object is not a file');
    const shape = { cellSize: 1, chunkSize: chunk_size || dfs.chunkSize };
    await using array = dfs.container.arrayOpenWithAttr(oid, { ...shape, mode: 'ro', at: dfs.fs.snapshot });
    size.set(await array.getSize());
  },

  dfs_get_file_oh({ obj, oh }, { session }) {
    const { array } = asFile(obj.handle);
    oh.set(session.idOf(array) || session.add('array', array));
  },

  dfs_punch: ({ obj, offset, length }) => asFile(obj.handle).punch(offset, length),
};

async function returnFound(
  handle: DfsHandle,
  { flags, obj, mode, stbuf }: Omit<Arguments<typeof DFS_ENTRY.dfs_lookup.parameters>, 'path'>,
): Promise<void> {
  if (handle instanceof DfsFile && truncates(flags)) await handle.truncate(0);
  await returnStat(handle, stbuf);
  mode.set(handle.inode.mode);
  obj.set(entryOf(handle));
}

function fileRangesOf(args: Arguments<typeof piece>): FileRange[] {
  return rangesOf(args).map(({ idx, nr }) => ({ offset: idx, length: nr }));
}
