import { DaosError, Hlc } from '@daos/common';
import { until } from '@daos/gurt/testing';

import {
  cartClient,
  cartListen,
  defineOneWayRpc,
  defineRpc,
  f,
  type CartContext,
  type CollectiveOptions,
  type CorpcOps,
  type RpcRequest,
  type TreeTopology,
} from '../src/index.js';
import { collectiveForm } from '../src/collective/corpc.js';
import { startServer, sumOf } from './helpers.js';

const COUNT = defineRpc({
  name: 'COUNT',
  module: 0xf2,
  version: 1,
  index: 20,
  request: { text: f.str },
  reply: { ranks: f.array(f.u32), bytes: f.int },
});
const COLLECT = defineRpc({ name: 'COLLECT', module: 0xf2, version: 1, index: 25, request: {}, reply: { nodes: f.u32 } });
interface Reply {
  readonly ranks: readonly number[];
  readonly bytes: number;
}

const TOPOLOGIES: [string, TreeTopology][] = [
  ['flat', { type: 'flat' }],
  ['k-ary', { type: 'kary', ratio: 2 }],
  ['k-nomial', { type: 'knomial', ratio: 2 }],
];

const RANKS = [0, 1, 2, 3, 4, 5, 6];

describe('a collective RPC', () => {
  let servers: CartContext[];
  /** What each rank does besides answering, by rank. */
  let behaviour: Map<number, (request: RpcRequest<{ text: string }>) => void>;
  let ops: Map<number, CorpcOps<{ text: string }, Reply>>;
  let handled: { rank: number; srcRank: number | undefined; text: string; version: number }[];
  let postReplied: number[];

  beforeAll(async () => {
    servers = await Promise.all(RANKS.map((rank) => startServer({ rank })));
    servers.forEach((server, rank) => {
      register(server, rank);
      registerCollect(server, rank);
    });
  });

  beforeEach(() => {
    handled = [];
    postReplied = [];
    behaviour = new Map();
    ops = new Map();
    resetGroups();
  });

  afterAll(async () => {
    await Promise.all(servers.map((server) => server.close()));
  });

  function register(server: CartContext, rank: number): void {
    server.handleCollective(
      COUNT,
      async (request) => {
        const bytes = sumOf(await request.data());
        handled.push({ rank, srcRank: request.srcRank, text: request.input.text, version: server.groupVersion });
        behaviour.get(rank)?.(request);
        return { output: { ranks: [rank], bytes } };
      },
      {
        aggregate: (source, result) =>
          ops.get(rank)?.aggregate?.(source, result) ?? { ranks: [...result.ranks, ...source.ranks], bytes: result.bytes + source.bytes },
        preForward: (request) => ops.get(rank)?.preForward?.(request),
        postReply: () => postReplied.push(rank),
      },
    );
  }

  function registerCollect(server: CartContext, rank: number): void {
    server.handleCollective(COLLECT, () => ({ output: { nodes: 1 }, data: [Buffer.from([rank])] }), {
      aggregate: (source, result) => ({ nodes: source.nodes + result.nodes }),
      aggregateData: (source, result) => Buffer.concat([result, source]),
    });
  }

  function resetGroups(): void {
    const members = servers.map((server, rank) => ({ rank, uri: server.uri }));
    for (const server of servers) {
      server.setFaultHook(undefined);
      server.setGroup(members, 10);
    }
  }

  function at(rank: number): CartContext {
    const server = servers[rank];
    if (!server) throw new Error(`no rank ${rank}`);
    return server;
  }

  /** What a call that its root gave up has left on its way is there before this ends, and no later test counts it. */
  async function arrived(root: number, options: CollectiveOptions = {}): Promise<void> {
    resetGroups();
    await at(root).collective(COUNT, { text: '' }, options);
  }

  const sorted = (ranks: readonly number[] | undefined): number[] => [...(ranks ?? [])].sort((a, b) => a - b);
  const handledRanks = (): number[] => sorted(handled.map(({ rank }) => rank));

  describe.each(TOPOLOGIES)('over a %s tree', (_, topology) => {
    it.each([0, 3, 6])('from rank %i reaches all and combines all replies', async (root) => {
      const { output } = await at(root).collective(COUNT, { text: 'hello' }, { topology });
      expect(sorted(output?.ranks)).toEqual(RANKS);
      expect(handledRanks()).toEqual(RANKS);
      expect(new Set(handled.map(({ text, srcRank }) => `${text} from ${srcRank}`))).toEqual(new Set([`hello from ${root}`]));
    });

    it('leaves out the exclusion list, the root included', async () => {
      const { output } = await at(3).collective(COUNT, { text: '' }, { topology, filterRanks: [3, 5] });
      expect(sorted(output?.ranks)).toEqual([0, 1, 2, 4, 6]);
      expect(handledRanks()).toEqual([0, 1, 2, 4, 6]);
    });

    it('reaches only the ranks of an inverted filter', async () => {
      const { output } = await at(3).collective(COUNT, { text: '' }, { topology, filterRanks: [6, 1], filterInvert: true });
      expect(sorted(output?.ranks)).toEqual([1, 6]);
      expect(handledRanks()).toEqual([1, 6]);
    });

    it.each([10, 300_000])('carries bulk data of %i bytes through the tree', async (length) => {
      const { output } = await at(2).collective(COUNT, { text: '' }, { topology, data: [Buffer.alloc(length - 1, 1), Buffer.of(4)] });
      expect(output?.bytes).toBe((length + 3) * RANKS.length);
      expect(servers.map((server) => server.bulkBytes)).toEqual(RANKS.map(() => 0));
    });

    it('shows the root an error of one leaf, after all others were reached', async () => {
      behaviour.set(6, () => {
        throw new DaosError('NOSPACE', 'rank 6 is full');
      });
      await expect(at(0).collective(COUNT, { text: '' }, { topology })).rejects.toMatchObject({ der: 'NOSPACE', detail: 'rank 6 is full' });
      expect(handledRanks()).toEqual(RANKS);
    });

    it('fails at the caller with DER_GRPVER after a version mismatch on one node', async () => {
      at(6).setGroup(at(6).groupMembers(), 11);
      await expect(at(0).collective(COUNT, { text: '' }, { topology })).rejects.toMatchObject({ der: 'GRPVER' });
    });

    it('ends in time with DER_TIMEDOUT when one rank does not answer', async () => {
      at(6).setFaultHook({ faultAt: ({ stage }) => (stage === 'reply' ? { action: 'drop' } : undefined) });
      await expect(at(0).collective(COUNT, { text: '' }, { topology, timeoutMs: 100 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
      await arrived(0, { topology });
    });
  });

  it('brings the data of all replies back, combined on their way', async () => {
    const { output, data } = await at(2).collective(COLLECT, {}, { topology: { type: 'kary', ratio: 2 } });
    expect(output).toEqual({ nodes: RANKS.length });
    expect([...data].sort()).toEqual(RANKS);
  });

  it('answers nothing when it is for nobody', async () => {
    const { output } = await at(1).collective(COUNT, { text: '' }, { filterInvert: true });
    expect([output, handled]).toEqual([undefined, []]);
  });

  it('lets a node change its group before the request is sent on', async () => {
    for (const rank of [1, 2, 3, 4, 5, 6]) {
      const server = at(rank);
      ops.set(rank, { preForward: () => server.setGroup(server.groupMembers(), 12) });
    }
    at(0).setGroup(at(0).groupMembers(), 12);
    const { output } = await at(0).collective(COUNT, { text: '' }, { topology: { type: 'kary', ratio: 2 } });
    expect(sorted(output?.ranks)).toEqual(RANKS);
    expect(handled.every(({ version }) => version === 12)).toBe(true);
  });

  it('does not go beyond a node whose pre-forward aborts, and the root sees why', async () => {
    ops.set(1, { preForward: () => Promise.reject(new DaosError('BUSY', 'not now')) });
    await expect(at(0).collective(COUNT, { text: '' }, { topology: { type: 'kary', ratio: 2 } })).rejects.toMatchObject({
      der: 'BUSY',
      detail: 'not now',
    });
    // Ranks 3 and 4 lie behind rank 1.
    expect(handledRanks()).toEqual([0, 1, 2, 5, 6]);
  });

  it('does not run the handler where forwarding failed, with failout', async () => {
    ops.set(1, { preForward: () => Promise.reject(new DaosError('BUSY')) });
    await expect(at(0).collective(COUNT, { text: '' }, { topology: { type: 'kary', ratio: 2 }, failout: true })).rejects.toMatchObject({
      der: 'BUSY',
    });
    expect(handledRanks()).toEqual([0, 2, 5, 6]);
  });

  it('tells every node but the root when it has replied', async () => {
    await at(2).collective(COUNT, { text: '' });
    while (postReplied.length < RANKS.length - 1) await new Promise((resolve) => setImmediate(resolve));
    expect(sorted(postReplied)).toEqual([0, 1, 3, 4, 5, 6]);
  });

  it('fails when combining fails', async () => {
    ops.set(0, {
      aggregate: () => {
        throw new DaosError('OVERFLOW', 'too many');
      },
    });
    await expect(at(0).collective(COUNT, { text: '' })).rejects.toMatchObject({ der: 'OVERFLOW' });
  });

  it('works in the ranks of a secondary group', async () => {
    for (const server of servers) {
      server.group.secondary('pool')?.destroy();
      server.group.secondaryCreate('pool').modify({ op: 'add', version: 3, ranks: [0, 1, 2], primaryRanks: [6, 4, 2] });
    }
    const { output } = await at(4).collective(COUNT, { text: '' }, { group: 'pool', filterRanks: [2] });
    expect(sorted(output?.ranks)).toEqual([4, 6]);
    expect(handled.every(({ srcRank }) => srcRank === 4)).toBe(true);
    await expect(at(0).collective(COUNT, { text: '' }, { group: 'pool' })).rejects.toMatchObject({ der: 'GRPVER' });
    at(6).group.secondary('pool')?.setVersion(4);
    await expect(at(4).collective(COUNT, { text: '' }, { group: 'pool' })).rejects.toMatchObject({ der: 'GRPVER' });
  });

  it('gives children the time that is left, so that no node waits longer than the root', async () => {
    at(1).setFaultHook({ faultAt: ({ stage }) => (stage === 'request' ? { action: 'drop' } : undefined) });
    await expect(at(0).collective(COUNT, { text: '' }, { topology: { type: 'kary', ratio: 2 }, timeoutMs: 100 })).rejects.toMatchObject({
      der: 'TIMEDOUT',
    });
    await until(() => at(1).serving === 0);
    await arrived(0, { topology: { type: 'kary', ratio: 2 } });
  });

  it('ends with DER_CANCELED when aborted', async () => {
    const controller = new AbortController();
    at(6).setFaultHook({
      faultAt: ({ stage }) => {
        if (stage === 'reply') controller.abort();
        return stage === 'reply' ? { action: 'drop' } : undefined;
      },
    });
    await expect(at(0).collective(COUNT, { text: '' }, { signal: controller.signal })).rejects.toMatchObject({ der: 'CANCELED' });
    await expect(at(0).collective(COUNT, { text: '' }, { signal: AbortSignal.abort() })).rejects.toMatchObject({ der: 'CANCELED' });
    await arrived(0);
  });

  it('throws DER_NO_PERM in a client', async () => {
    const client = cartClient();
    await expect(client.collective(COUNT, { text: '' })).rejects.toMatchObject({ der: 'NO_PERM' });
    await client.close();
  });

  it('throws DER_INVAL for a bad ratio and an unknown group, DER_OOG for a filtered rank outside, DER_UNREG when not registered', async () => {
    const call = (options: Parameters<CartContext['collective']>[2]) => at(0).collective(COUNT, { text: '' }, options);
    await expect(call({ topology: { type: 'kary', ratio: 65 } })).rejects.toMatchObject({ der: 'INVAL' });
    await expect(call({ group: 'nobody' })).rejects.toMatchObject({ der: 'INVAL' });
    await expect(call({ filterRanks: [1, 9], filterInvert: true })).rejects.toMatchObject({ der: 'OOG' });
    const other = defineRpc({ name: 'OTHER', module: 0xf2, version: 1, index: 21, request: {}, reply: {} });
    await expect(at(0).collective(other, {})).rejects.toMatchObject({ der: 'UNREG' });
    expect(handled).toEqual([]);
  });

  it('throws DER_GRPVER before the engine has its rank', async () => {
    const rankless = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, hlc: new Hlc() });
    rankless.handleCollective(COUNT, () => ({ output: { ranks: [], bytes: 0 } }));
    await expect(rankless.collective(COUNT, { text: '' })).rejects.toMatchObject({ der: 'GRPVER' });
    await rankless.close();
  });

  it('refuses one-way RPCs, and an opcode twice', () => {
    const oneWay = defineOneWayRpc({ name: 'ONE_WAY', module: 0xf2, version: 1, index: 22, request: {} });
    expect(() => collectiveForm(oneWay)).toThrow(expect.objectContaining({ der: 'INVAL' }));
    expect(() => register(at(0), 0)).toThrow(expect.objectContaining({ der: 'EXIST' }));
  });

  it('is refused with DER_INVAL or DER_PROTO when its header is malformed', async () => {
    const form = collectiveForm(COUNT);
    const scope = {
      groupId: at(0).group.id,
      groupVersion: 10,
      root: 0,
      topology: { type: 'flat' },
      filterRanks: [],
      filterInvert: false,
    } as const;
    const bytes = Buffer.from(form.request.encode({ scope, failout: false, input: { text: 'x' } }));
    expect(form.request.decode(bytes)).toEqual({ scope, failout: false, input: { text: 'x' } });
    for (let length = 0; length < bytes.length; length++) {
      expect(() => form.request.decode(bytes.subarray(0, length))).toThrow(expect.objectContaining({ der: 'PROTO' }));
    }
    const call = at(1).call({ rank: 0, tag: 0 }, form, { scope: { ...scope, groupId: 'nobody' }, failout: false, input: { text: 'x' } });
    await expect(call).rejects.toMatchObject({ der: 'INVAL' });
  });
});
