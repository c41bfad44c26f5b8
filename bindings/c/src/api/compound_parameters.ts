import { Acl, DaosError, type Recx } from '@daos/common';

import type { Frame, Region } from '../wire/frame.js';
import { readProps, type PropEntry } from '../wire/properties.js';
import { Cell, recxsOf } from '../wire/values.js';
import { delivered, mapped, parameter, type Mode } from './parameters.js';
import type { Parameter } from './table.js';

/** Parameters that contain pointers. lib/daos/marshal.c adds the slots that are read here. */

/** Room for the largest ACL, 64 KiB, as text or among all other properties. Pages that stay unwritten cost nothing. */
export const RESULT_BYTES_MAX = 256 * 1024;
const LENGTH_BYTES = 4;

const region = (frame: Frame): Region => frame.region();

export function strings(count: string, type = 'const char *const *'): Parameter<string[]> {
  return parameter(
    type,
    (name) => `daos_call_strings(&call, ${count}, ${name})`,
    (frame) => frame.list(() => frame.region().bytes.toString()),
  );
}

/** Strings that need not be UTF-8. */
export function byteStrings(count: string): Parameter<Buffer[]> {
  return { ...strings(count), read: (frame) => frame.list(() => frame.region().copy()) };
}

export const iov = (mode: Mode, type = 'daos_key_t *'): Parameter<Region> =>
  parameter(type, (name) => `daos_call_iov(&call, ${name}, ARG_${mode})`, region);
export const key = mapped(iov('IN'), (bytes) => bytes.copy());

export function keys(count: string): Parameter<Buffer[]> {
  return parameter(
    'daos_key_t *',
    (name) => `daos_call_keys(&call, ${count}, ${name})`,
    (frame) => frame.list(() => frame.region().copy()),
  );
}

/** Buffers that are filled one after the other. */
export const sglOut = parameter('d_sg_list_t *', (name) => `daos_call_sgl(&call, ${name}, ARG_OUT | ARG_FILL)`, region);

/** Values of attributes, with the array `sizes`. */
export function values(type: string, mode: Exclude<Mode, 'INOUT'>): Parameter<{ data: Region; size: Cell }[]> {
  return parameter(
    type,
    (name) => `daos_call_values(&call, n, (const void *const *)${name}, sizes, ${mode === 'IN' ? 'ARG_IN' : 'ARG_OUT | ARG_OPTIONAL'})`,
    (frame) => frame.list(() => ({ data: frame.region(), size: new Cell(frame.region()) })),
  );
}

/** A `daos_iod_t` with its buffers and its map. */
export interface Descriptor {
  readonly type: number;
  readonly flags: number;
  readonly akey: Buffer;
  readonly recxs: readonly Recx[];
  readonly size: Cell;
  readonly data: Region;
  readonly map: Region;
  readonly mapRecxs: Region;
}

/** With the parameters `nr` and `sgls`, and for a fetch `ioms`. */
export function iods(operation: 'fetch' | 'update'): Parameter<Descriptor[]> {
  return parameter(
    'daos_iod_t *',
    (name) => `daos_call_iods(&call, nr, ${name}, sgls, ${operation === 'fetch' ? 'ioms, true' : 'NULL, false'})`,
    (frame) =>
      frame.list(() => ({
        type: frame.number(),
        flags: frame.number(),
        akey: frame.region().copy(),
        recxs: recxsOf(frame.region().bytes),
        size: new Cell(frame.region()),
        data: frame.region(),
        map: frame.region(),
        mapRecxs: frame.region(),
      })),
  );
}

/** Returns a global handle; without a buffer only its size. It begins with its length, since callers pass larger buffers back. */
export const globalOut = parameter(
  'd_iov_t *',
  (name) => `daos_call_global(&call, ${name})`,
  (frame) => {
    const [buffer, capacity, length] = [frame.region(), new Cell(frame.region()), new Cell(frame.region())];
    return (handle: Uint8Array): void => {
      const bytes = Buffer.concat([Buffer.alloc(LENGTH_BYTES), handle]);
      bytes.writeUInt32LE(handle.length);
      if (buffer.capacity < bytes.length) capacity.set(bytes.length);
      buffer.write(bytes);
      if (!buffer.isNull) length.set(bytes.length);
    };
  },
);

export const globalIn = parameter(
  'd_iov_t',
  (name) => `daos_call_array(&call, ${name}.iov_buf, ${name}.iov_buf_len, 1, ARG_IN)`,
  (frame) => {
    const { bytes } = frame.region();
    if (bytes.length < LENGTH_BYTES) throw new DaosError('INVAL', 'the buffer is not a global handle');
    return bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + bytes.readUInt32LE());
  },
);

/** NULL is an empty list. */
export const props = parameter('daos_prop_t *', (name) => `daos_call_props(&call, ${name})`, readProps);
export const newProps = delivered('daos_prop_t **', RESULT_BYTES_MAX, 'daos_deliver_new_props');

/** The properties that a query asks for; none stands for all. */
export const queriedProps = parameter(
  'daos_prop_t *',
  (name) => [
    `daos_call_prop_types(&call, ${name})`,
    `daos_call_result(&call, ${name}, ${RESULT_BYTES_MAX}, daos_deliver_props, ARG_OPTIONAL)`,
  ],
  (frame) => ({ types: frame.list(() => frame.number()), result: frame.region() }),
);

export const acl = parameter(
  'struct daos_acl *',
  (name) => `daos_call_array(&call, ${name}, ${name} ? daos_acl_get_size(${name}) : 1, 1, ARG_IN)`,
  (frame) => Acl.decode(frame.region().bytes),
);

/** A structure whose field `da_props` points to properties. */
export function withProps(struct: Parameter<Region>): Parameter<{ struct: Region; props: PropEntry[] }> {
  return parameter(
    struct.type,
    (name) => [...struct.put(name), `daos_call_props(&call, ${name} ? ${name}->da_props : NULL)`],
    (frame) => ({ struct: struct.read(frame), props: readProps(frame) }),
  );
}
