import { RESULT_BYTES_MAX, acl, globalIn, globalOut, newProps, props, queriedProps, strings } from '../compound_parameters.js';
import {
  anchor,
  boolean,
  container,
  delivered,
  epoch,
  event,
  flags64,
  handle,
  inout,
  items,
  newHandle,
  number,
  optional,
  optionalText,
  out,
  pair,
  parameter,
  pool,
  text,
  unsigned,
  unused,
} from '../parameters.js';
import { remote } from '../table.js';
import { attributeFunctions, permissionQuery } from './attributes.js';

const attributes = attributeFunctions(container);
const info = optional(items('daos_cont_info_t *', 'OUT'));
const name = optionalText('char *');
const principal = optionalText('d_string_t');
const owner = { coh: container, user: principal, group: principal, ev: event };
export const newUuid = optional(items('uuid_t *', 'OUT'));

export const CONTAINER = {
  daos_cont_create2: remote('Creates a container. `uuid` and `props` are optional.', { poh: pool, uuid: newUuid, props, ev: event }),
  daos_cont_create_with_label: remote('As daos_cont_create. DER_EXIST if the label is taken.', {
    poh: pool,
    label: text,
    props,
    uuid: newUuid,
    ev: event,
  }),
  daos_cont_open2: remote('Opens a container by label or UUID, with DAOS_COO flags.', {
    poh: pool,
    cont: text,
    flags: unsigned,
    coh: newHandle('container'),
    info,
    ev: event,
  }),
  daos_cont_close: remote('DER_BUSY while a mount uses the handle. Its objects can be closed later.', { coh: container, ev: event }),
  daos_cont_destroy2: remote('DER_BUSY while it has open handles, unless `force` evicts them.', {
    poh: pool,
    cont: text,
    force: boolean('int'),
    ev: event,
  }),
  daos_cont_local2global: remote('As daos_pool_local2global.', { coh: container, glob: globalOut }),
  daos_cont_global2local: remote('Imports a handle without an RPC. It works until the exporter closes it.', {
    poh: pool,
    glob: globalIn,
    coh: newHandle('container'),
  }),
  daos_cont_query: remote('Each output is optional. An empty list of properties gets all.', {
    coh: container,
    info,
    props: queriedProps,
    ev: event,
  }),
  daos_cont_set_prop: remote('Changes properties.', { coh: container, props, ev: event }),
  daos_cont_status_clear: remote('Marks an unclean container healthy.', { coh: container, ev: event }),
  daos_cont_get_acl: remote('A new list with the ACL, the owner and the group.', { coh: container, props: newProps, ev: event }),
  daos_cont_overwrite_acl: remote('Replaces the ACL.', { coh: container, acl, ev: event }),
  daos_cont_update_acl: remote('Adds entries, which replace those of the same principals.', { coh: container, acl, ev: event }),
  daos_cont_delete_acl: remote('Removes the entry of a principal. Only users and groups need a name.', {
    coh: container,
    type: number('enum daos_acl_principal_type'),
    name: principal,
    ev: event,
  }),
  daos_cont_set_owner: remote('Either principal may be NULL. DER_NONEXIST for one that this host does not know.', owner),
  daos_cont_set_owner_no_check: remote('As daos_cont_set_owner, for any principal.', owner),
  daos_cont_get_perms: remote('As daos_pool_get_perms, for the result of daos_cont_get_acl.', permissionQuery),
  daos_cont_list_attr: attributes.list,
  daos_cont_get_attr: attributes.get,
  daos_cont_set_attr: attributes.set,
  daos_cont_del_attr: attributes.remove,
  daos_cont_alloc_oids: remote('Reserves consecutive values for the `lo` of object IDs, and returns the first.', {
    coh: container,
    count: number('daos_size_t'),
    first: out('uint64_t'),
    ev: event,
  }),
  daos_cont_aggregate: remote('Requests aggregation up to an epoch.', { coh: container, epoch, ev: event }),
  daos_cont_rollback: remote(
    'Returns all objects to a snapshot, atomically, after taking the snapshot before-rollback.TIME. DER_BUSY while another handle is open for writing. Modify nothing through `coh` until it has completed.',
    { coh: container, epoch, ev: event },
  ),
  daos_cont_create_snap: remote('Takes a snapshot. `name` may be NULL; DER_EXIST when it is taken.', {
    coh: container,
    epoch: out('daos_epoch_t'),
    name,
    ev: event,
  }),
  daos_cont_create_snap_opt: remote('Takes a snapshot, creates the object ID table of one, or both.', {
    coh: container,
    epoch: inout('daos_epoch_t'),
    name,
    options: number('enum daos_snapshot_opts'),
    ev: event,
  }),
  daos_cont_list_snap: remote(
    'Copies the epochs and names that fit; a name needs DAOS_SNAPSHOT_MAX_LEN bytes. `nr` becomes the number of all.',
    {
      coh: container,
      nr: inout('int'),
      epochs: optional(items('daos_epoch_t *', 'OUT', '*nr')),
      names: parameter(
        'char **',
        (names) => `daos_call_snapshot_names(&call, ${names}, nr)`,
        (frame) => frame.region(),
      ),
      anchor: optional(anchor),
      ev: event,
    },
  ),
  daos_cont_destroy_snap: remote('Destroys one snapshot: both ends of the range are its epoch.', {
    coh: container,
    range: pair('daos_epoch_range_t', ['epr_lo', 'epr_hi'], (lo, hi) => ({ lo, hi })),
    ev: event,
  }),
  daos_cont_snap_oit_create: remote("Creates the table of a snapshot's object IDs. A name takes precedence over the epoch.", {
    coh: container,
    epoch,
    name,
    ev: event,
  }),
  daos_cont_snap_oit_destroy: remote('Destroys an open table. The snapshot stays.', { coh: container, oh: handle('oit'), ev: event }),
};

const th = handle('tx');

export const TRANSACTION = {
  daos_tx_open: remote('Begins a transaction. Its reads do not see its own writes.', {
    coh: container,
    th: newHandle('tx'),
    flags: flags64,
    ev: event,
  }),
  daos_tx_open_snap: remote('A read-only transaction at the epoch of a snapshot.', {
    coh: container,
    epoch,
    th: newHandle('tx'),
    ev: event,
  }),
  daos_tx_commit: remote('After DER_TX_RESTART, call daos_tx_restart and repeat all operations.', { th, ev: event }),
  daos_tx_abort: remote('Discards all modifications.', { th, ev: event }),
  daos_tx_restart: remote('Begins again after DER_TX_RESTART.', { th, ev: event }),
  daos_tx_close: remote('Frees the handle, and aborts the transaction if it is open.', { th, ev: event }),
  daos_tx_hdl2epoch: remote('DER_UNINIT until the transaction has an epoch.', { th, epoch: out('daos_epoch_t') }),
};

export const SECURITY = {
  daos_acl_from_strs: remote('Parses entries into a new list.', {
    texts: strings('count', 'const char **'),
    count: unused('size_t'),
    acl: delivered('struct daos_acl **', RESULT_BYTES_MAX, 'daos_deliver_copy'),
  }),
  daos_acl_to_strs: remote('Formats the entries. Free each string, and the array.', {
    acl,
    texts: delivered('char ***', RESULT_BYTES_MAX, 'daos_deliver_strings'),
    count: out('size_t'),
  }),
  daos_ace_str_get_verbose: remote('The text of an entry in words. DER_TRUNC if they do not fit.', {
    text,
    buffer: items('char *', 'OUT', 'size'),
    size: unused('size_t'),
  }),
  daos_acl_validate: remote('DER_INVAL for a malformed list.', { acl }),
};

export const PROPERTY = {
  daos_prop_from_str: remote('Parses container properties, such as "rd_fac:1;cksum:crc32", into a new list.', {
    text: items('const char *', 'IN', 'text ? strnlen(text, length) : 1'),
    length: unused('daos_size_t'),
    props: newProps,
  }),
};
