import { until } from '@daos/gurt/testing';

import { defineRpc, f, type CartContext } from '../../src/index.js';
import { INBOUND_BYTES_MAX, INLINE_BYTES_MAX } from '../../src/limits.js';
import { clientOf, startServer, SUM } from '../helpers.js';

const MIB = 1024 * 1024;

/** Hands its data on to another rank, as the leader of a write does, and answers when that has. */
const FORWARD = defineRpc({ name: 'FORWARD', module: 0xf2, version: 1, index: 20, request: { to: f.u32 }, reply: { sum: f.int } });
/** Answers when the test says so. */
const HOLD = defineRpc({ name: 'HOLD', module: 0xf2, version: 1, index: 21, request: {}, reply: {} });

async function startPair(bulkBudgetBytes: number): Promise<[CartContext, CartContext]> {
  const one = await startServer({ rank: 0, bulkBudgetBytes });
  const two = await startServer({ rank: 1, bulkBudgetBytes });
  for (const engine of [one, two]) {
    engine.setGroup([
      { rank: 0, uri: one.uri },
      { rank: 1, uri: two.uri },
    ]);
    engine.handle(FORWARD, async (request) => {
      const data = await request.data();
      // the others have theirs by then
      await new Promise((resolve) => setTimeout(resolve, 50));
      const { output } = await engine.call({ rank: request.input.to, tag: 0 }, SUM, {}, { data: [data] });
      return { output: { sum: output.sum } };
    });
  }
  return [one, two];
}

describe('requests of engines', () => {
  it('find memory for their data while clients have taken all of theirs on both ends', async () => {
    const [one, two] = await startPair(2 * MIB);
    const client = clientOf(one);
    client.setGroup(one.groupMembers());
    const data = [Buffer.alloc(MIB, 1)];
    const calls = Array.from({ length: 12 }, (_, i) => client.call({ rank: i % 2, tag: 0 }, FORWARD, { to: 1 - (i % 2) }, { data }));
    for (const { output } of await Promise.all(calls)) expect(output.sum).toBe(MIB);
    expect([one.bulkBytes, two.bulkBytes]).toEqual([0, 0]);
    await Promise.all([client, one, two].map((context) => context.close()));
  });

  it('are read while those of clients hold so much that nothing more is read of them', async () => {
    const [one, two] = await startPair(2 * MIB);
    let release: () => void = () => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    one.handle(HOLD, () => released.then(() => ({ output: {} })));
    const client = clientOf(one, { inFlightMax: 4096 });
    const data = [Buffer.alloc(INLINE_BYTES_MAX)];
    const count = INBOUND_BYTES_MAX / INLINE_BYTES_MAX + 100;
    const held = Array.from({ length: count }, () => client.call({ rank: 0, tag: 0 }, HOLD, {}, { data }));
    await until(() => one.inboundBytes >= INBOUND_BYTES_MAX, 5);
    const late = clientOf(one).call({ rank: 0, tag: 0 }, SUM, {}, { timeoutMs: 200 });
    await expect(late).rejects.toMatchObject({ der: 'TIMEDOUT' });
    const { output } = await two.call({ rank: 0, tag: 0 }, SUM, {}, { data: [Buffer.alloc(1000, 1)] });
    expect(output.sum).toBe(1000);
    release();
    await Promise.all(held);
    expect(one.inboundBytes).toBe(0);
    await Promise.all([client, one, two].map((context) => context.close()));
  });
});
