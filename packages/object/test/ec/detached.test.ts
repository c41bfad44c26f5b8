import { serveEncoding } from '../../src/ds/ec/encode/serve.js';
import type { ObjTarget } from '../../src/ds/target.js';
import { OBJ_EC_AGGREGATE } from '../../src/rpc.js';

it('a detached index takes no encoded stripe, which its original would lack', async () => {
  const handlers = new Map<unknown, (request: unknown) => Promise<unknown>>();
  const child = { isDetached: true, lease: { checkCurrent: () => undefined } };
  const shared = { lookup: () => child, withShard: () => Promise.resolve() };
  const target = {
    xs: { target: 1, tls: () => shared, handle: handlers.set.bind(handlers) },
    lists: { of: () => ({ participants: [{ rank: 0 }] }) },
    writes: { begin: () => 0, end: () => undefined },
  };
  serveEncoding(target as unknown as ObjTarget);
  const input = { oid: { hi: 0n, lo: 0n }, dkey: Buffer.from('d'), akey: Buffer.from('a'), cells: [], size: 1 };
  const storing = handlers.get(OBJ_EC_AGGREGATE)!({ srcRank: 0, input, data: () => Promise.resolve(Buffer.alloc(0)) });
  await expect(storing).rejects.toMatchObject({ der: 'NVME_IO', detail: 'the device of target 1 is faulty' });
});
