import type { Xstream } from '@daos/engine';

import { serveReconciliation } from '../src/ds/reconcile/serve.js';
import { RECONCILE_OPEN } from '../src/reconcile_rpc.js';

it.each([false, true])(
  'a detached index joins no comparison of shards, whose repairs would be lost (exclusive: %s)',
  async (isExclusive) => {
    const handlers = new Map<unknown, (request: unknown) => Promise<unknown>>();
    const child = { isDetached: true, lease: { checkCurrent: () => undefined } };
    const shared = { onStop: () => undefined, lookup: () => child, holdStill: () => Promise.resolve({ end: () => undefined }) };
    const cart = { withOptions: () => cart };
    const xs = { target: 1, cart, tls: () => shared, handle: handlers.set.bind(handlers) };
    serveReconciliation(xs as unknown as Xstream, () => Promise.resolve());
    const opening = handlers.get(RECONCILE_OPEN)!({ srcRank: 0, input: { pool: 'pool', session: 'session', isExclusive } });
    await expect(opening).rejects.toMatchObject({ der: 'NVME_IO', detail: 'the device of target 1 is faulty' });
  },
);
