import type { Endpoint, RpcCaller, RpcDef } from '@daos/cart';
import { ComponentStatus, MapOp, poolMapBuild, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { SimRpc, Simulation, type SimProcess, type SimRpcMessage } from '@daos/simulation';

import { conductRun } from '../../src/ds/leader/conduct_run.js';
import { rebuildEngines } from '../../src/ds/leader/engine_calls.js';
import { takingPart } from '../../src/ds/leader/map_facts.js';
import type { RebuildCounts } from '../../src/ds/leader/types.js';
import { ShardLists } from '../../src/ds/target/shard_lists.js';
import { SourceLists } from '../../src/ds/target/source_lists.js';
import { REBUILD_ANNOUNCE, REBUILD_LIST, RebuildOp } from '../../src/rpc.js';

export const HOP_MS = 1;
const TIMEOUT_MS = 10_000;
const POOL = uuidGenerate();
const RUN = { version: 2, op: RebuildOp.REBUILD, term: 1n, generation: 1 };

interface Request {
  readonly name: string;
  readonly tag: number;
  readonly input: { readonly sourceId: number; readonly targetId: number; readonly from: bigint };
}
type Packet = SimRpcMessage<Request, unknown>;

export interface ScaleSetting {
  readonly engines: number;
  readonly targetsPerEngine: number;
  /** Shards that each target finds for random destinations. */
  readonly shardsPerTarget: number;
  /** Rank 0 begins its scan so late. */
  readonly scanMs?: number;
  /** Rank 0 needs this long to copy what it has been listed. */
  readonly copyMs?: number;
}

interface Target {
  readonly id: number;
  readonly lists: ShardLists;
  readonly sources: SourceLists;
  isScanned: boolean;
  isDone: boolean;
}

/**
 * One rebuild run after the loss of the last engine, with the real coordination code (`conductRun`, `ShardLists`, `SourceLists`) and the
 * real RPC codecs. Scans and copies take no time and move no data.
 */
export class ScaleSystem {
  readonly simulation = new Simulation<Packet>({
    seed: 1,
    link: { latencyMinMs: HOP_MS, latencyMeanMs: HOP_MS },
    copyMessage: (packet) => packet,
  });
  /** Calls, by RPC name. */
  readonly calls: Record<string, number> = {};
  /** Of the bodies of requests and replies. */
  bytes = 0;
  /** For each shard that a scan found, how often its destination has received it. */
  readonly deliveries: number[] = [];
  /** The longest time for which the leader did not poll an engine. */
  unpolledMsMax = 0;
  readonly map: PoolMap;
  private readonly polledMs = new Map<number, number>();

  constructor(private readonly setting: ScaleSetting) {
    const ranks = Array.from({ length: setting.engines }, (_, rank) => rank);
    const whole = poolMapBuild({ ranks, targetsPerRank: setting.targetsPerEngine });
    const lost = whole.targets.filter(({ rank }) => rank === ranks.at(-1)).map(({ id }) => id);
    this.map = poolMapUpdate(whole, MapOp.EXCLUDE, lost).map;
    const survivors = this.map.targetsByStatus(ComponentStatus.UPIN).map(({ id }) => id);
    for (const rank of takingPart(this.map)) this.simulation.process(`r${rank}`, (process) => this.bootEngine(process, rank, survivors));
  }

  /** Returns the final counts, and the duration in virtual time. */
  async run(untilMs: number): Promise<{ counts: RebuildCounts | undefined; ms: number }> {
    const result = { counts: undefined as RebuildCounts | undefined, ms: Infinity };
    this.simulation.process('leader', (process) =>
      process.task(async () => {
        await conductRun({
          name: 'pool',
          run: RUN,
          ranks: takingPart(this.map),
          engines: rebuildEngines(this.callerOf(process, new SimRpc(process, async () => undefined)), POOL),
          clock: process.clock,
          signal: new AbortController().signal,
          onProgress: (counts) => (result.counts = counts),
        });
        result.ms = this.simulation.nowMs;
        for (const rank of this.polledMs.keys()) this.notePoll(rank);
      }),
    );
    await this.simulation.runAsync(untilMs);
    return result;
  }

  private callerOf(process: SimProcess<Packet>, rpc: SimRpc<Request, unknown>): RpcCaller {
    return {
      call: async <Req, Rep>({ rank, tag }: Endpoint, { name, request, reply }: RpcDef<Req, Rep>, input: Req) => {
        this.calls[name] = (this.calls[name] ?? 0) + 1;
        this.bytes += request.encode(input).length;
        const to = this.simulation.processNamed(`r${rank}`);
        const output = (await rpc.call(to, { name, tag, input } as Request, process.clock.monotonicMs() + TIMEOUT_MS)) as Rep;
        this.bytes += reply.encode(output).length;
        return { output, data: new Uint8Array() };
      },
    };
  }

  private notePoll(rank: number): void {
    const { nowMs } = this.simulation;
    this.unpolledMsMax = Math.max(this.unpolledMsMax, nowMs - (this.polledMs.get(rank) ?? nowMs));
    this.polledMs.set(rank, nowMs);
  }

  private bootEngine(process: SimProcess<Packet>, rank: number, survivors: readonly number[]): void {
    const { targetsPerEngine, shardsPerTarget, scanMs = 0, copyMs = 0 } = this.setting;
    const caller = this.callerOf(process, new SimRpc(process, async (_, request) => serve(request)));
    const endpointOf = (id: number): Endpoint => ({ rank: this.map.targetById(id)!.rank, tag: this.map.targetById(id)!.index });
    const announce = async (sourceId: number, destinationId: number): Promise<void> => {
      await caller.call(endpointOf(destinationId), REBUILD_ANNOUNCE, { pool: POOL, run: RUN, sourceId });
    };
    const targets = Array.from({ length: targetsPerEngine }, (_, index): Target => {
      const { id } = this.map.targetOf(rank, index)!;
      return { id, lists: new ShardLists((to) => announce(id, to)), sources: new SourceLists(), isScanned: false, isDone: false };
    });
    const counts = { found: 0n, objects: 0n, records: 0n, bytes: 0n };

    const scan = async (target: Target): Promise<void> => {
      if (rank === 0) await process.sleep(scanMs);
      for (let i = 0; i < shardsPerTarget; i++, counts.found++) {
        const unit = { oid: { hi: 0n, lo: BigInt(this.deliveries.push(0) - 1) }, shard: 0, layoutVersion: 1 };
        await target.lists.add({
          container: POOL,
          unit,
          shard: 1,
          targetId: survivors[process.random.below(survivors.length)]!,
          sources: [],
        });
      }
      target.isScanned = true;
      target.lists.end();
    };
    const pull = async (target: Target): Promise<void> => {
      await target.sources.readAll({
        read: async (sourceId, from) =>
          (await caller.call(endpointOf(sourceId), REBUILD_LIST, { pool: POOL, run: RUN, targetId: target.id, from: BigInt(from) })).output,
        take: async (shards) => {
          for (const { oidLo } of shards) this.deliveries[Number(oidLo)]!++;
          counts.objects += BigInt(shards.length);
        },
        signal: new AbortController().signal,
        clock: process.clock,
      });
      if (rank === 0) await process.sleep(copyMs);
      target.isDone = true;
    };
    let isStarted = false;
    const start = (): void => {
      if (!isStarted) for (const target of targets) for (const work of [scan, pull]) process.task(() => work(target));
      isStarted = true;
    };

    const serve = ({ name, tag, input }: Request): unknown => {
      if (name === 'REBUILD_PREPARE') return { epoch: 1n };
      if (name === 'REBUILD_STATUS') {
        this.notePoll(rank);
        return { scanned: targets.every(({ isScanned }) => isScanned), done: targets.every(({ isDone }) => isDone), status: 0, ...counts };
      }
      if (name === 'REBUILD_LIST') {
        const { shards, isEnd } = targets[tag]!.lists.next(input.targetId, Number(input.from));
        const messages = shards.map(({ unit }) => ({
          container: POOL,
          oidHi: 0n,
          oidLo: unit.oid.lo,
          shard: 1,
          layoutVersion: 1,
          sources: [],
        }));
        return { shards: messages, isEnd };
      }
      if (name.startsWith('REBUILD_START')) start();
      if (name === 'REBUILD_SEAL') for (const { sources } of targets) sources.seal();
      if (name === 'REBUILD_ANNOUNCE') targets[tag]!.sources.add(input.sourceId);
      return {};
    };
  }
}
