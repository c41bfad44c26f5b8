import { until } from '@daos/gurt/testing';

import { cartClient, defineRpc, f, type CartContext } from '../../src/index.js';
import { clientOf, startServer } from '../helpers.js';
import { helloBytes, RawClient, requestBytes } from '../raw_client.js';

const LENT = defineRpc({ name: 'LENT', module: 0xf2, version: 1, index: 20, request: { bytes: f.u32, fill: f.u32 }, reply: {} });
const MIB = 1024 * 1024;

/** Lends the memory of each reply, and writes over it as soon as it comes back. */
class Lender {
  readonly back: number[] = [];
  lent = 0;

  constructor(server: CartContext) {
    server.handle(LENT, ({ input: { bytes, fill } }) => {
      const number = this.lent++;
      const memory = Buffer.alloc(bytes, fill);
      const onSent = (): void => {
        memory.fill(0xff);
        this.back.push(number);
      };
      return { output: {}, data: [memory], onSent };
    });
  }
}

/** The test's own limit ends it when the condition never comes. */
describe('the memory of a reply that is lent', () => {
  let server: CartContext;
  let lender: Lender;
  beforeEach(async () => {
    server = await startServer();
    lender = new Lender(server);
  });
  afterEach(() => server.close());

  it.each([100, 64 * 1024, 4 * MIB])('comes back once, when nothing reads it any more: %d bytes', async (bytes) => {
    const client = clientOf(server);
    try {
      const replies = await Promise.all(Array.from({ length: 12 }, (_, fill) => client.call({ rank: 0, tag: 0 }, LENT, { bytes, fill })));
      replies.forEach(({ data }, fill) => expect(Buffer.compare(data, Buffer.alloc(bytes, fill))).toBe(0));
      await until(() => lender.back.length === 12);
      expect([...lender.back].sort((a, b) => a - b)).toEqual(Array.from({ length: 12 }, (_, i) => i));
    } finally {
      await client.close();
    }
  });

  it('comes back from a peer that does not read, when that is gone', async () => {
    const peer = await RawClient.connect(server);
    peer.send(helloBytes());
    await peer.frame();
    peer.socket.pause();
    peer.send(requestBytes(LENT, { bytes: 16 * MIB, fill: 1 }, undefined, 0, 60_000));
    await until(() => lender.lent > 0);
    expect(lender.back).toEqual([]);
    peer.close();
    await until(() => lender.back.length === lender.lent);
  });

  it('comes back when a fault keeps the reply from its caller', async () => {
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: server.uri }]);
    server.setFaultHook({ faultAt: ({ stage }) => (stage === 'reply' ? { action: 'drop' } : undefined) });
    try {
      await expect(client.call({ rank: 0, tag: 0 }, LENT, { bytes: MIB, fill: 1 }, { timeoutMs: 300 })).rejects.toThrow('DER_TIMEDOUT');
      expect(lender.back).toEqual([0]);
    } finally {
      await client.close();
    }
  });
});
