import { props, strings, values } from '../compound_parameters.js';
import { event, inout, int, items, number, optional, out, unused } from '../parameters.js';
import { remote, type Parameter } from '../table.js';

/** The parameters of `daos_pool_get_perms` and `daos_cont_get_perms`. */
export const permissionQuery = {
  props,
  uid: number('uid_t'),
  gids: items('gid_t *', 'IN', 'nr_gids'),
  nr_gids: unused('size_t'),
  perms: out('uint64_t'),
};

/** The rows that pools and containers have alike. */
export function attributeFunctions<Owner>(handle: Parameter<Owner>) {
  const names = strings('n');
  return {
    list: remote('Copies the names that fit, each followed by a zero. `size` becomes the bytes that all of them need.', {
      handle,
      buffer: optional(items('char *', 'OUT', '*size')),
      size: inout('size_t'),
      ev: event,
    }),
    get: remote(
      'Copies as much of each value as fits. `sizes` become the whole sizes, 0 for a missing name; DER_NONEXIST if all are missing.',
      {
        handle,
        n: int,
        names,
        buffers: values('void *const *', 'OUT'),
        sizes: unused('size_t *'),
        ev: event,
      },
    ),
    set: remote('Creates or replaces attributes.', {
      handle,
      n: int,
      names,
      values: values('const void *const *', 'IN'),
      sizes: unused('const size_t *'),
      ev: event,
    }),
    remove: remote('Removes attributes. DER_NONEXIST if all are missing.', { handle, n: int, names, ev: event }),
  };
}
