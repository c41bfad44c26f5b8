import { RESULT_BYTES_MAX } from '../compound_parameters.js';
import { countOf, delivered, event, inout, number, optional, optionalText, out, parameter, text, unsigned } from '../parameters.js';
import { connecting } from '../table.js';
import { WIRE } from '../types/wire.js';

const POOL_BYTES = WIRE.structs['struct daos_wire_pool'].size;
const sys = optionalText();
const emptyTag = parameter(
  'char **',
  (name) => `if (${name} != NULL) *${name} = ""`,
  () => undefined,
);

export const SYSTEM = {
  daos_mgmt_get_sys_info: connecting('The name, the provider and the ranks of a system. Free the result with daos_mgmt_put_sys_info.', {
    sys,
    info: delivered('struct daos_sys_info **', 16 * RESULT_BYTES_MAX, 'daos_deliver_sys_info'),
  }),
  daos_mgmt_list_pools: connecting(
    '`npools` is the capacity, and then the number of pools. NULL only counts; too few entries give DER_OVERFLOW. Free each mgpi_label and mgpi_svc. mgpi_ldr is -1: daos_pool_query reports the leader.',
    {
      sys,
      npools: inout('daos_size_t'),
      pools: optional(delivered('daos_mgmt_pool_info_t *', `(${countOf('*npools')}) * ${POOL_BYTES}`, 'daos_deliver_pools')),
      ev: event,
    },
  ),
  daos_debug_set_params: connecting('Sets a DMG_KEY_FAIL parameter of one engine, or of all for a rank of -1. They need a D_FI_CONFIG.', {
    sys,
    rank: number('d_rank_t'),
    key: unsigned,
    value: number('uint64_t'),
    extra: number('uint64_t'),
    ev: event,
  }),
  daos_debug_add_mark: connecting('Writes a line to the log of every engine.', { mark: text }),
  dc_mgmt_srv_version: connecting('The version of the servers. The tag is an empty constant.', {
    major: out('uint32_t'),
    minor: out('uint32_t'),
    patch: out('uint32_t'),
    tag: emptyTag,
  }),
};
