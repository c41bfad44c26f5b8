import { f, type CallResult, type Endpoint, type RpcCaller, type RpcDef } from '@daos/cart';
import { DaosError, Hlc, UUID_NIL, uuidGenerate } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';
import { LeaderSearch, dcPoolConnect, dcRsvcCall, type DcSystem, type ServicePeer } from '@daos/pool/dc';
import { defineServiceRpc, type ServiceReply, type ServiceRequest } from '@daos/pool/rpc';

import { servicePeer } from '../src/dc/connect.js';
import { PoolSystem } from '../src/ds/system.js';

const ECHO = defineServiceRpc({
  name: 'ECHO',
  module: 2,
  version: 7,
  index: 99,
  request: { n: f.u32 },
  reply: { n: f.u32 },
});
type Request = ServiceRequest<{ readonly n: number }>;
type Reply = ServiceReply<{ readonly n: number }>;

/** Answers of the ranks, by a function. */
class FakeCart implements RpcCaller {
  readonly seen: { rank: number; input: Request }[] = [];

  constructor(private readonly answer: (rank: number, input: Request) => Reply | DaosError | Promise<Reply>) {}

  async call<Req, Rep>(to: Endpoint, _rpc: RpcDef<Req, Rep>, input: Req): Promise<CallResult<Rep>> {
    const request = input as Request;
    this.seen.push({ rank: to.rank, input: request });
    const answer = await this.answer(to.rank, request);
    if (answer instanceof DaosError) throw answer;
    return { output: answer as Rep, data: new Uint8Array(0) };
  }
}

const status = (der: 'NOTLEADER' | 'NOTREPLICA' | 'NO_PERM' | 'EXCLUDED'): Reply => ({
  status: -DaosError.codeOf(der),
  message: 'why',
  mapVersion: 1,
});
const done = (n: number, rank: number): Reply => ({
  status: 0,
  mapVersion: 3,
  hint: { rank, term: 1 },
  body: { n },
});

function peer(cart: RpcCaller, ranks: number[], findRanks?: () => Promise<number[]>): ServicePeer {
  return { cart, hlc: new Hlc(), pool: uuidGenerate(), search: new LeaderSearch(ranks), findRanks };
}

/** Replies that are due come before the clock moves. */
async function runUntil<T>(clock: ManualClock, work: Promise<T>): Promise<T> {
  work.catch(() => undefined);
  await new Promise(setImmediate);
  return clock.runUntil(work);
}

describe('call of a replicated service', () => {
  it('sends the same operation, with the same client and time, until the leader answers', async () => {
    let tries = 0;
    const cart = new FakeCart((rank, { body }) => {
      tries++;
      if (tries === 1) return new DaosError('UNREACH');
      if (tries === 2) return status('EXCLUDED');
      return rank === 2 ? done(body.n + 1, 2) : { ...status('NOTLEADER'), hint: { rank: 2, term: 1 } };
    });
    const answer = await dcRsvcCall(peer(cart, [1, 2, 3]), ECHO, UUID_NIL, { n: 41 });
    expect(answer).toMatchObject({ body: { n: 42 }, mapVersion: 3 });
    const keys = new Set(cart.seen.map(({ input }) => `${input.clientId} ${input.clientTime}`));
    expect(keys.size).toBe(1);
    expect(cart.seen.length).toBeGreaterThan(2);
  });

  it('waits for the group map of an engine that has just started, unless that map is trusted', async () => {
    const starting = () => {
      const cart: FakeCart = new FakeCart((rank) => (cart.seen.length <= 4 ? new DaosError('OOG') : done(1, rank)));
      return peer(cart, [0, 2, 3]);
    };
    const clock = new ManualClock();
    const call = (to: ServicePeer) => runUntil(clock, dcRsvcCall({ ...to, clock }, ECHO, UUID_NIL, { n: 0 }));
    expect(await call(starting())).toMatchObject({ body: { n: 1 } });
    await expect(call({ ...starting(), trustsGroup: true })).rejects.toMatchObject({ der: 'NOTREPLICA' });
  });

  it('does not try again when the connections of the caller are closed', async () => {
    const cart = Object.assign(
      new FakeCart(() => {
        cart.isClosed = true;
        return new DaosError('CANCELED', 'context closed');
      }),
      { isClosed: false },
    );
    await expect(dcRsvcCall(peer(cart, [1, 2]), ECHO, UUID_NIL, { n: 1 })).rejects.toMatchObject({ der: 'CANCELED' });
    expect(cart.seen).toHaveLength(1);
  });

  it('gives every clock an identity of its own, since two may give the same time', async () => {
    const cart = new FakeCart((rank, { body }) => done(body.n, rank));
    const [one, two] = [peer(cart, [1]), peer(cart, [1])];
    for (const from of [one, one, two]) await dcRsvcCall(from, ECHO, UUID_NIL, { n: 1 });
    const ids = cart.seen.map(({ input }) => input.clientId);
    expect(ids[0]).toBe(ids[1]);
    expect(ids[2]).not.toBe(ids[0]);
  });

  it('throws an error of the service with its message, at once', async () => {
    const cart = new FakeCart(() => status('NO_PERM'));
    await expect(dcRsvcCall(peer(cart, [1]), ECHO, UUID_NIL, { n: 1 })).rejects.toMatchObject({
      der: 'NO_PERM',
      detail: 'why',
    });
    expect(cart.seen).toHaveLength(1);
  });

  it('asks for the ranks again when none of the known ones holds a replica', async () => {
    const cart = new FakeCart((rank, { body }) => (rank === 7 ? done(body.n, 7) : status('NOTREPLICA')));
    let asked = 0;
    const answer = await dcRsvcCall(
      peer(cart, [1, 2], async () => {
        asked++;
        return [7];
      }),
      ECHO,
      UUID_NIL,
      { n: 5 },
    );
    expect(answer.body).toEqual({ n: 5 });
    expect(asked).toBe(1);
  });

  it('asks for the ranks again when only a removed replica is left, which knows no leader', async () => {
    const cart = new FakeCart((rank, { body }) => (rank === 7 ? done(body.n, 7) : status('NOTLEADER')));
    let asked = 0;
    const findRanks = async () => {
      if (++asked === 1) throw new DaosError('UNREACH');
      return [7];
    };
    const answer = await dcRsvcCall(peer(cart, [2], findRanks), ECHO, UUID_NIL, { n: 5 });
    expect([answer.body, asked]).toEqual([{ n: 5 }, 2]);
  });

  it('of an engine follows a service whose only replica has moved before the engine has heard of it', async () => {
    const caller = new FakeCart((rank, { body }) => (rank === 3 ? done(body.n, 3) : status('NOTREPLICA')));
    const system = {
      caller,
      xs: { hlc: new Hlc() },
      postponed: new Set(),
      searches: new Map(),
      serviceRanks: () => (caller.seen.length < 2 ? [1] : [3]),
      withLeader: (_: unknown, search: LeaderSearch) => search,
    };
    const answer = await dcRsvcCall(PoolSystem.prototype.peer.call(system, uuidGenerate()), ECHO, UUID_NIL, { n: 5 });
    expect([answer.body, caller.seen.map(({ rank }) => rank)]).toEqual([{ n: 5 }, [1, 1, 3]]);
  });

  it('gives up at its deadline with the last error', async () => {
    const cart = new FakeCart(() => new DaosError('UNREACH', 'rank 1 is down'));
    const clock = new ManualClock();
    const call = dcRsvcCall({ ...peer(cart, [1]), clock }, ECHO, UUID_NIL, { n: 1 }, { timeoutMs: 300 });
    await expect(runUntil(clock, call)).rejects.toMatchObject({ der: 'UNREACH' });
    expect(clock.monotonicMs()).toBeLessThan(300);
    expect(cart.seen.length).toBeGreaterThan(2);
  });

  it('reaches a new leader while the former one and another replica hang', async () => {
    const clock = new ManualClock();
    const cart = new FakeCart((rank, { body }) => {
      if (rank <= 2) return new Promise(() => undefined);
      if (clock.monotonicMs() < 3000) return { ...status('NOTLEADER'), hint: { rank: 1, term: 0 } };
      return rank === 5 ? done(body.n, 5) : { ...status('NOTLEADER'), hint: { rank: 5, term: 1 } };
    });
    const service = { ...peer(cart, [1, 2, 3, 4, 5]), clock };
    service.search.learn(1, 0);
    expect((await runUntil(clock, dcRsvcCall(service, ECHO, UUID_NIL, { n: 5 }))).body).toEqual({ n: 5 });
    expect(cart.seen.map(({ rank }) => rank).filter((rank) => rank <= 2)).toEqual([1, 2]);
    expect(new Set(cart.seen.map(({ input }) => input.clientTime)).size).toBe(1);
    expect(service.search.choose()).toBe(5);
  });

  it('sends a slow leader the request once, whatever its followers reply', async () => {
    const clock = new ManualClock();
    const cart = new FakeCart((rank, { body }) => {
      if (rank === 1) return clock.sleep(15_000).then(() => done(body.n, 1));
      return rank === 2 ? { ...status('NOTLEADER'), hint: { rank: 1, term: 1 } } : new DaosError('UNREG');
    });
    const service = { ...peer(cart, [1, 2, 3]), clock };
    service.search.learn(1, 1);
    expect((await runUntil(clock, dcRsvcCall(service, ECHO, UUID_NIL, { n: 5 }))).body).toEqual({ n: 5 });
    const ranks = cart.seen.map(({ rank }) => rank);
    expect([ranks.filter((rank) => rank === 1), new Set(ranks).size]).toEqual([[1], 3]);
  });

  it('stops when it is aborted', async () => {
    const cart = new FakeCart(() => new DaosError('UNREACH'));
    const abort = new AbortController();
    setTimeout(() => abort.abort(), 50);
    await expect(dcRsvcCall(peer(cart, [1]), ECHO, UUID_NIL, { n: 1 }, { signal: abort.signal })).rejects.toMatchObject({
      der: 'CANCELED',
    });
  });
});

it('a client that has found its pool waits while the management service refuses to name the replicas', async () => {
  const cart = new FakeCart((rank, { body }) => (rank === 7 ? done(body.n, 7) : status('NOTREPLICA')));
  const found = { uuid: uuidGenerate(), serviceRanks: [2] };
  let asked = 0;
  const findPool = async () => {
    if (++asked === 1) throw new DaosError('NO_SERVICE', 'the system checker is enabled');
    return { ...found, serviceRanks: [7] };
  };
  const system = { cart, hlc: new Hlc(), findPool } as unknown as DcSystem;
  expect([(await dcRsvcCall(servicePeer(system, found), ECHO, UUID_NIL, { n: 5 })).body, asked]).toEqual([{ n: 5 }, 2]);
});

it('a connection gives the service only the time that the lookup of the pool has left', async () => {
  const now = jest.spyOn(performance, 'now').mockReturnValue(0);
  const timeouts: unknown[] = [];
  const call: RpcCaller['call'] = async (_to, _rpc, _input, options) => {
    timeouts.push(options?.timeoutMs);
    return { output: status('NO_PERM') as never, data: new Uint8Array(0) };
  };
  const findPool = async () => {
    now.mockReturnValue(6000);
    return { uuid: uuidGenerate(), label: 'tank', serviceRanks: [0] };
  };
  const system = { cart: { call }, hlc: new Hlc(), findPool, credential: async () => new Uint8Array(0) } as unknown as DcSystem;
  await expect(dcPoolConnect(system, 'tank', { timeoutMs: 10_000 }).finally(() => now.mockRestore())).rejects.toThrow('DER_NO_PERM');
  expect(timeouts[0]).toBeLessThanOrEqual(4000);
});
