import { globalIn, globalOut } from '../compound_parameters.js';
import {
  anchor,
  bigint,
  boolean,
  byteString,
  container,
  epoch,
  event,
  flags64,
  inout,
  int,
  items,
  newHandle,
  oid,
  optional,
  optionalByteString,
  optionalText,
  out,
  parameter,
  pointer,
  pool,
  text,
  unused,
} from '../parameters.js';
import { connecting, remote, withoutStub } from '../table.js';
import { newUuid } from './container.js';
import {
  attr,
  changedStat,
  chunkSize,
  cid,
  dfs,
  mode,
  newDfs,
  newObj,
  obj,
  oidOut,
  owner,
  parent,
  sizedBuffer,
  stats,
} from './dfs_parameters.js';
import { anchorOfPart, anchorSplit, piece } from './object.js';

const sys = optionalText();
const created = { coh: optional(newHandle('container')), dfs: optional(newDfs) };

export const DFS_MOUNT = {
  dfs_connect: connecting(
    'Connects, opens and mounts. `flags`: O_RDONLY or O_RDWR, and O_CREAT for a missing container. EACCES before dfs_init.',
    {
      pool: text,
      sys,
      cont: text,
      flags: int,
      attr,
      dfs: newDfs,
    },
  ),
  dfs_connect_snap: connecting('As dfs_connect, for the snapshot of an epoch or, if that is 0, of a name.', {
    pool: text,
    sys,
    cont: text,
    flags: int,
    epoch,
    name: optionalText(),
    dfs: newDfs,
  }),
  dfs_disconnect: remote('Ends a mount of dfs_connect or dfs_global2local_all.', { dfs }),
  dfs_destroy: connecting('Destroys a container. EBUSY while it is open, unless `force` is given.', {
    pool: text,
    sys,
    cont: text,
    force: boolean('int'),
    ev: event,
  }),
  dfs_cont_create: remote('Creates a container with an empty file system; with `coh` opens it, and with `dfs` also mounts it.', {
    poh: pool,
    uuid: newUuid,
    attr,
    ...created,
  }),
  dfs_cont_create_with_label: remote('As dfs_cont_create. EEXIST if the label is taken.', {
    poh: pool,
    label: text,
    attr,
    uuid: newUuid,
    ...created,
  }),
  dfs_mount: remote('Mounts a POSIX container, O_RDONLY or O_RDWR.', { poh: pool, coh: container, flags: int, dfs: newDfs }),
  dfs_mount_snap: remote('Mounts the snapshot of an epoch or, if that is 0, of a name.', {
    poh: pool,
    coh: container,
    flags: int,
    epoch,
    name: optionalText(),
    dfs: newDfs,
  }),
  dfs_umount: remote('Ends a mount of dfs_mount or dfs_global2local.', { dfs }),
  dfs_pool_get: remote('Lends the pool handle. The mount cannot end until dfs_pool_put.', { dfs, poh: out('daos_handle_t') }),
  dfs_pool_put: remote('Returns the handle of dfs_pool_get.', { dfs, poh: pool }),
  dfs_cont_get: remote('Lends the container handle. The mount cannot end until dfs_cont_put.', { dfs, coh: out('daos_handle_t') }),
  dfs_cont_put: remote('Returns the handle of dfs_cont_get.', { dfs, coh: container }),
  dfs_query: remote('The defaults of new entries.', { dfs, attr: items('dfs_attr_t *', 'OUT') }),
  dfs_local2global: remote('Exports the mount. A NULL buffer asks for the size, in iov_buf_len; a short one gives ENOBUFS.', {
    dfs,
    glob: globalOut,
  }),
  dfs_global2local: remote("Imports a mount without an RPC. `flags` of 0 keep the exporter's mode.", {
    poh: pool,
    coh: container,
    flags: int,
    glob: globalIn,
    dfs: newDfs,
  }),
  dfs_local2global_all: remote('As dfs_local2global, with the pool and container handles.', { dfs, glob: globalOut }),
  dfs_global2local_all: connecting('Imports the result of dfs_local2global_all.', { flags: int, glob: globalIn, dfs: newDfs }),
  dfs_set_prefix: remote('Every path must then begin with the prefix, which stands for the root. NULL removes it.', {
    dfs,
    prefix: optionalByteString,
  }),
  dfs_suggest_oclass: remote('The class for a hint: "file" or "dir", a colon, and "single" or "max".', {
    dfs,
    hint: text,
    cid: out('daos_oclass_id_t'),
  }),
  dfs_sync: remote('Only checks the handle: every completed write is durable.', { dfs }),
};

const found = { flags: int, obj: newObj, mode: optional(out('mode_t')), stbuf: optional(stats()) };
const named = { dfs, parent, name: byteString };
const itselfOrNamed = { dfs, parent, name: optionalByteString };

export const DFS_ENTRY = {
  dfs_lookup: remote('Opens an absolute path. `flags`: the access mode, O_NOFOLLOW and O_TRUNC.', { dfs, path: byteString, ...found }),
  dfs_lookup_rel: remote('As dfs_lookup, for one name in a directory.', { ...named, ...found }),
  dfs_open: remote(
    'Opens or creates the kind of entry that `mode` names; `value` is the target of a symlink. A class or chunk size of 0 is the default.',
    {
      ...named,
      mode,
      flags: int,
      cid,
      chunk_size: chunkSize,
      value: optionalByteString,
      obj: newObj,
    },
  ),
  dfs_dup: remote('A second handle with another access mode, without an RPC.', { dfs, obj, flags: int, copy: newObj }),
  dfs_release: remote('Frees the handle.', { obj }),
  dfs_obj_local2global: remote('As dfs_local2global, for an open entry.', { dfs, obj, glob: globalOut }),
  dfs_obj_global2local: remote("Imports an open entry without an RPC. `flags` of 0 keep the exporter's access mode.", {
    dfs,
    flags: int,
    glob: globalIn,
    obj: newObj,
  }),
  dfs_mkdir: remote('Creates a directory.', { ...named, mode, cid }),
  dfs_remove: remote('Removes an entry; with `force` also a directory that is not empty. `oid` is that of the removed object.', {
    ...named,
    force: boolean(),
    oid: oidOut,
  }),
  dfs_move: remote('Renames atomically. `oid` is that of the replaced entry, or zero.', {
    ...named,
    new_parent: parent,
    new_name: byteString,
    oid: oidOut,
  }),
  dfs_exchange: remote('Swaps two entries atomically.', { ...named, other_parent: parent, other_name: byteString }),
  dfs_stat: remote('The attributes of an entry, which is not followed; for a NULL name those of the parent.', {
    ...itselfOrNamed,
    stbuf: stats(),
  }),
  dfs_ostat: remote('The attributes of an open entry.', { dfs, obj, stbuf: stats() }),
  dfs_osetattr: remote('Sets the attributes that the DFS_SET_ATTR flags name, and returns all.', {
    dfs,
    obj,
    stbuf: changedStat,
    flags: int,
  }),
  dfs_access: remote('As access(2), without supplementary groups and without an exception for root.', { ...itselfOrNamed, mask: int }),
  dfs_chmod: remote('As chmod(2).', { ...itselfOrNamed, mode }),
  dfs_chown: remote('As chown(2), or as lchown(2) with O_NOFOLLOW.', { ...itselfOrNamed, ...owner, flags: int }),
  dfs_setxattr: remote('As setxattr(2).', {
    dfs,
    obj,
    name: byteString,
    value: items('const void *', 'IN', 'size'),
    size: unused('daos_size_t'),
    flags: int,
  }),
  dfs_getxattr: remote('`size` becomes that of the value. NULL or a size of 0 asks only for that; a short buffer gives ERANGE.', {
    dfs,
    obj,
    name: byteString,
    ...sizedBuffer('void *'),
  }),
  dfs_removexattr: remote('ENODATA if the attribute is missing.', { dfs, obj, name: byteString }),
  dfs_listxattr: remote('Copies the names that fit, each followed by a zero. `size` becomes the bytes that all of them need.', {
    dfs,
    obj,
    ...sizedBuffer('char *'),
  }),
  dfs_obj2id: remote('The object ID.', { obj, oid: items('daos_obj_id_t *', 'OUT') }),
  dfs_get_mode: remote('The type and permissions when it was opened.', { obj, mode: out('mode_t') }),
  dfs_get_chunk_size: remote('The chunk size of a file.', { obj, size: out('daos_size_t') }),
  dfs_get_symlink_value: remote('Copies as much of the target as fits. `size` becomes its length with the final zero.', {
    obj,
    ...sizedBuffer('char *'),
  }),
  dfs_obj_get_info: remote('The class and chunk size; for a directory also those of new entries.', {
    dfs,
    obj,
    info: items('dfs_obj_info_t *', 'OUT'),
  }),
  dfs_obj_set_oclass: remote('The class of new entries in a directory; 0 restores the default.', { dfs, obj, flags: unused('int'), cid }),
  dfs_obj_set_chunk_size: remote('The chunk size of new files in a directory; 0 restores the default.', {
    dfs,
    obj,
    flags: unused('int'),
    size: chunkSize,
  }),
  dfs_readx: withoutStub({ obj, ...piece }),
  dfs_writex: withoutStub({ obj, ...piece }),
  dfs_get_size: remote('The size of a file.', { dfs, obj, size: out('daos_size_t') }),
  dfs_get_size_by_oid: remote('The size of the file with an object ID. A chunk size of 0 is the default.', {
    dfs,
    oid,
    chunk_size: chunkSize,
    size: out('daos_size_t'),
  }),
  dfs_get_file_oh: remote('The array that holds the data of a file. It is closed with the file.', { obj, oh: out('daos_handle_t') }),
  dfs_punch: remote('Turns a range into a hole. With a length of DFS_MAX_FSIZE, the size becomes `offset`.', {
    dfs,
    obj,
    offset: bigint('daos_off_t'),
    length: bigint('daos_size_t'),
  }),
};

const page = { anchor, nr: inout('uint32_t'), dirs: items('struct dirent *', 'OUT', '*nr') };
const filter = pointer('dfs_pipeline_t *', 'filter');
const predicate = parameter(
  'dfs_predicate_t',
  (name) => `daos_call_array(&call, &${name}, 1, sizeof(${name}), ARG_IN)`,
  (frame) => frame.region(),
);

export const DFS_LISTING = {
  dfs_readdir: remote('One page of names, without "." and "..". `nr` is the capacity, and then their number. Only d_name is set.', {
    dfs,
    obj: parent,
    ...page,
  }),
  dfs_readdirplus: remote('As dfs_readdir, with the attributes of each entry.', { dfs, obj: parent, ...page, stbufs: stats('*nr') }),
  dfs_dir_anchor_set: remote('The anchor at which a listing begins with a name.', { obj, name: byteString, anchor }),
  dfs_obj_anchor_split: remote('Anchors that partition a directory. An `nr` of 0 asks for their number.', { obj, ...anchorSplit }),
  dfs_obj_anchor_set: remote('One of the anchors of dfs_obj_anchor_split.', { obj, ...anchorOfPart }),
  dfs_pipeline_create: remote('A filter for dfs_readdir_with_filter. The name is a pattern of SQL LIKE. It is evaluated on the client.', {
    dfs,
    predicate,
    flags: flags64,
    pipeline: newHandle('filter', 'dfs_pipeline_t **'),
  }),
  dfs_pipeline_destroy: remote('Frees a filter.', { pipeline: filter }),
  dfs_readdir_with_filter: remote('Scans one page and returns the entries that match, with d_type. The last three outputs are optional.', {
    dfs,
    obj: parent,
    pipeline: filter,
    ...page,
    oids: optional(items('daos_obj_id_t *', 'OUT', '*nr')),
    chunk_sizes: optional(items('daos_size_t *', 'OUT', '*nr')),
    nr_scanned: optional(out('uint64_t')),
  }),
};

/** Room for half a million leaked objects. */
const REPORT_BYTES_MAX = 32 * 2 ** 20;
/** The bridge has no standard output, so what the checker prints is one more result. */
const checkDirectory = parameter(
  'const char *',
  (name) => [...optionalText().put(name), `daos_call_result(&call, stdout, ${REPORT_BYTES_MAX}, daos_deliver_to_stream, 0)`],
  (frame) => ({ directory: optionalText().read(frame), output: frame.region() }),
);
const ownerId = (type: string, principal: 'user' | 'group') =>
  parameter(
    type,
    (name) => `daos_call_owner_id(&call, ${principal === 'group'}, ${principal}, ${name})`,
    (frame) => frame.number(),
  );

export const DFS_ADMINISTRATION = {
  dfs_cont_check: remote(
    'Finds leaked objects, with exclusive access, and does what the DFS_CHECK flags say. Relinked ones go to /lost+found/`name`; NULL is the time. EIO if replicas differ.',
    { poh: pool, cont: text, flags: flags64, name: checkDirectory },
  ),
  dfs_cont_set_owner: remote(
    'Changes the owner of a container and of its root directory. An ID of -1 is that of the principal on this host.',
    {
      coh: container,
      user: optionalText('d_string_t'),
      uid: ownerId('uid_t', 'user'),
      group: optionalText('d_string_t'),
      gid: ownerId('gid_t', 'group'),
    },
  ),
};
