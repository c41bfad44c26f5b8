import { DaosError, uuidGenerate } from '@daos/common';

import { Reconnector } from '../src/dc/reconnector.js';
import type { DcSystem } from '../src/dc/system.js';

it('a reconnect waits while the engines are in check mode, and know no RPC of a pool', async () => {
  const stale = uuidGenerate();
  let [current, probes] = [stale, 0];
  const reconnector = new Reconnector({ cart: { isClosed: false } } as DcSystem, {
    subject: 'pool tank',
    current: () => current,
    probe: () => Promise.reject(new DaosError(++probes < 3 ? 'UNREG' : 'NO_HDL')),
    open: async (handle) => void (current = handle),
  });
  await reconnector.reconnect(stale);
  expect([probes, current === stale]).toEqual([3, false]);
});
