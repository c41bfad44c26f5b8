import { Hlc } from '@daos/common';
import { ManualClock, until } from '@daos/gurt/testing';

import { cartListen, SELF_TEST_START, SELF_TEST_STATUS, selfTestRun, serveSelfTest, type CartContext } from '../src/index.js';
import { SELF_TEST_CLOSE_SESSION, SELF_TEST_DATA, SELF_TEST_OPEN_SESSION } from '../src/self_test/rpc.js';

const TO = { rank: 0, tag: 0 };
const PLAN = { sendBytes: 10, replyBytes: 20, repetitions: 5, inFlight: 2, randomize: false, endpoints: [TO] };

/** A test ends when its status has not been queried for this long. */
const UNASKED_MS = 10_000;

describe('a context that serves self-tests', () => {
  let context: CartContext;
  let clock: ManualClock;

  beforeEach(async () => {
    context = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 0, hlc: new Hlc() });
    clock = new ManualClock();
    serveSelfTest(context, UNASKED_MS, clock);
    context.setGroup([{ rank: 0, uri: context.uri }]);
  });
  afterEach(() => context.close());

  it('sends back as much as the session says, and nothing without one', async () => {
    const { output } = await context.call(TO, SELF_TEST_OPEN_SESSION, { sendBytes: 3, replyBytes: 200_000 });
    const reply = await context.call(TO, SELF_TEST_DATA, output, { data: [Buffer.from('abc')] });
    expect(reply.data.length).toBe(200_000);
    await expect(context.call(TO, SELF_TEST_DATA, output, { data: [Buffer.from('ab')] })).rejects.toMatchObject({ der: 'PROTO' });
    await context.call(TO, SELF_TEST_CLOSE_SESSION, output);
    await expect(context.call(TO, SELF_TEST_DATA, output, { data: [Buffer.from('abc')] })).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('refuses what no message can carry, and what would take too much memory', async () => {
    await expect(context.call(TO, SELF_TEST_OPEN_SESSION, { sendBytes: 0, replyBytes: 2 ** 30 })).rejects.toMatchObject({ der: 'INVAL' });
    for (const plan of [
      { ...PLAN, replyBytes: 64 << 20, inFlight: 5 },
      { ...PLAN, endpoints: [] },
      { ...PLAN, inFlight: 0 },
    ]) {
      await expect(context.call(TO, SELF_TEST_START, plan)).rejects.toMatchObject({ der: 'INVAL' });
    }
  });

  it('tells a result once', async () => {
    const { output } = await context.call(TO, SELF_TEST_START, PLAN);
    let result;
    while (!result)
      ({
        output: { result },
      } = await context.call(TO, SELF_TEST_STATUS, output));
    expect(result).toMatchObject({ calls: 5, failures: 0 });
    await expect(context.call(TO, SELF_TEST_STATUS, output)).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('ends a test when nobody asks for it any more', async () => {
    const { output } = await context.call(TO, SELF_TEST_START, { ...PLAN, repetitions: 100_000_000 });
    const isOver = async () => (await context.call(TO, SELF_TEST_STATUS, output)).output.result !== undefined;
    for (let queries = 0; queries < 5; queries++) {
      clock.advance(UNASKED_MS - 1);
      expect(await isOver()).toBe(false);
      expect(clock.pendingMs).toEqual([UNASKED_MS]);
    }
    clock.advance(UNASKED_MS);
    await expect(until(isOver)).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('sends no more calls than there are, however many may be in flight', async () => {
    expect(await selfTestRun(context, { ...PLAN, inFlight: 1000 })).toMatchObject({ calls: 5, failures: 0 });
  });

  it('ends with DER_CANCELED when it is told to', async () => {
    const stop = new AbortController();
    const run = selfTestRun(context, { ...PLAN, repetitions: 1_000_000 }, { signal: stop.signal });
    setTimeout(() => stop.abort(), 20);
    await expect(run).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('lets others work though all of its calls fail at once', async () => {
    const stop = new AbortController();
    const run = selfTestRun(
      context,
      { ...PLAN, sendBytes: 0, replyBytes: 0, repetitions: 1_000_000, endpoints: [{ rank: 9, tag: 0 }] },
      { signal: stop.signal },
    );
    setTimeout(() => stop.abort(), 20);
    await expect(run).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('ends with DER_CANCELED when it is told to before its sessions are open', async () => {
    const stop = new AbortController();
    const run = selfTestRun(context, PLAN, { signal: stop.signal });
    stop.abort();
    await expect(run).rejects.toMatchObject({ der: 'CANCELED' });
  });
});
