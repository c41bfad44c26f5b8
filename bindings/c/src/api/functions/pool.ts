import { RESULT_BYTES_MAX, globalIn, globalOut, queriedProps } from '../compound_parameters.js';
import {
  delivered,
  event,
  inout,
  items,
  newHandle,
  number,
  optional,
  optionalText,
  parameter,
  pool,
  text,
  unsigned,
} from '../parameters.js';
import { connecting, remote } from '../table.js';
import { attributeFunctions, permissionQuery } from './attributes.js';

const attributes = attributeFunctions(pool);
const info = optional(items('daos_pool_info_t *', 'INOUT'));
const filter = parameter(
  'daos_pool_cont_filter_t *',
  (name) => `daos_call_filter(&call, ${name})`,
  (frame) => ({ combination: frame.number(), parts: frame.list(() => frame.region()) }),
);

export const POOL = {
  daos_pool_connect2: connecting('Connects by label or UUID, with one of the DAOS_PC flags. A NULL `sys` is the default system.', {
    pool: text,
    sys: optionalText(),
    flags: unsigned,
    poh: newHandle('pool'),
    info,
    ev: event,
  }),
  daos_pool_disconnect: remote('DER_BUSY while containers are open through the handle.', { poh: pool, ev: event }),
  daos_pool_local2global: remote('Exports the handle. A NULL buffer asks for the size, in iov_buf_len; a short one gives DER_TRUNC.', {
    poh: pool,
    glob: globalOut,
  }),
  daos_pool_global2local: connecting('Imports a handle without an RPC. It works until the exporter disconnects.', {
    glob: globalIn,
    poh: newHandle('pool'),
  }),
  daos_pool_query: remote(
    'Each output is optional. `ranks` are the disabled ranks, or with DPI_ENGINES_ENABLED the enabled ones; free them with d_rank_list_free.',
    {
      poh: pool,
      ranks: optional(delivered('d_rank_list_t **', RESULT_BYTES_MAX, 'daos_deliver_ranks')),
      info,
      props: queriedProps,
      ev: event,
    },
  ),
  daos_pool_query_target: remote('The state and space of one target.', {
    poh: pool,
    target: number('uint32_t'),
    rank: number('d_rank_t'),
    info: items('daos_target_info_t *', 'OUT'),
    ev: event,
  }),
  daos_pool_list_cont: remote(
    '`ncont` is the capacity, and then the number of containers. NULL only counts; too few entries give DER_TRUNC.',
    {
      poh: pool,
      ncont: inout('daos_size_t'),
      cbuf: optional(items('struct daos_pool_cont_info *', 'OUT', '*ncont')),
      ev: event,
    },
  ),
  daos_pool_filter_cont: remote('As daos_pool_list_cont, for the containers that match. A NULL filter matches all.', {
    poh: pool,
    filter,
    ncont: inout('daos_size_t'),
    cbuf: optional(items('struct daos_pool_cont_info2 *', 'OUT', '*ncont')),
    ev: event,
  }),
  daos_pool_get_perms: remote(
    'The DAOS_ACL_PERM bits of a user of this host. `props` has the ACL, the owner and the group.',
    permissionQuery,
  ),
  daos_pool_list_attr: attributes.list,
  daos_pool_get_attr: attributes.get,
  daos_pool_set_attr: attributes.set,
  daos_pool_del_attr: attributes.remove,
};
