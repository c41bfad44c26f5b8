import type { RpcRequest } from '@daos/cart';
import { Hlc, uuidGenerate } from '@daos/common';
import type { Xstream } from '@daos/engine';

import type { ObjHead } from '../src/rpc.js';
import { ObjTarget } from '../src/ds/target.js';
import { FollowerWrite, LeaderWrite } from '../src/ds/write.js';
import { WriteFence } from '../src/ds/write_fence.js';
import { MemoryContainer } from './fake/memory_container.js';
import { memoryDtx } from './fake/memory_dtx.js';

describe('write fence', () => {
  it('settles when all that was under way has ended, whatever begins meanwhile', async () => {
    const fence = new WriteFence();
    const first = fence.begin();
    const order: string[] = [];
    const one = fence.settled().then(() => order.push('one'));
    const second = fence.begin();
    const two = fence.settled().then(() => order.push('two'));
    fence.begin();
    fence.end(second);
    await new Promise(setImmediate);
    expect(order).toEqual([]);
    fence.end(first);
    await Promise.all([one, two]);
    expect(order).toEqual(['one', 'two']);
  });

  it('is settled at once when nothing is under way', async () => {
    const fence = new WriteFence();
    fence.end(fence.begin());
    await fence.settled();
  });

  it('holds a snapshot up while a modification is under way on the target, refused ones too', async () => {
    const hlc = new Hlc();
    const container = new MemoryContainer(uuidGenerate());
    const dtx = memoryDtx(hlc, container);
    const target = new ObjTarget({ hlc, target: 0, engine: { rank: 0 }, tls: () => dtx } as unknown as Xstream);
    const modify = (make: () => Promise<void>) => {
      const head = { dtiClient: uuidGenerate(), dtiHlc: hlc.get(), epoch: 0n } as ObjHead;
      const write = new LeaderWrite(target, { input: { head }, timeLeftMs: () => Infinity } as RpcRequest<{ head: ObjHead }>);
      return write.run({
        make,
        container,
        modifies: [],
        messageFor: ({ shard }) => {
          throw new Error(`nobody else has shard ${shard}`);
        },
        answer: (epoch) => ({ output: { mapVersion: 1, epoch, enqueueId: 0 } }),
      });
    };
    let finish = (): void => undefined;
    const written = modify(() => new Promise((resolve) => (finish = resolve)));
    const refused = modify(() => Promise.reject(new Error('no space')));
    let isSettled = false;
    const settled = target.writes.settled().then(() => (isSettled = true));
    await expect(refused).rejects.toThrow('no space');
    expect(isSettled).toBe(false);
    finish();
    await Promise.all([written, settled]);
  });

  it('waits for the part of a modification whose leader may be gone', async () => {
    const hlc = new Hlc();
    const dtx = memoryDtx(hlc, new MemoryContainer(uuidGenerate()));
    const target = new ObjTarget({ hlc, target: 0, engine: { rank: 0 }, tls: () => dtx } as unknown as Xstream);
    const head = { dtiClient: uuidGenerate(), dtiHlc: hlc.get(), epoch: hlc.get(), mapVersion: 1, flags: 0 } as ObjHead;
    const participants = [1, 0, 0, 0, 0, 1];
    const write = new FollowerWrite(target, { srcRank: 1, input: { head, participants } } as unknown as RpcRequest<{
      head: ObjHead;
      participants: readonly number[];
    }>);
    let finish = (): void => undefined;
    const make = (): Promise<void> => new Promise((resolve) => (finish = resolve));
    const written = write.run({ make, modifies: [], answer: () => 'written' } as never);
    let isSettled = false;
    const settled = target.writes.settled().then(() => (isSettled = true));
    await new Promise(setImmediate);
    expect(isSettled).toBe(false);
    finish();
    expect(await written).toBe('written');
    await settled;
  });
});
