import type { CallOptions, CallResult, Endpoint, RpcCaller, RpcDef } from '@daos/cart';
import { DaosError, uuidGenerate } from '@daos/common';

import { dcMgmtPoolFind, dcMgmtPoolList } from '../src/dc/index.js';

/** Answers by rank; counts who was asked. */
class FakeCaller implements RpcCaller {
  readonly asked: number[] = [];
  constructor(private readonly answer: (rank: number, nth: number) => unknown) {}

  async call<Req, Rep>(to: Endpoint, _rpc: RpcDef<Req, Rep>, _input: Req, _options?: CallOptions): Promise<CallResult<Rep>> {
    this.asked.push(to.rank);
    const output = await this.answer(to.rank, this.asked.length);
    if (output instanceof Error) throw output;
    return { output: output as Rep, data: new Uint8Array(0) };
  }
}

const pool = { uuid: uuidGenerate(), svcRanks: [0] };

describe('dcMgmtPoolList', () => {
  it('is empty when there are no pools', async () => {
    expect(await dcMgmtPoolList(new FakeCaller(() => ({ pools: [] })), [0])).toEqual([]);
  });
});

describe('dcMgmtPoolFind', () => {
  it('passes over engines that do not answer', async () => {
    const caller = new FakeCaller((rank) => (rank === 2 ? pool : new DaosError('UNREACH')));
    await expect(dcMgmtPoolFind(caller, [0, 1, 2], 'tank')).resolves.toMatchObject({ uuid: pool.uuid });
    expect(new Set(caller.asked).size).toBe(caller.asked.length);
  });

  it('asks others beside engines that hang, in further rounds too', async () => {
    const caller = new FakeCaller((rank, nth) => (rank < 2 ? new Promise(() => undefined) : nth > 3 ? pool : new DaosError('AGAIN')));
    await expect(dcMgmtPoolFind(caller, [0, 1, 2], 'tank')).resolves.toMatchObject({ uuid: pool.uuid });
    expect(caller.asked.toSorted()).toEqual([0, 1, 2, 2]);
  });

  it('goes round again until the deadline, then tells the last failure', async () => {
    const late = new FakeCaller((_, nth) => (nth > 5 ? pool : new DaosError('TIMEDOUT')));
    await expect(dcMgmtPoolFind(late, [0, 1], 'tank')).resolves.toMatchObject({ uuid: pool.uuid });
    const never = new FakeCaller(() => new DaosError('UNREACH', 'rank is down'));
    await expect(dcMgmtPoolFind(never, [0], 'tank', { timeoutMs: 200 })).rejects.toThrow('rank is down');
    // The default deadline of a minute allows many more rounds.
    expect(never.asked.length).toBeLessThan(20);
  });

  it('asks where the engines are now when none has answered', async () => {
    const moved = new FakeCaller((rank) => (rank === 5 ? pool : new DaosError('UNREACH')));
    const findRanks = () => Promise.resolve([5]);
    await expect(dcMgmtPoolFind(moved, [0, 1], 'tank', { findRanks })).resolves.toMatchObject({ uuid: pool.uuid });
    expect(moved.asked).toHaveLength(3);
  });

  it('ends at once for an answer that is final, an aborted signal and a system without ranks', async () => {
    const missing = new FakeCaller(() => new DaosError('NONEXIST'));
    await expect(dcMgmtPoolFind(missing, [0, 1], 'tank')).rejects.toMatchObject({ der: 'NONEXIST' });
    expect(missing.asked).toHaveLength(1);
    const abort = new AbortController();
    abort.abort();
    const canceled = new FakeCaller(() => new DaosError('CANCELED'));
    await expect(dcMgmtPoolFind(canceled, [0], 'tank', { signal: abort.signal })).rejects.toMatchObject({
      der: 'CANCELED',
    });
    await expect(dcMgmtPoolFind(canceled, [], 'tank')).rejects.toMatchObject({ der: 'UNREACH' });
  });
});
