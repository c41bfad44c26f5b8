import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DaosError } from '@daos/common';
import { configureLogging } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { FrameFlag, FrameType } from '../src/wire/frame.js';
import { cartClient, defineOneWayRpc, defineRpc, f, INLINE_BYTES_MAX, serve, type CartContext } from '../src/index.js';
import { clientOf, ECHO, MISSING, SLEEP, startServer, sumOf } from './helpers.js';
import { frameBytes, helloBytes, RawClient, requestBytes } from './raw_client.js';

const TO = { rank: 0, tag: 0 };
const NOTE = defineOneWayRpc({ name: 'NOTE', module: 0xf2, version: 1, index: 30, request: { text: f.str } });
const WAIT = defineRpc({
  name: 'WAIT',
  module: 0xf2,
  version: 1,
  index: 31,
  request: { ms: f.u32 },
  reply: {},
  features: { noTimeout: true },
});
const FIRST = defineRpc({
  name: 'FIRST',
  module: 0xf2,
  version: 1,
  index: 32,
  request: { n: f.u32 },
  reply: {},
  features: { queueFront: true },
});

/** What is logged while `run` runs. */
async function logged(run: () => Promise<void>): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'daos-cart-'));
  const file = join(dir, 'server.log');
  configureLogging({ mask: 'WARN', file });
  try {
    await run();
    return readFileSync(file, 'utf8');
  } finally {
    configureLogging({ mask: 'EMIT', file: '' });
    rmSync(dir, { recursive: true });
  }
}

describe('a one-way RPC', () => {
  let server: CartContext;
  let client: CartContext;
  let notes: string[];

  beforeEach(async () => {
    notes = [];
    server = await startServer();
    client = clientOf(server, { inFlightMax: 2 });
    server.handleOneWay(NOTE, async (request) => {
      notes.push(`${request.input.text} ${sumOf(await request.data())}`);
    });
  });

  afterEach(async () => {
    await client.close();
    await server.close();
  });

  it('is over when it is sent, and takes no room on the wire from others', async () => {
    const sleeping = client.call(TO, SLEEP, { ms: 100 });
    const calls = Array.from({ length: 50 }, (_, i) => client.call(TO, NOTE, { text: `${i}` }, { data: [Buffer.of(i)] }));
    for (const { output, data } of await Promise.all(calls)) expect([output, data.length]).toEqual([undefined, 0]);
    await until(() => notes.length === 50);
    expect(notes).toEqual(Array.from({ length: 50 }, (_, i) => `${i} ${i}`));
    expect((await client.call(TO, ECHO, { text: 'on', replyBytes: 0 })).output.text).toBe('on');
    await sleeping;
  });

  it('carries what its data were when it was called, whatever becomes of them', async () => {
    const data = Buffer.alloc(INLINE_BYTES_MAX);
    for (const value of [1, 2, 3]) await client.call(TO, NOTE, { text: '' }, { data: [data.fill(value)] });
    data.fill(0);
    await until(() => notes.length === 3);
    expect(notes).toEqual([1, 2, 3].map((value) => ` ${value * INLINE_BYTES_MAX}`));
  });

  it('fails when it cannot be sent', async () => {
    const lost = clientOf(server);
    await server.close();
    await expect(lost.call(TO, NOTE, { text: '' })).rejects.toMatchObject({ der: 'UNREACH' });
    await lost.close();
  });

  it('carries no more data than fits in its frame', async () => {
    await expect(client.call(TO, NOTE, { text: '' }, { data: [Buffer.alloc(INLINE_BYTES_MAX + 1)] })).rejects.toMatchObject({
      der: 'OVERFLOW',
    });
    await client.call(TO, NOTE, { text: 'full' }, { data: [Buffer.alloc(INLINE_BYTES_MAX)] });
    await until(() => notes.length === 1);
  });

  it('must not be replied to: DER_PROTO at registration, and in the log when a handler does', async () => {
    expect(() => serve(NOTE, () => ({ output: undefined }))).toThrow(expect.objectContaining({ der: 'PROTO' }));
    const replying = defineOneWayRpc({ name: 'REPLYING', module: 0xf2, version: 1, index: 33, request: {} });
    const failing = defineOneWayRpc({ name: 'FAILING', module: 0xf2, version: 1, index: 34, request: {} });
    let served = 0;
    const reply: () => void = () => {
      served++;
      return { output: {} };
    };
    server.handleOneWay(replying, reply);
    server.handleOneWay(failing, () => {
      served++;
      throw new DaosError('NOSPACE', 'the disk is full');
    });
    const text = await logged(async () => {
      await client.call(TO, replying, {});
      await client.call(TO, failing, {});
      await until(() => served === 2 && server.serving === 0);
    });
    expect(text).toMatch(/REPLYING from .* failed: DER_PROTO.*its handler replied/);
    expect(text).toMatch(/FAILING from .* failed: DER_NOSPACE.*the disk is full/);
  });

  it('is refused with DER_PROTO when the sides do not agree that it is one', async () => {
    const peer = await RawClient.connect(server);
    peer.send(helloBytes());
    await peer.frame();
    peer.send(requestBytes(NOTE, { text: 'reply!' }));
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.REPLY, value: -1014 });
    const withFlags = (flags: number): Buffer =>
      frameBytes(ECHO.request.encode({ text: 'x', replyBytes: 0 }), Buffer.alloc(0), (header) => {
        header.type = FrameType.REQUEST;
        header.opcode = ECHO.opcode;
        header.rpcId = flags;
        header.flags = flags | FrameFlag.NO_TIMEOUT;
      });
    peer.send(withFlags(FrameFlag.NO_REPLY), withFlags(0x80), withFlags(0));
    expect((await peer.frame()).header).toMatchObject({ rpcId: 0x80, value: -1014 });
    expect((await peer.frame()).header).toMatchObject({ rpcId: 0, value: 0 });
    expect(notes).toEqual([]);
    peer.close();
  });
});

describe('features of an RPC', () => {
  it('no timeout: outlives the deadline of the context, and ends when the rank leaves the group', async () => {
    const server = await startServer();
    server.handle(WAIT, async ({ input }) => {
      await new Promise((resolve) => setTimeout(resolve, input.ms).unref());
      return { output: {} };
    });
    const client = clientOf(server, { timeoutMs: 30 });
    await expect(client.call(TO, SLEEP, { ms: 200 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect((await client.call(TO, WAIT, { ms: 200 })).output).toEqual({});
    expect((await client.call(TO, WAIT, { ms: 200 }, { timeoutMs: 1 })).output).toEqual({});
    const evicted = expect(client.call(TO, WAIT, { ms: 60_000 })).rejects.toMatchObject({ der: 'OOG' });
    await until(() => server.serving === 1);
    client.group.rankRemove(0);
    await evicted;
    await client.close();
    await server.close();
  });

  it('queue front: overtakes the calls that wait for room on the wire', async () => {
    const server = await startServer();
    const order: string[] = [];
    let release: () => void = () => undefined;
    const gate = new Promise<void>((resolve) => (release = resolve));
    server.handle(MISSING, () => gate.then(() => ({ output: {} })));
    server.handle(FIRST, ({ input }) => {
      order.push(`first ${input.n}`);
      return { output: {} };
    });
    server.handle(WAIT, ({ input }) => {
      order.push(`wait ${input.ms}`);
      return { output: {} };
    });
    const client = clientOf(server, { inFlightMax: 1 });
    const calls: Promise<unknown>[] = [client.call(TO, MISSING, {})];
    await until(() => server.serving === 1);
    for (const ms of [1, 2, 3]) calls.push(client.call(TO, WAIT, { ms }));
    calls.push(client.call(TO, FIRST, { n: 1 }));
    release();
    await Promise.all(calls);
    expect(order).toEqual(['first 1', 'wait 1', 'wait 2', 'wait 3']);
    await client.close();
    await server.close();
  });

  it('a handler that answers nothing where a reply is due: DER_NOREPLY', async () => {
    const server = await startServer();
    const nothing = (): { output: Record<string, never> } => JSON.parse('{}').reply;
    server.handle(MISSING, nothing);
    server.handle(WAIT, () => Promise.resolve(nothing()));
    const client = clientOf(server);
    await expect(client.call(TO, MISSING, {})).rejects.toMatchObject({ der: 'NOREPLY' });
    await expect(client.call(TO, WAIT, { ms: 0 })).rejects.toMatchObject({ der: 'NOREPLY' });
    expect(server.serving).toBe(0);
    await client.close();
    await server.close();
  });
});

describe('the timeout of a context', () => {
  it('holds for calls without one of their own, and can be set', async () => {
    const server = await startServer();
    const client = clientOf(server);
    client.setTimeout(40);
    await expect(client.call(TO, SLEEP, { ms: 2000 })).rejects.toMatchObject({
      der: 'TIMEDOUT',
      message: expect.stringContaining('40 ms'),
    });
    expect((await client.call(TO, SLEEP, { ms: 100 }, { timeoutMs: 20_000 })).output).toEqual({});
    await client.close();
    await server.close();
  });

  it.each([
    ['0.03', 'within 30 ms'],
    ['0', undefined],
    ['-1', undefined],
    ['soon', undefined],
  ])('is %s s when the environment says so, if that is a time', async (seconds, failure) => {
    process.env['CRT_TIMEOUT'] = seconds;
    const server = await startServer();
    const client = clientOf(server);
    delete process.env['CRT_TIMEOUT'];
    try {
      const call = client.call(TO, SLEEP, { ms: 200 });
      if (failure === undefined) await expect(call).resolves.toBeDefined();
      else await expect(call).rejects.toMatchObject({ der: 'TIMEDOUT', detail: expect.stringContaining(failure) as string });
    } finally {
      await client.close();
      await server.close();
    }
  });

  it('throws DER_INVAL for a timeout that is not above 0', async () => {
    const client = cartClient();
    for (const timeoutMs of [0, -1, Number.NaN]) {
      expect(() => client.setTimeout(timeoutMs)).toThrow(expect.objectContaining({ der: 'INVAL' }));
    }
    await client.close();
  });
});

describe('a fault hook', () => {
  it('drops, delays and fails requests by opcode and rank', async () => {
    const server = await startServer();
    const client = clientOf(server);
    const points: string[] = [];
    client.setFaultHook({
      faultAt({ stage, opcode, rank, tag }) {
        points.push(`${stage} ${rank} ${tag}`);
        if (opcode === SLEEP.opcode) return { action: 'drop' };
        if (opcode === MISSING.opcode) return { action: 'fail', error: new DaosError('HG', 'as the hook said') };
        return { action: 'delay', delayMs: 50 };
      },
    });
    await expect(client.call(TO, SLEEP, { ms: 0 }, { timeoutMs: 40 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    await expect(client.call(TO, MISSING, {})).rejects.toMatchObject({ der: 'HG', detail: 'as the hook said' });
    const start = performance.now();
    expect((await client.call(TO, ECHO, { text: 'late', replyBytes: 0 })).output.text).toBe('late');
    expect(performance.now() - start).toBeGreaterThanOrEqual(49);
    expect(points).toEqual(['request 0 0', 'request 0 0', 'request 0 0']);
    client.setFaultHook(undefined);
    expect((await client.call(TO, SLEEP, { ms: 0 })).output).toEqual({});
    await client.close();
    await server.close();
  });

  it('leaves no call unsettled when the context is closed', async () => {
    const server = await startServer();
    const client = clientOf(server);
    client.setFaultHook({
      faultAt: ({ opcode }) => (opcode === ECHO.opcode ? { action: 'delay', delayMs: 60_000 } : { action: 'drop' }),
    });
    const calls = [
      client.call(TO, ECHO, { text: 'x', replyBytes: 0 }),
      client.call(TO, SLEEP, { ms: 0 }),
      client.call(TO, WAIT, { ms: 0 }),
    ];
    const ended = Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ der: 'CANCELED' })));
    await client.close();
    await ended;
    await server.close();
  });

  it('drops, delays and fails replies, after the handler has run', async () => {
    let served = 0;
    const server = await startServer({
      faultHook: {
        faultAt({ stage, opcode, rank }) {
          if (stage !== 'reply' || rank !== undefined) return undefined;
          served++;
          if (opcode === SLEEP.opcode) return { action: 'drop' };
          if (opcode === MISSING.opcode) return { action: 'fail', error: new DaosError('NOMEM', 'as the hook said') };
          return { action: 'delay', delayMs: 50 };
        },
      },
    });
    server.handle(MISSING, () => ({ output: {} }));
    const client = clientOf(server);
    await expect(client.call(TO, SLEEP, { ms: 0 }, { timeoutMs: 1000 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    await expect(client.call(TO, MISSING, {})).rejects.toMatchObject({ der: 'NOMEM', detail: 'as the hook said' });
    const start = performance.now();
    const { output, data } = await client.call(TO, ECHO, { text: 'late', replyBytes: 0 }, { data: [Buffer.alloc(200_000, 9)] });
    expect([output.text, data.length, data[199_999]]).toEqual(['late', 200_000, 9]);
    expect(performance.now() - start).toBeGreaterThanOrEqual(49);
    expect(served).toBe(3);
    await until(() => server.serving === 0);
    expect(server.bulkBytes).toBe(0);
    await client.close();
    await server.close();
  });
});
