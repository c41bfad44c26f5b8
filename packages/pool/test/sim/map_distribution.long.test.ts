import type { CallOptions, Endpoint, RpcCaller, RpcDef } from '@daos/cart';
import { MapOp, poolMapBuild, poolMapExtend, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { SimRpc, Simulation, type SimRpcMessage } from '@daos/simulation';

import { MapSender } from '../../src/ds/service/map_sender.js';
import { applyMapDelta, pushMapTo } from '../../src/ds/service/map_transfer.js';
import { POOL_TGT_MAP_DELTA } from '../../src/rpc.js';

const HOP_MS = 1;
const POOL = uuidGenerate();

interface Request {
  readonly name: string;
  readonly digest: Uint8Array;
  readonly data: Uint8Array;
}

const ranksUpTo = (count: number): number[] => Array.from({ length: count }, (_, rank) => rank);
const mapOf = (engines: number): PoolMap => poolMapBuild({ ranks: ranksUpTo(engines), targetsPerRank: 1 });
const without = (map: PoolMap, target: number): PoolMap => poolMapUpdate(map, MapOp.EXCLUDE, [target]).map;

/** A leader with the real `MapSender`, and engines that apply what it sends, over a simulated network. */
class Engines {
  /** By rank. */
  readonly maps: (PoolMap | undefined)[];
  private readonly simulation = new Simulation<SimRpcMessage<Request, unknown>>({
    seed: 1,
    link: { latencyMinMs: HOP_MS, latencyMeanMs: HOP_MS },
    copyMessage: (packet) => packet,
  });
  private readonly sender: MapSender;
  private sending: PoolMap;
  private bytes = 0;

  constructor(count: number, first: PoolMap) {
    this.maps = ranksUpTo(count).map((rank) => (first.rankDomain(rank) ? first : undefined));
    this.sending = first;
    for (const rank of ranksUpTo(count)) {
      this.simulation.process(`r${rank}`, (process) => void new SimRpc(process, async (_, request) => this.serve(rank, request)));
    }
    const rpc = new SimRpc(
      this.simulation.process('leader', () => undefined),
      async () => undefined,
    );
    const caller: RpcCaller = {
      call: async <Req, Rep>({ rank }: Endpoint, { name, request }: RpcDef<Req, Rep>, input: Req, options?: CallOptions) => {
        const data = options!.data![0]!;
        this.bytes += request.encode(input).length + data.length;
        const output = await rpc.call(
          this.simulation.processNamed(`r${rank}`),
          { ...input, name, data } as unknown as Request,
          this.simulation.nowMs + 100,
        );
        return { output: output as Rep, data: new Uint8Array() };
      },
    };
    this.sender = new MapSender(
      {
        rank: 0,
        isMember: () => true,
        pushMap: (pool, rank, record, signal, delta) => pushMapTo(caller, { pool, rank, record, delta, signal }),
      },
      POOL,
    );
  }

  /** Distributes a map, checks that all engines have it, and returns the cost. */
  async distribute(map: PoolMap): Promise<{ messages: number; bytes: number; roundTrips: number }> {
    const { simulation } = this;
    const [sent, startMs] = [simulation.network.stats.sent, simulation.nowMs];
    const record = { mapVersion: map.version, map: map.encode(), term: 1, leaderRank: 0, svcRanks: [0, 1, 2] };
    let endMs = Infinity;
    this.sending = map;
    this.bytes = 0;
    simulation.processNamed('leader').task(async () => {
      await this.sender.send(map, record, new AbortController().signal);
      endMs = simulation.nowMs;
    });
    await simulation.runAsync(startMs + 1000);
    expect(map.ranks().filter((rank) => this.maps[rank] !== map)).toEqual([]);
    return { messages: simulation.network.stats.sent - sent, bytes: this.bytes, roundTrips: Math.round((endMs - startMs) / (2 * HOP_MS)) };
  }

  private serve(rank: number, { name, digest, data }: Request): unknown {
    const isDelta = name === POOL_TGT_MAP_DELTA.name;
    const encoded = isDelta ? applyMapDelta(this.maps[rank], { changes: data, digest }) : data;
    // Engines share one object, which saves the test a copy for each.
    if (encoded && this.sending.encode().equals(encoded)) this.maps[rank] = this.sending;
    return { isApplied: encoded !== undefined };
  }
}

describe('the distribution of a pool map', () => {
  it.each([100, 1000])('to %i engines takes one round trip, with a request of constant size for each', async (count) => {
    const first = mapOf(count);
    const engines = new Engines(count, first);
    // A new leader, and then an exclusion.
    for (const map of [first, without(first, 7)]) {
      const { bytes, ...cost } = await engines.distribute(map);
      expect(cost).toEqual({ messages: 2 * count, roundTrips: 1 });
      expect(bytes).toBeLessThan(200 * count);
    }
  });

  it('sends the whole map only to engines that are new, behind or diverged', async () => {
    const first = mapOf(20);
    const engines = new Engines(21, first);
    await engines.distribute(first);
    const second = without(first, 7);
    await engines.distribute(second);
    engines.maps[3] = first;
    engines.maps[4] = without(first, 8);
    const { map: third } = poolMapExtend(second, { ranks: ranksUpTo(21), targetsPerRank: 1 });
    expect(await engines.distribute(third)).toMatchObject({ messages: 2 * (21 + 3), roundTrips: 2 });
  });
});
