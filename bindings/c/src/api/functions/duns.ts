import { DaosError } from '@daos/common';
import { decodeByteText } from '@daos/gurt';

import { withProps } from '../compound_parameters.js';
import { items, parameter, pool, text, unused } from '../parameters.js';
import { remote } from '../table.js';

/** A path of this host, made absolute, or a `daos://` URI. */
const path = parameter(
  'const char *',
  (name) => `duns_call_path(&call, ${name})`,
  (frame) => {
    const [directory, given] = [decodeByteText(frame.region().bytes), decodeByteText(frame.region().bytes)];
    if (/^($|\/|daos:\/\/)/.test(given)) return given;
    if (directory === '') throw new DaosError('NONEXIST', 'the working directory was removed');
    return `${directory}/${given}`;
  },
);

const attr = items('struct duns_attr_t *', 'INOUT');
const resolved = parameter(
  attr.type,
  (name) => [...attr.put(name), `daos_call_result(&call, ${name} ? &${name}->da_rel_path : NULL, PATH_MAX, daos_deliver_copy, 0)`],
  (frame) => ({ struct: frame.region(), relativePath: frame.region() }),
);

export const DUNS = {
  duns_create_path: remote(
    'Creates a container of the type da_type, and a directory or file that links to it. Sets da_cont and da_cuuid.',
    { poh: pool, path, attr: withProps(attr) },
  ),
  duns_resolve_path: remote(
    'Finds the container that a path leads into. Zero `attr` first, except da_flags; free it with duns_destroy_attr.',
    { path, attr: resolved },
  ),
  duns_destroy_path: remote('Removes a link and destroys its container.', { poh: pool, path }),
  duns_link_cont: remote('Creates a link to an existing container.', { poh: pool, cont: text, path }),
  duns_parse_attr: remote('Parses the value of the extended attribute of a link.', {
    value: items('char *', 'IN', 'value ? strnlen(value, size) : 1'),
    size: unused('daos_size_t'),
    attr,
  }),
};
