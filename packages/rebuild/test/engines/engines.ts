import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { TAG_SYSTEM, cartClient, type CartContext, type RpcDef } from '@daos/cart';
import {
  ComponentStatus,
  Hlc,
  MapOp,
  isDaosError,
  poolMapUpdate,
  retrying,
  uuidGenerate,
  type Epoch,
  type UnitOid,
  type Uuid,
} from '@daos/common';
import { DrpcModule } from '@daos/drpc';
import { startEngine, type RunningEngine } from '@daos/engine';
import { dcPoolConnect, type DcPool } from '@daos/pool/dc';
import { POOL_SYSTEM, dsPoolSvcCreate, dsPoolTgtCreate, type PoolSvcTarget } from '@daos/pool/ds';
import { encodeMessage } from '@daos/proto';
import { Credential, ValidateCredResp } from '@daos/proto/security/auth';
import type { RdbTx } from '@daos/rdb';
import { credentialEncode, credentialSign } from '@daos/security/credential';

import {
  REBUILD_END,
  REBUILD_PREPARE,
  REBUILD_SEAL,
  REBUILD_START,
  REBUILD_START_ANNOUNCED,
  REBUILD_STATUS,
  RebuildOp,
} from '../../src/rpc.js';
import type { ProbeShard } from './probe_module.js';

const MIB = 1024 * 1024;
export const TARGETS = 1;
/** A real leader repeats a call that times out. This one does not, and all engines share its CPU. */
const CALL_TIMEOUT_MS = 60_000;
const STATUS_PAUSE_MS = 20;
const { DOWN, DRAIN, UP } = ComponentStatus;
const MODULES = [
  { url: import.meta.resolve('@daos/pool/ds'), exportName: 'poolModule' },
  { url: new URL('./engine_side.js', import.meta.url).href, exportName: 'fastContModule' },
  { url: import.meta.resolve('@daos/dtx/ds'), exportName: 'dtxModule' },
  { url: import.meta.resolve('@daos/object/ds'), exportName: 'objModule' },
  { url: new URL('./engine_side.js', import.meta.url).href, exportName: 'engineSideModule' },
  { url: new URL('./probe_module.js', import.meta.url).href, exportName: 'probeModule' },
  { url: new URL('./image_module.js', import.meta.url).href, exportName: 'imageModule' },
];
const USER = { machineName: 'host1', user: 'alice@', group: 'team@', groups: [], securityContext: '' };

export interface Progress {
  readonly found: bigint;
  readonly objects: bigint;
  readonly records: bigint;
  readonly bytes: bigint;
}

/** What a test does in the middle of a run. */
export interface Besides {
  readonly beforeStart?: () => Promise<void>;
  readonly beforeEnd?: () => Promise<void>;
}

/** Engines in this process with a pool over all of them; the test is the leader that moves the data. */
export class Engines {
  readonly engines: RunningEngine[] = [];
  readonly client: CartContext = cartClient();
  readonly pool: Uuid = uuidGenerate();
  svc: PoolSvcTarget = { poolUuid: this.pool, svcRanks: [0], timeoutMs: CALL_TIMEOUT_MS };
  private readonly dir = mkdtempSync(join(tmpdir(), 'daos-rebuild-'));
  private readonly absent = new Set<number>();
  scmMib = 64;
  nvmeMib = 64;
  poolProps: Parameters<typeof dsPoolSvcCreate>[1]['props'] = [];
  private groupVersion = 1;
  private generation = 0;

  async start(count: number, poolRanks = count): Promise<void> {
    this.engines.push(...(await Promise.all(Array.from({ length: count }, (_, rank) => this.startEngine(rank)))));
    await this.updateGroup();
    for (let rank = 0; rank < poolRanks; rank++) await this.createTargets(rank);
    await dsPoolSvcCreate(this.engine(0).xs, {
      poolUuid: this.pool,
      label: 'tank',
      ranks: Array.from({ length: poolRanks }, (_, rank) => rank),
      targetsPerRank: TARGETS,
      svcRanks: [0],
      props: this.poolProps,
      owner: 'alice@',
      group: 'team@',
    });
  }

  async createTargets(rank: number): Promise<void> {
    const sizes = { scmBytesPerTarget: this.scmMib * MIB, nvmeBytesPerTarget: this.nvmeMib * MIB };
    await dsPoolTgtCreate(this.engine(rank).xs, { poolUuid: this.pool, ...sizes });
  }

  engine(rank: number): RunningEngine {
    const engine = this.engines[rank];
    if (!engine) throw new Error(`there is no rank ${rank}`);
    return engine;
  }

  /** The engine ends, and is no member of the system any more. */
  async stopRank(rank: number): Promise<void> {
    await this.engine(rank).stop();
    this.absent.add(rank);
    await this.updateGroup();
  }

  async restartRank(rank: number): Promise<void> {
    this.engines[rank] = await this.startEngine(rank);
    this.absent.delete(rank);
    await this.updateGroup();
  }

  connect(): Promise<DcPool> {
    const system = {
      name: 'daos_server',
      cart: this.client,
      hlc: new Hlc(),
      ranks: () => this.present(),
      credential: async () => credentialEncode(credentialSign(USER, undefined)),
      findPool: async () => ({ uuid: this.pool, label: 'tank', serviceRanks: this.svc.svcRanks }),
    };
    return dcPoolConnect(system, 'tank', { mode: 'rw', timeoutMs: CALL_TIMEOUT_MS });
  }

  /** A whole run on all engines but some, as a leader has it. `version`: of the pool's map. */
  async run(op: RebuildOp, version: number, without: readonly number[] = [], besides: Besides = {}): Promise<Progress> {
    const run = { version, op, term: 1n, generation: ++this.generation };
    const ranks = this.present().filter((rank) => !without.includes(rank));
    const input = { pool: this.pool, run };
    const answers = await Promise.all(ranks.map((rank) => this.patiently(() => this.call(rank, REBUILD_PREPARE, input))));
    const epoch = answers.reduce((most, answer) => (answer.epoch > most ? answer.epoch : most), 0n);
    await besides.beforeStart?.();
    await Promise.all(
      ranks.map((rank) => this.call(rank, op === RebuildOp.REBUILD ? REBUILD_START_ANNOUNCED : REBUILD_START, { ...input, epoch })),
    );
    for (;;) {
      const all = await Promise.all(ranks.map((rank) => this.call(rank, REBUILD_STATUS, input)));
      const failed = all.find(({ status }) => status !== 0);
      if (failed || all.every(({ done }) => done)) {
        await besides.beforeEnd?.();
        await Promise.all(ranks.map((rank) => this.call(rank, REBUILD_END, input)));
        if (failed) throw new Error(`the run failed with ${failed.status}`);
        const sum = (field: keyof Progress): bigint => all.reduce((total, one) => total + one[field], 0n);
        return { found: sum('found'), objects: sum('objects'), records: sum('records'), bytes: sum('bytes') };
      }
      if (op === RebuildOp.REBUILD && all.every(({ scanned }) => scanned)) {
        await Promise.all(ranks.map((rank) => this.call(rank, REBUILD_SEAL, input)));
      }
      await new Promise((resolve) => setTimeout(resolve, STATUS_PAUSE_MS));
    }
  }

  /** All data have moved: gives the pool's members the states that they were to have. The result is the map's version. */
  async finish(): Promise<number> {
    const service = this.engine(0).xs.tls(POOL_SYSTEM).services.lookup(this.pool).leader;
    const { map: before } = service;
    const moving = before.targets.filter(({ status }) => (status & (DOWN | DRAIN | UP)) !== 0).map(({ id }) => id);
    const { map } = poolMapUpdate(before, MapOp.FINISH_REBUILD, moving, { excludeRank: true });
    const op = { clientId: uuidGenerate(), clientTime: service.host.hlc.get() };
    const change = async (tx: RdbTx): Promise<{ result: undefined; committed: () => void }> => {
      return { result: undefined, committed: service.replaceMap(tx, map, MapOp.FINISH_REBUILD, undefined) };
    };
    await service.write(op, change, () => undefined);
    return map.version;
  }

  async call<Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
    const { caller } = this.engine(0).xs.tls(POOL_SYSTEM);
    return (await caller.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs: CALL_TIMEOUT_MS })).output;
  }

  /** What a target has of a shard at some epochs, once the commits of its writes have arrived. */
  content(rank: number, target: number, container: Uuid, oid: UnitOid, epochs: readonly Epoch[]): Promise<string[]> {
    const args = { pool: this.pool, container, oid, epochs };
    const rules = { pauses: { nextMs: () => 10 }, mayPass: (error: unknown) => isDaosError(error, 'INPROGRESS'), timeoutMs: 60_000 };
    return retrying(rules, () => this.engine(rank).xs.onTarget<ProbeShard, string[]>(target, 'probe.shard', args));
  }

  /** Changes what a target has of the larger values of a shard, but not their checksums. */
  damage(rank: number, target: number, container: Uuid, oid: UnitOid): Promise<void> {
    return this.engine(rank).xs.onTarget(target, 'probe.damage', { pool: this.pool, container, oid });
  }

  /** Shards on a target, of whatever objects. */
  objects(rank: number, target: number, container: Uuid): Promise<UnitOid[]> {
    return this.engine(rank).xs.onTarget(target, 'probe.objects', { pool: this.pool, container });
  }

  /** Containers that a target has something of. */
  containers(rank: number, target: number): Promise<Uuid[]> {
    return this.engine(rank).xs.onTarget(target, 'probe.containers', this.pool);
  }

  /** The RPCs that a target has sent, those of them that asked for summaries, and the records that it has flushed to the pool's log. */
  costs(rank: number, target: number): Promise<{ rpcs: number; summaries: number; flushes: number }> {
    return this.engine(rank).xs.onTarget(target, 'probe.costs', this.pool);
  }

  async stop(): Promise<void> {
    await this.client.close();
    for (const rank of this.present()) await this.engine(rank).stop();
    rmSync(this.dir, { recursive: true, force: true });
  }

  private present(): number[] {
    return this.engines.map((_, rank) => rank).filter((rank) => !this.absent.has(rank));
  }

  /** Asks again as long as the answer is DER_BUSY. */
  async patiently<T>(ask: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await ask();
      } catch (error) {
        if (!isDaosError(error, 'BUSY')) throw error;
        await new Promise((resolve) => setTimeout(resolve, STATUS_PAUSE_MS));
      }
    }
  }

  private startEngine(rank: number): Promise<RunningEngine> {
    return startEngine({
      modules: MODULES,
      targetCount: TARGETS,
      storageDir: join(this.dir, `rank${rank}`),
      socketDir: this.dir,
      standalone: { rank, server: (module, _method, body) => Promise.resolve(serverAnswer(module, body)) },
    });
  }

  private async updateGroup(): Promise<void> {
    const version = ++this.groupVersion;
    const members = this.present().map((rank) => ({ rank, uri: this.engine(rank).uri, incarnation: BigInt(version) }));
    this.client.setGroup(members);
    for (const rank of this.present()) await this.engine(rank).xs.updateGroup(version, members);
  }
}

/** daos_server's part: every credential is genuine. */
function serverAnswer(module: number, body: Uint8Array): Uint8Array {
  if (module === DrpcModule.SRV) return new Uint8Array(0);
  // the request's only field is the credential: tag, length, bytes
  let at = 1;
  while ((body[at] ?? 0) & 0x80) at++;
  return encodeMessage(ValidateCredResp, { status: 0, token: Credential.decode(body.subarray(at + 1)).token });
}
