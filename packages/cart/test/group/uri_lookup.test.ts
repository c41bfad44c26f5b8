import { seededRandom } from '@daos/gurt';

import { cartClient, URI_LOOKUP, type CartContext } from '../../src/index.js';
import { ECHO, startServer } from '../helpers.js';

const INPUT = { text: 'found', replyBytes: 0 };

describe('URI query', () => {
  let servers: CartContext[];
  const clients: CartContext[] = [];

  beforeAll(async () => {
    servers = await Promise.all([0, 1, 2].map((rank) => startServer({ rank })));
    const members = servers.map((server, rank) => ({ rank, uri: server.uri }));
    for (const server of servers) server.setGroup(members, 1);
    servers[0]?.group.secondaryCreate('pool').modify({ op: 'add', version: 1, ranks: [5], primaryRanks: [2] });
  });

  afterEach(async () => {
    await Promise.all(clients.splice(0).map((client) => client.close()));
  });

  afterAll(async () => {
    await Promise.all(servers.map((server) => server.close()));
  });

  function uriOf(rank: number): string {
    return servers[rank]?.uri ?? '';
  }

  /** A client that knows these ranks; `closed` ones are where nobody listens. */
  function clientKnowing(ranks: number[], closed: number[] = []): CartContext {
    const client = cartClient({ random: { ...seededRandom(1), below: (bound) => 1 % bound } });
    client.setGroup([
      ...ranks.map((rank) => ({ rank, uri: uriOf(rank) })),
      ...closed.map((rank) => ({ rank, uri: `ofi+tcp://127.0.0.1:${rank}` })),
    ]);
    clients.push(client);
    return client;
  }

  it('an engine answers for every rank and tag', async () => {
    const client = clientKnowing([0]);
    for (const rank of [0, 1, 2]) {
      const port = Number(/\d+$/.exec(uriOf(rank))?.[0]);
      for (const tag of [0, 1, 7]) {
        const { output } = await client.call({ rank: 0, tag: 0 }, URI_LOOKUP, { group: client.group.id, rank, tag });
        expect(output.uri).toBe(`ofi+tcp://127.0.0.1:${port + tag}`);
      }
    }
  });

  it('an engine answers in the ranks of a secondary group', async () => {
    const { output } = await clientKnowing([0]).call({ rank: 0, tag: 0 }, URI_LOOKUP, { group: 'pool', rank: 5, tag: 0 });
    expect(output.uri).toBe(uriOf(2));
  });

  it('an engine answers DER_INVAL for an unknown group and a tag that no rank has, DER_OOG for an unknown rank', async () => {
    const client = clientKnowing([0]);
    const ask = (group: string, rank: number, tag: number) => client.call({ rank: 0, tag: 0 }, URI_LOOKUP, { group, rank, tag });
    await expect(ask('other', 0, 0)).rejects.toMatchObject({ der: 'INVAL' });
    await expect(ask(client.group.id, 0, 128)).rejects.toMatchObject({ der: 'INVAL' });
    await expect(ask(client.group.id, 9, 0)).rejects.toMatchObject({ der: 'OOG' });
    await expect(ask('pool', 0, 0)).rejects.toMatchObject({ der: 'OOG' });
  });

  it('a client calls a rank that it was not told of, and remembers it', async () => {
    const client = clientKnowing([0]);
    const calls = Array.from({ length: 20 }, () => client.call({ rank: 2, tag: 0 }, ECHO, INPUT));
    for (const { output } of await Promise.all(calls)) expect(output.text).toBe('found');
    expect(client.groupMembers()).toEqual([
      { rank: 0, uri: uriOf(0) },
      { rank: 2, uri: uriOf(2) },
    ]);
  });

  it('a client asks further members when the first does not answer, up to ten', async () => {
    // Both begin behind rank 0, the only one that answers.
    const nine = clientKnowing(
      [0],
      Array.from({ length: 9 }, (_, i) => i + 3),
    );
    expect((await nine.call({ rank: 1, tag: 0 }, ECHO, INPUT)).output.text).toBe('found');
    const fifteen = clientKnowing(
      [0],
      Array.from({ length: 15 }, (_, i) => i + 3),
    );
    await expect(fifteen.call({ rank: 1, tag: 0 }, ECHO, INPUT)).rejects.toMatchObject({
      der: 'OOG',
      message: expect.stringContaining('none of the 10 members'),
    });
  });

  it('a client fails with DER_OOG when no member knows the rank, and when it knows no member', async () => {
    await expect(clientKnowing([0, 1]).call({ rank: 9, tag: 0 }, ECHO, INPUT)).rejects.toMatchObject({ der: 'OOG' });
    await expect(clientKnowing([]).call({ rank: 9, tag: 0 }, ECHO, INPUT)).rejects.toMatchObject({ der: 'OOG' });
  });

  it('a call that waits for a lookup ends at its deadline and when aborted', async () => {
    const client = clientKnowing([0]);
    client.setFaultHook({ faultAt: ({ opcode }) => (opcode === URI_LOOKUP.opcode ? { action: 'drop' } : undefined) });
    await expect(client.call({ rank: 1, tag: 0 }, ECHO, INPUT, { timeoutMs: 40 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    const controller = new AbortController();
    const aborted = client.call({ rank: 1, tag: 0 }, ECHO, INPUT, { signal: controller.signal });
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('an engine does not ask: what is not in its group is DER_OOG at once', async () => {
    const asked: number[] = [];
    servers[1]?.setFaultHook({ faultAt: ({ opcode }) => void asked.push(opcode) });
    await expect(servers[1]?.call({ rank: 9, tag: 0 }, ECHO, INPUT)).rejects.toMatchObject({ der: 'OOG' });
    expect(asked.filter((opcode) => opcode === URI_LOOKUP.opcode)).toEqual([]);
  });

  it('removing a rank fails RPCs to it at once', async () => {
    const server = servers[1];
    server?.group.setSelf(1, 0);
    server?.group.modify({ op: 'remove', version: 2, ranks: [2] });
    await expect(server?.call({ rank: 2, tag: 0 }, ECHO, INPUT)).rejects.toMatchObject({ der: 'OOG' });
  });
});
