import { Simulation, SimRpc, type SimProcess, type SimRpcMessage } from '@daos/simulation';

import {
  asDaosError,
  planCollective,
  runCollectiveNode,
  treeParent,
  TREE_TOPOLOGY_DEFAULT,
  type CollectiveGroup,
  type CollectiveOutcome,
  type CollectiveScope,
  type TreeTopology,
} from '../../src/index.js';

type Message = SimRpcMessage<CollectiveScope, readonly number[]>;
type Replies = readonly number[];

const HOP_MS = 1;
const DEADLINE_MS = 60_000;

/** A group of which each process is a node, with one collective RPC: its reply is the list of ranks that it reached. */
class CollectiveSystem {
  /** When each rank handled the request, in ms; undefined: not at all. */
  readonly handledAtMs: (number | undefined)[];
  readonly simulation: Simulation<Message>;
  private readonly rpcs: SimRpc<CollectiveScope, Replies>[] = [];
  private readonly ranks: readonly number[];

  constructor(size: number) {
    this.ranks = Array.from({ length: size }, (_, rank) => rank);
    this.handledAtMs = this.ranks.map(() => undefined);
    this.simulation = new Simulation<Message>({
      seed: size,
      link: { latencyMinMs: HOP_MS, latencyMeanMs: HOP_MS },
      copyMessage: (message) => message,
    });
    for (const rank of this.ranks) this.simulation.process(`n${rank}`, (process) => this.boot(process));
  }

  /** Runs the RPC from a root; returns how it ended, and when, in ms. */
  async run(
    root: number,
    topology: TreeTopology,
    filterRanks: Replies = [],
  ): Promise<{ outcome: CollectiveOutcome<Replies>; atMs: number }> {
    const scope: CollectiveScope = { groupId: 'g', groupVersion: 1, root, topology, filterRanks, filterInvert: false };
    const process = this.process(root);
    let end: { outcome: CollectiveOutcome<Replies>; atMs: number } | undefined;
    process.task(async () => {
      const outcome = await this.node(process, scope, DEADLINE_MS);
      end = { outcome, atMs: this.simulation.nowMs };
    });
    await this.simulation.runAsync(DEADLINE_MS);
    if (!end) throw new Error('the RPC did not end');
    return end;
  }

  private boot(process: SimProcess<Message>): void {
    this.rpcs[process.id] = new SimRpc<CollectiveScope, Replies>(process, async (_from, scope, deadlineMs) => {
      const outcome = await this.node(process, scope, deadlineMs);
      if (outcome.error) throw outcome.error;
      return outcome.output ?? [];
    });
  }

  private node(process: SimProcess<Message>, scope: CollectiveScope, deadlineMs: number): Promise<CollectiveOutcome<Replies>> {
    const rank = process.id;
    const group: CollectiveGroup = { id: 'g', version: 1, selfRank: rank, ranks: () => this.ranks };
    return runCollectiveNode<Replies>({
      children: planCollective(scope, group).children,
      callChild: async (child) => {
        const rpc = this.rpcs[rank];
        if (!rpc) throw new Error(`n${rank} has not booted`);
        return rpc.call(this.process(child), scope, deadlineMs).then(
          (output) => ({ error: undefined, output }),
          (error: unknown) => ({ error: asDaosError(error, `n${child}`) }),
        );
      },
      handle: scope.filterRanks.includes(rank)
        ? undefined
        : () => {
            this.handledAtMs[rank] = this.simulation.nowMs;
            return Promise.resolve({ error: undefined, output: [rank] });
          },
      aggregate: (source, result) => [...result, ...source],
    });
  }

  private process(rank: number): SimProcess<Message> {
    return this.simulation.processNamed(`n${rank}`);
  }
}

/** Hops from the root to a tree position. */
function depthOf(position: number, topology: TreeTopology): number {
  let depth = 0;
  for (let at: number | undefined = position; (at = treeParent(topology, at)) !== undefined;) depth++;
  return depth;
}

describe('a collective RPC over 4,096 ranks', () => {
  const SIZE = 4096;
  const ROOT = 1234;
  /** Digits of a position to the base of the ratio: the depth of a k-nomial tree. */
  const TREES: [string, TreeTopology, number][] = [
    ['k-nomial tree of ratio 32', TREE_TOPOLOGY_DEFAULT, 3],
    ['k-nomial tree of ratio 4', { type: 'knomial', ratio: 4 }, 6],
    ['16-ary tree', { type: 'kary', ratio: 16 }, 3],
  ];

  it.each(TREES)(
    'over a %s reaches each of them in as many hops as it is deep there, and is back in as many',
    async (_, topology, depth) => {
      const system = new CollectiveSystem(SIZE);
      const { outcome, atMs } = await system.run(ROOT, topology, [ROOT]);
      if (outcome.error) throw outcome.error;
      expect(new Set(outcome.output).size).toBe(SIZE - 1);
      const late = system.handledAtMs.flatMap((handledAtMs, rank) => {
        const hops = depthOf((rank - ROOT + SIZE) % SIZE, topology);
        return rank === ROOT || (handledAtMs !== undefined && Math.abs(handledAtMs - hops * HOP_MS) < 0.1 && hops <= depth)
          ? []
          : [{ rank, handledAtMs, hops }];
      });
      expect(late).toEqual([]);
      expect(atMs).toBeLessThan(2 * depth * HOP_MS + 0.1);
      expect(system.simulation.network.stats.sent).toBe(2 * (SIZE - 1));
    },
  );

  it('tells the root of a rank that is down, and reaches those that are not below it', async () => {
    const system = new CollectiveSystem(SIZE);
    const topology: TreeTopology = { type: 'knomial', ratio: 4 };
    const down = ROOT + 1024;
    system.simulation.processNamed(`n${down}`).crash();
    const { outcome } = await system.run(ROOT, topology, [ROOT]);
    expect(outcome.error).toMatchObject({ der: 'UNREACH' });
    const reached = system.handledAtMs.filter((atMs) => atMs !== undefined).length;
    expect(reached).toBe(SIZE - 1 - 1024);
  });
});
