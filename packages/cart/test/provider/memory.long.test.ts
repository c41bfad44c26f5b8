import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setImmediate, setTimeout } from 'node:timers/promises';

import { Hlc } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { cartClient, cartListen, type CartContext } from '../../src/index.js';
import { clientOf, ECHO } from '../helpers.js';
import { describeProviders } from './providers.js';

const MIB = 1024 * 1024;
/** More than kernels buffer, so that a stopped peer leaves a transfer unfinished. */
const LARGE = 48 * MIB;
const TO = { rank: 0, tag: 0 };
const SMALL_CALL = { text: '', replyBytes: 0 };

const isFilled = (bytes: Uint8Array, value: number) => Buffer.alloc(bytes.length, value).equals(bytes);

describeProviders('memory of a transfer', (where) => {
  let server: CartContext;
  let client: CartContext;
  let peer: ChildProcess;

  beforeEach(async () => {
    server = await cartListen({ ...where, port: 0, tag: 0, rank: 0, hlc: new Hlc() });
    peer = fork(new URL('peer_process.js', import.meta.url), [where.provider, where.host, server.uri]);
    const [uri] = (await once(peer, 'message')) as [string];
    client = cartClient();
    client.setGroup([{ rank: 0, uri }]);
  });
  afterEach(async () => {
    peer.kill('SIGKILL');
    await Promise.all([client.close(), server.close()]);
  });

  /** Fetches into a sink, and calls `interrupt` when the reply has begun. The sink is reused as soon as the call has failed. */
  async function interruptedFetch(interrupt: () => void, signal = new AbortController().signal) {
    const memory = Buffer.alloc(LARGE);
    const sink = () => (interrupt(), memory);
    const error = await client.call(TO, ECHO, { text: '', replyBytes: LARGE }, { sink, signal }).then(
      () => 'succeeded',
      (failure: unknown) => failure,
    );
    memory.fill(1);
    return { error, memory };
  }

  it('is not written after its call was aborted, and other calls go on', async () => {
    const stop = new AbortController();
    const fetched = interruptedFetch(() => queueMicrotask(() => stop.abort()), stop.signal);
    const other = await client.call(TO, ECHO, { text: '', replyBytes: MIB });
    const { error, memory } = await fetched;
    expect(error).toMatchObject({ der: 'CANCELED' });
    expect([isFilled(memory, 1), isFilled(other.data, 7)]).toEqual([true, true]);
  });

  it('is not written by a server that continues after the caller has given up', async () => {
    const stop = new AbortController();
    const { error, memory } = await interruptedFetch(() => {
      peer.kill('SIGSTOP');
      queueMicrotask(() => stop.abort());
    }, stop.signal);
    peer.kill('SIGCONT');
    await client.call(TO, ECHO, SMALL_CALL);
    expect(error).toMatchObject({ der: 'CANCELED' });
    expect(isFilled(memory, 1)).toBe(true);
  });

  it('returns to the caller when the server is killed', async () => {
    expect((await interruptedFetch(() => peer.kill('SIGKILL'))).error).toMatchObject({ der: 'HG' });
  });

  it('is not written by a client that continues after its timeout, while another request has the memory', async () => {
    let hasTimedOut = false;
    const ended = once(peer, 'message');
    server.handle(ECHO, async (request) => {
      if (request.input.text === 'peer') {
        await Promise.resolve(request.data(() => peer.kill('SIGSTOP'))).catch(() => (hasTimedOut = true));
        return { output: { text: '', dataLength: 0 } };
      }
      const data = await request.data();
      peer.kill('SIGCONT');
      await ended;
      await setTimeout(200);
      return { output: { text: String(isFilled(data, 2)), dataLength: 0 } };
    });
    peer.send({ sentBytes: 32 * MIB, replyBytes: 0, timeoutMs: 3000 });
    await until(() => hasTimedOut);
    const other = clientOf(server);
    expect((await other.call(TO, ECHO, SMALL_CALL, { data: [Buffer.alloc(32 * MIB, 2)] })).output.text).toBe('true');
    await other.close();
  });

  it('returns to the server when the client is killed during a request', async () => {
    const failure = new Promise((failed) =>
      server.handle(ECHO, async (request) => {
        await Promise.resolve(request.data(() => peer.kill('SIGKILL'))).then(() => failed('arrived'), failed);
        return { output: { text: '', dataLength: 0 } };
      }),
    );
    peer.send({ sentBytes: LARGE, replyBytes: 0, timeoutMs: 60_000 });
    expect(await failure).toMatchObject({ der: 'HG' });
    expect(server.bulkBytes).toBe(0);
  });

  it('stays lent while a stopped client can read the reply, and returns when that is killed', async () => {
    let state = 'unused';
    server.handle(ECHO, () => {
      peer.kill('SIGSTOP');
      state = 'lent';
      return { output: { text: '', dataLength: 0 }, data: [Buffer.alloc(LARGE)], onSent: () => (state = 'returned') };
    });
    peer.send({ sentBytes: 0, replyBytes: 0, timeoutMs: 60_000 });
    await until(() => state !== 'unused');
    await setTimeout(200);
    expect(state).toBe('lent');
    peer.kill('SIGKILL');
    await until(() => state === 'returned');
  });

  it('never shows a server what the caller has written to it after an abort', async () => {
    const seen: boolean[] = [];
    server.handle(ECHO, async (request) => {
      seen.push(isFilled(await request.data(), 3));
      return { output: { text: '', dataLength: 0 } };
    });
    client.setGroup([{ rank: 0, uri: server.uri }]);
    for (let turns = 0; seen.length < 5; turns++) {
      const [stop, data] = [new AbortController(), Buffer.alloc(3 * MIB, 3)];
      const call = client.call(TO, ECHO, SMALL_CALL, { data: [data], signal: stop.signal }).catch(() => data.fill(4));
      for (let turn = 0; turn < turns; turn++) await setImmediate();
      stop.abort();
      await call;
      await until(() => server.serving === 0, 1);
    }
    expect(seen).not.toContain(false);
  });
});
