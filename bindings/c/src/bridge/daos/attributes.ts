import type { Pool } from '@daos/client';
import { DaosError, isDaosError } from '@daos/common';

import type { attributeFunctions } from '../../api/functions/attributes.js';
import type { Handlers } from '../../api/table.js';
import type { Region } from '../../wire/frame.js';
import { stringBytes, type Cell } from '../../wire/values.js';

type Owner = Pick<Pool, 'listAttrs' | 'getAttrs' | 'setAttrs' | 'delAttrs'>;

export const ATTRIBUTE_HANDLERS: Handlers<ReturnType<typeof attributeFunctions<Owner>>> = {
  async list({ handle, buffer, size }) {
    if (buffer.isNull && size.value > 0) throw new DaosError('INVAL', 'a size is given without a buffer');
    // Short names come first, so that a short buffer takes as many as it can. DAOS's tests rely on that.
    const names = (await handle.listAttrs()).toSorted((a, b) => Buffer.byteLength(a) - Buffer.byteLength(b));
    writeNames(names, buffer, size);
  },

  async get({ handle, names, buffers }) {
    const values = await handle.getAttrs(names).catch((error: unknown) => {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      return Promise.all(names.map((name) => valueIfAny(handle, name)));
    });
    buffers.forEach(({ data, size }, i) => {
      const value = values[i] ?? Buffer.alloc(0);
      data.write(value.subarray(0, data.capacity));
      size.set(value.length);
    });
    if (values.every((value) => value === undefined)) throw new DaosError('NONEXIST', 'none of the attributes exists');
  },

  set: ({ handle, names, values }) => handle.setAttrs(Object.fromEntries(values.map(({ data }, i) => [names[i], data.bytes]))),
  remove: ({ handle, names }) => handle.delAttrs(names),
};

async function valueIfAny(owner: Owner, name: string): Promise<Uint8Array | undefined> {
  try {
    return (await owner.getAttrs([name]))[0];
  } catch (error) {
    if (isDaosError(error, 'NONEXIST')) return undefined;
    throw error;
  }
}

/** Returns the whole names that fit, and the size of all. False if some did not fit. */
export function writeNames(names: readonly (string | Uint8Array)[], buffer: Region, size: Cell): boolean {
  const all = stringBytes(names);
  const fitting = all.subarray(0, buffer.capacity);
  buffer.write(fitting.subarray(0, fitting.lastIndexOf(0) + 1));
  size.set(all.length);
  return all.length <= buffer.capacity;
}
