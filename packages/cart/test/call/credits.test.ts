import { until } from '@daos/gurt/testing';

import type { CartContext, CartOptions } from '../../src/index.js';
import { clientOf, MISSING, startServer } from '../helpers.js';

const TO = { rank: 0, tag: 0 };

describe('endpoint credits', () => {
  let server: CartContext;
  let clients: CartContext[];
  /** Calls that arrived and wait for `release`. */
  let waiting: (() => void)[];

  beforeEach(async () => {
    clients = [];
    waiting = [];
    server = await startServer();
    server.handle(MISSING, async () => {
      await new Promise<void>((resolve) => waiting.push(resolve));
      return { output: {} };
    });
  });

  afterEach(async () => {
    delete process.env['CRT_CREDIT_EP_CTX'];
    await Promise.all(clients.map((client) => client.close()));
    await server.close();
  });

  function connect(options: CartOptions = {}): CartContext {
    const client = clientOf(server, options);
    clients.push(client);
    return client;
  }

  /** Makes calls, lets them end one batch after the other, and returns how many were at the server in each. */
  async function batches(client: CartContext, calls: number, credits: number): Promise<number[]> {
    const all = Array.from({ length: calls }, () => client.call(TO, MISSING, {}));
    const sizes: number[] = [];
    for (let left = calls; left > 0;) {
      const due = Math.min(credits, left);
      await until(() => waiting.length >= due);
      sizes.push(waiting.length);
      left -= waiting.length;
      for (const end of waiting.splice(0)) end();
    }
    await Promise.all(all);
    return sizes;
  }

  it('are respected, and more requests than credits all complete', async () => {
    expect(await batches(connect({ inFlightMax: 3 }), 10, 3)).toEqual([3, 3, 3, 1]);
  });

  it('are set by the environment', async () => {
    process.env['CRT_CREDIT_EP_CTX'] = '2';
    expect(await batches(connect(), 5, 2)).toEqual([2, 2, 1]);
  });

  it('are the default when the environment has no number', async () => {
    process.env['CRT_CREDIT_EP_CTX'] = 'many';
    expect(await batches(connect(), 300, 256)).toEqual([256, 44]);
  });

  it('are off when they are 0', async () => {
    process.env['CRT_CREDIT_EP_CTX'] = '0';
    expect(await batches(connect(), 1000, 1000)).toEqual([1000]);
  });

  it('are of each client alone', async () => {
    const calls = [1, 2, 3]
      .map(() => connect({ inFlightMax: 1 }))
      .flatMap((client) => [client.call(TO, MISSING, {}), client.call(TO, MISSING, {})]);
    await until(() => waiting.length === 3);
    for (const end of waiting.splice(0)) end();
    await until(() => waiting.length === 3);
    for (const end of waiting.splice(0)) end();
    await Promise.all(calls);
  });
});
