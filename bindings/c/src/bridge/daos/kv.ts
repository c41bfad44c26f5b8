import { Cond, DaosError } from '@daos/common';

import type { KV } from '../../api/functions/object.js';
import type { Handlers } from '../../api/table.js';
import { listKeys } from './listing.js';
import { modeOf } from './object.js';
import { inTx, modifying } from './transaction.js';

export const KV_HANDLERS: Handlers<typeof KV> = {
  daos_kv_open: ({ coh, oid, mode, oh }) => oh.set(coh.kvOpen(oid, { mode: modeOf(mode, coh) })),
  daos_kv_close: ({ oh }, { session }) => session.close(oh),
  daos_kv_destroy: ({ oh, th }, frame) => oh.destroy(modifying(th, frame)),
  daos_kv_put: ({ oh, th, flags, key, value }, frame) => oh.put(key, value.bytes, { flags, ...modifying(th, frame) }),

  async daos_kv_get({ oh, th, flags, key, size, value }) {
    const found = value.capacity === 0 ? await oh.size(key, inTx(th)) : await oh.get(key, inTx(th));
    size.set(typeof found === 'object' ? found.length : (found ?? 0));
    if (found === undefined && flags & Cond.DKEY_FETCH) throw new DaosError('NONEXIST', 'the key does not exist');
    if (typeof found !== 'object') return;
    if (found.length > value.capacity) throw new DaosError('REC2BIG', `a value of ${found.length} bytes does not fit the buffer`);
    value.write(found);
  },

  daos_kv_remove: ({ oh, th, flags, key }, frame) => oh.remove(key, { flags, ...modifying(th, frame) }),

  async daos_kv_put_many({ oh, th, keys, values }, frame) {
    const entries = new Map(keys.map((key, i) => [key.toString('latin1'), [key, values[i] as Buffer] as const]));
    const stored = [...entries.values()].filter(([, value]) => value.length > 0);
    const removed = [...entries.values()].filter(([, value]) => value.length === 0).map(([key]) => key);
    await oh.putMany(stored, modifying(th, frame));
    await oh.removeMany(removed, modifying(th, frame));
  },

  async daos_kv_get_many({ oh, th, keys, sizes, values }) {
    let at = 0;
    for (const [i, value] of (await oh.getMany(keys, inTx(th))).entries()) {
      sizes.bytes.writeBigInt64LE(BigInt(value?.length ?? -1), 8 * i);
      if (value && at + value.length <= values.capacity) at += value.copy(values.bytes, at);
    }
    sizes.commit();
    values.commit(at);
  },

  daos_kv_list: (args) => listKeys(args, (options) => args.oh.list({ ...options, ...inTx(args.th) })),
};
