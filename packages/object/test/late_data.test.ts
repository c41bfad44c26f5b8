import type { RpcRequest } from '@daos/cart';
import { DaosError, Hlc, IodType, ObjectType, objectIdEncode, uuidGenerate } from '@daos/common';
import type { DsContHandle } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';

import { ObjTarget } from '../src/ds/target.js';
import { serveUpdate } from '../src/ds/update.js';
import { LeaderWrite } from '../src/ds/write.js';
import { ObjFlag, type ObjUpdateIn } from '../src/rpc.js';
import { MemoryContainer } from './fake/memory_container.js';
import { memoryDtx } from './fake/memory_dtx.js';

describe('an update whose data comes later than its request', () => {
  const [pool, handle, uuid, dtiClient] = Array.from({ length: 4 }, uuidGenerate) as [string, string, string, string];
  const hlc = new Hlc();
  const value = Buffer.from('value');
  let container: MemoryContainer;
  let isOpen: boolean;
  let target: ObjTarget;

  beforeEach(() => {
    container = new MemoryContainer(uuid);
    isOpen = true;
    const found: DsContHandle = {
      handle,
      poolUuid: pool,
      containerUuid: uuid,
      canRead: true,
      canWrite: true,
      isRefused: false,
      isPoolReadOnly: false,
      container,
      poolMapVersion: 1,
      checksum: undefined,
    };
    const dtx = memoryDtx(hlc, container);
    target = new ObjTarget({ target: 0, hlc, engine: { rank: 0 }, tls: () => dtx } as unknown as Xstream, () => {
      if (!isOpen) throw new DaosError('NO_HDL', 'closed');
      return found;
    });
  });

  function update(dtiHlc: bigint, flags: number, data: Promise<Uint8Array>) {
    const oid = objectIdEncode({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, 1, 1);
    const head = {
      pool,
      handle,
      container: uuid,
      mapVersion: 1,
      flags,
      dtiClient,
      dtiHlc,
      oid,
      shard: 0,
      layoutVersion: 2,
      epoch: 0n,
      apiFlags: 0,
      enqueueId: 0,
    };
    const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: value.length, recxs: [], flags: 0 }];
    const input = { head, dkey: Buffer.from('dkey'), checksumType: 0, checksumChunk: 0, iods } as unknown as ObjUpdateIn;
    return serveUpdate(
      target,
      new LeaderWrite(target, { input, data: () => data, timeLeftMs: () => Infinity } as unknown as RpcRequest<ObjUpdateIn>),
    );
  }

  it('is not executed when its handle was closed, or evicted, in the meantime', async () => {
    let arrive: (data: Uint8Array) => void = () => undefined;
    const updated = update(hlc.get(), 0, new Promise((resolve) => (arrive = resolve)));
    isOpen = false;
    arrive(value);
    await expect(updated).rejects.toMatchObject({ der: 'NO_HDL' });
    expect(container.updates).toBe(0);
  });

  it('is executed once when it was sent again, and the data of the second request came first', async () => {
    let arrive: (data: Uint8Array) => void = () => undefined;
    const dtiHlc = hlc.get();
    const first = update(dtiHlc, 0, new Promise((resolve) => (arrive = resolve)));
    await update(dtiHlc, ObjFlag.RESEND, Promise.resolve(value));
    await update(hlc.get(), 0, Promise.resolve(value));
    arrive(value);
    await first;
    expect(container.updates).toBe(2);
  });
});
