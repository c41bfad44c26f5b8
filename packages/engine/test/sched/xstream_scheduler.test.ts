import type { RpcRequest } from '@daos/cart';
import { FailId, FailMode, faults, telemetry } from '@daos/gurt';
import { ManualClock } from '@daos/gurt/testing';

import { ReqFlag, ReqType } from '../../src/sched/request_type.js';
import type { SchedRequest } from '../../src/sched/sched_request.js';
import { XstreamScheduler, type RequestClass } from '../../src/sched/xstream_scheduler.js';

interface Input {
  readonly name: string;
  readonly flags?: number;
  readonly enqueueId?: number;
}
interface Output {
  readonly done: string;
  readonly enqueueId: number;
}

const POOL = 'p';
const UPDATE: RequestClass<Input, Output> = {
  type: ReqType.UPDATE,
  pool: () => POOL,
  flags: ({ flags = 0 }) => flags,
  enqueueId: ({ enqueueId = 0 }) => enqueueId,
  overloaded: (enqueueId) => ({ done: '', enqueueId }),
};
const requestOf = (input: Input, timeLeftMs = Infinity): RpcRequest<Input> => ({
  timeLeftMs: () => timeLeftMs,
  input,
  dataLength: 0,
  data: () => new Uint8Array(),
  hlc: 0n,
  srcRank: undefined,
  tag: 2,
  peer: 'test',
});
/** Lets so many cycles pass. */
const turns = async (count = 3): Promise<void> => {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
};

describe('the scheduler of an xstream', () => {
  let clock: ManualClock;
  let sched: XstreamScheduler;
  let freePercent: number;
  let served: string[];

  const make = (environment: NodeJS.ProcessEnv = {}, target = 0): void => {
    sched = new XstreamScheduler({ target, clock, environment });
    sched.addPool(POOL, () => [{ totalBytes: 100, freeBytes: freePercent, systemBytes: 0 }]);
  };
  const handler = ({ input }: RpcRequest<Input>) => {
    served.push(input.name);
    if (input.name === 'bad') throw new Error('a bad request');
    return { output: { done: input.name, enqueueId: 0 } };
  };
  const send = async (input: Input, kind = UPDATE, timeLeftMs?: number): Promise<Output> =>
    (await sched.scheduled(handler, kind)(requestOf(input, timeLeftMs))).output;
  /** Space runs short while something reclaims it. */
  const squeeze = async (): Promise<SchedRequest> => {
    clock.advance(2000);
    for (let i = 0; i < 100; i++) await send({ name: 'before' });
    served = [];
    freePercent = 25;
    clock.advance(10);
    const gc = sched.request({ type: ReqType.GC, pool: POOL });
    await turns();
    return gc;
  };

  beforeEach(() => {
    clock = new ManualClock();
    freePercent = 90;
    served = [];
    make();
  });
  afterEach(() => sched.stop());

  it('serves a request in the same turn when nothing waits', () => {
    const reply = sched.scheduled(handler, UPDATE)(requestOf({ name: 'a' }));
    expect(reply).toEqual({ output: { done: 'a', enqueueId: 0 } });
  });

  it('accounts for requests that start at once in one cycle per 10 ms', async () => {
    const cycles = () => telemetry.snapshot().find(({ path }) => path === 'sched/cycle_size/xs_3');
    const before = cycles()?.stats?.sampleSize ?? 0;
    for (let i = 0; i < 5; i++) await Promise.all([send({ name: 'a' }), turns()]);
    clock.advance(10);
    expect(cycles()).toMatchObject({ value: 5, stats: { sampleSize: before + 1 } });
    clock.advance(1000);
    await turns();
    expect(cycles()?.stats?.sampleSize).toBe(before + 1);
  });

  it('serves requests of pools that it does not know', () => {
    void sched.scheduled(handler, { ...UPDATE, pool: () => 'other' })(requestOf({ name: 'a' }));
    expect(served).toEqual(['a']);
  });

  it('makes updates wait while space is short, in order, until reclaiming sleeps', async () => {
    const gc = await squeeze();
    const replies = ['a', 'b', 'bad', 'c'].map((name) => send({ name }).catch((error: Error) => error.message));
    await turns();
    expect(served).toEqual([]);
    const woken = gc.sleep(10_000);
    clock.advance(1);
    await turns();
    expect(served).toEqual(['a', 'b', 'bad', 'c']);
    expect(await replies[2]).toBe('a bad request');
    expect(await replies[3]).toEqual({ done: 'c', enqueueId: 0 });
    gc.abort();
    await woken;
  });

  it('makes no request wait that another engine forwards: its client has waited there', async () => {
    const gc = await squeeze();
    void send({ name: 'of a client' });
    void sched.scheduled(handler, UPDATE)({ ...requestOf({ name: 'forwarded' }, 5000), srcRank: 3 });
    expect(served).toEqual(['forwarded']);
    gc.end();
  });

  it('makes nothing wait where the environment or the xstream says so', async () => {
    for (const [environment, target] of [
      [{ DAOS_SCHED_PRIO_DISABLED: '1' }, 0],
      [{}, -1],
    ] as const) {
      make(environment, target);
      await squeeze();
      void sched.scheduled(handler, UPDATE)(requestOf({ name: 'a' }));
      expect(served).toEqual(['a']);
      await sched.request({ type: ReqType.GC, pool: POOL }).yield();
    }
  });

  it('asks a request that would wait too long to come again', async () => {
    await squeeze();
    const hasty = { ...UPDATE, timeoutMs: 200 };
    expect(await send({ name: 'a' }, hasty)).toEqual({ done: '', enqueueId: expect.any(Number) });
    // its own sender may have less patience than all have at least
    expect(await send({ name: 'a' }, UPDATE, 200)).toEqual({ done: '', enqueueId: expect.any(Number) });
    const { overloaded: _, ...silent } = hasty;
    await expect(send({ name: 'b' }, silent)).rejects.toMatchObject({ der: 'TIMEDOUT' });
    const rejects = telemetry.snapshot().find(({ path }) => path === 'sched/total_reject/xs_3');
    expect(rejects?.value).toBe(3);
    expect(served).toEqual([]);
  });

  it('loses requests when it is made to, answers them when nobody waits any more, and forgets them when it stops', async () => {
    const answers: string[] = [];
    const lose = (name: string): void => {
      faults.setFailLoc(FailId.LOST_REQUEST | FailMode.ONCE);
      send({ name }).then(
        () => answers.push(`${name} was served`),
        (error: unknown) => answers.push(`${name}: ${String(error)}`),
      );
    };
    try {
      lose('first');
      await send({ name: 'second' });
      clock.advance(59_999);
      await turns();
      expect([served, answers]).toEqual([['second'], []]);
      clock.advance(1);
      await turns();
      expect(answers).toEqual([expect.stringMatching(/^first: .*DER_TIMEDOUT.*the request was dropped/)]);
      lose('third');
      sched.stop();
      await turns();
      expect([served, answers.length]).toEqual([['second'], 2]);
    } finally {
      faults.reset();
    }
  });

  it('runs what waits when it stops, and everything that comes then', async () => {
    const gc = await squeeze();
    const waiting = send({ name: 'a' });
    sched.stop();
    expect(served).toEqual(['a']);
    await waiting;
    await gc.yield();
    expect(gc.isAborted).toBe(true);
    await send({ name: 'b' });
    expect(served).toEqual(['a', 'b']);
  });

  it('runs what waits of a pool that is removed', async () => {
    await squeeze();
    const waiting = send({ name: 'a' });
    sched.removePool(POOL);
    await waiting;
    expect(served).toEqual(['a']);
  });

  it('lets urgent requests pass', async () => {
    await squeeze();
    await send({ name: 'a', flags: ReqFlag.NO_DELAY });
    expect(served).toEqual(['a']);
  });

  describe('and work in its background', () => {
    it('goes on when there is nothing else to do', async () => {
      const request = sched.request({ type: ReqType.GC, pool: POOL });
      for (let i = 0; i < 1000; i++) await request.yield();
      expect(request.isAborted).toBe(false);
      request.end();
    });

    it('goes on sleeping while the xstream stops, until its owner ends it', async () => {
      const request = sched.request({ type: ReqType.SCRUB, pool: POOL });
      let isAwake = false;
      sched.stop();
      const sleeping = request.sleep(1000).then(() => (isAwake = true));
      await turns();
      expect(isAwake).toBe(false);
      request.abort();
      await sleeping;
    });

    it('sleeps until its time, until it is woken, or until it is told to end', async () => {
      const events: string[] = [];
      const sleeper = sched.run({ type: ReqType.SCRUB, pool: POOL, name: 'a sleeper' }, async (request) => {
        while (!request.isAborted) {
          await request.sleep(1000);
          events.push('awake');
        }
      });
      clock.advance(999);
      await turns();
      expect(events).toEqual([]);
      clock.advance(1);
      await turns();
      expect(events).toHaveLength(1);
      sleeper.wakeup();
      await turns();
      expect(events).toHaveLength(2);
      await sleeper.wait(true);
      expect(events).toHaveLength(3);
    });

    it('is waited for although it fails', async () => {
      const failing = sched.run({ type: ReqType.GC, pool: POOL, name: 'a failure' }, () => Promise.reject(new Error('no')));
      await failing.wait();
    });

    it('ends while it waits for its share', async () => {
      await squeeze();
      const request = sched.request({ type: ReqType.SCRUB, pool: POOL });
      let isOver = false;
      const turn = request.yield().then(() => (isOver = true));
      await turns();
      expect(isOver).toBe(false);
      request.abort();
      await turn;
    });

    it('waits for one thing at a time', async () => {
      const request = sched.request({ type: ReqType.GC, pool: POOL });
      const turn = request.yield();
      expect(() => request.yield()).toThrow('one thing at a time');
      await turn;
    });

    it('is told how short space is', async () => {
      const request = sched.request({ type: ReqType.GC, pool: POOL });
      expect(request.spaceCheck()).toBe(0);
      freePercent = 12;
      clock.advance(2000);
      expect(request.spaceCheck()).toBe(3);
      expect(sched.request({ type: ReqType.ANONYM }).spaceCheck()).toBe(0);
    });

    it('counts as reclaiming space until it ends, and not while it waits for others', async () => {
      const gc = await squeeze();
      const waiting = send({ name: 'a' });
      let answer: (() => void) | undefined;
      const asked = gc.whileAsleep(new Promise<void>((resolve) => (answer = resolve)));
      clock.advance(1);
      await waiting;
      answer?.();
      await asked;
      const second = send({ name: 'b' });
      await turns();
      expect(served).toEqual(['a']);
      gc.end();
      clock.advance(1);
      await second;
    });
  });
});
