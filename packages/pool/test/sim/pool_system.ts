import { Hlc, isDaosError, PoolProp, uuidGenerate, type Uuid } from '@daos/common';
import type { Clock } from '@daos/gurt';
import { PoolService, type OpId, type PoolServiceHost } from '@daos/pool/ds';
import { RdbReplica, type RdbReplicaId } from '@daos/rdb';
import { SimStorage, type GroupSetting, type GroupSystem } from '@daos/rdb/sim';
import { RsvcService } from '@daos/rsvc';
import {
  assertLinearizable,
  History,
  registerModel,
  SimRpc,
  type RegisterInput,
  type RegisterOutput,
  type SimProcess,
  type SimRpcMessage,
  type Simulation,
} from '@daos/simulation';

import { PATH_USER } from '../../src/ds/service/layout.js';
import { attrsGet } from '../../src/ds/ops/attr_ops.js';
import { poolSetAttrs } from '../../src/ds/ops/props.js';
import { SYSTEM_SELF_HEAL_DEFAULT } from '../../src/ds/membership/system_policy.js';
import { ALICE } from '../service_fixture.js';

type Request =
  | { readonly kind: 'raft'; readonly from: RdbReplicaId; readonly bytes: Uint8Array }
  | { readonly kind: 'read'; readonly key: string }
  | { readonly kind: 'write'; readonly key: string; readonly value: string; readonly op: OpId };
type Reply = string | undefined;
export type Packet = SimRpcMessage<Request, Reply>;
type Process = SimProcess<Packet>;

const START_MS = Date.UTC(2026, 0, 1);
const KEYS = ['a', 'b', 'c'];
const CLIENTS = 3;
const PAUSE_MS_MAX = 60;
const RETRY_MS = 20;
/** A call may take so long, and so many mean latencies of the network. */
const CALL_MS = 250;
const CALL_LATENCIES = 10;
const RESTART_MS = 50;
/** What a client gets from a replica that cannot help now, or from none. */
const ELSEWHERE = ['NOTLEADER', 'TIMEDOUT', 'UNREACH', 'CANCELED'] as const;

/**
 * A pool's service on several ranks, each with its replica of the database, and clients that set and get attributes of the pool
 * through whoever leads. A client sends an operation again, under the same name, until it is answered.
 */
export class PoolSystem implements GroupSystem {
  readonly history: History<RegisterInput, RegisterOutput>;
  private readonly pool: Uuid;
  private readonly hlc: Hlc;
  private readonly appliedAt = new Map<number, string>();
  private readonly ranks: readonly number[];
  private written = 0;

  constructor(
    readonly simulation: Simulation<Packet>,
    private readonly setting: GroupSetting,
  ) {
    this.history = new History(() => simulation.nowMs);
    this.pool = uuidGenerate((size) => simulation.random.bytes(size));
    this.hlc = new Hlc(() => START_MS + simulation.nowMs);
    this.ranks = setting.names.map((_, rank) => rank);
    for (const rank of this.ranks) simulation.process(`r${rank}`, (process) => process.task(() => this.supervise(process, rank)));
    for (let client = 0; client < CLIENTS; client++) {
      simulation.process(`client${client}`, (process) => process.task(() => this.use(process)));
    }
  }

  /** Writes that were answered. */
  get writes(): number {
    return this.history.operations.filter(({ input, returned }) => input.kind === 'write' && returned).length;
  }

  check(): void {
    assertLinearizable(registerModel, this.history.operations, { explain: this.simulation.trace.keepsText });
  }

  /** A replica that cannot go on, because of its disk, is started again. */
  private async supervise(process: Process, rank: number): Promise<void> {
    try {
      await this.boot(process, rank);
    } catch (error) {
      this.restart(process, error);
    }
  }

  private restart(process: Process, error: unknown): void {
    if (!isDaosError(error)) return process.task(() => Promise.reject(error instanceof Error ? error : new Error(String(error))));
    process.crash();
    this.simulation.after(RESTART_MS, () => process.restart());
  }

  private async boot(process: Process, rank: number): Promise<void> {
    const { random, incarnation } = process;
    const isAlive = (): boolean => process.isUp && process.incarnation === incarnation;
    const replicas = this.ranks.map((one) => ({ rank: one, generation: one + 1 }));
    const self = { rank, generation: rank + 1 };
    const storage = await SimStorage.open({
      disk: process.disk,
      random,
      uuid: this.pool,
      self,
      members: replicas.map((one) => `${one.rank}.${one.generation}`),
      onApply: (index, data) => this.applied(index, data),
    });
    const clock = clockOf(process, isAlive);
    const rdb = RdbReplica.on(storage, {
      clock,
      random,
      raft: this.setting.params,
      schedule: (run) => void clock.setTimer(0, run),
      transport: {
        attach: () => undefined,
        detach: () => undefined,
        send: (_uuid, from, to, bytes) => {
          if (!isAlive()) return;
          if (rdb.leader()?.replica.rank === rank) this.setting.elected(process.name, rdb.term);
          rpc.notify(this.processOf(to.rank), { kind: 'raft', from, bytes });
        },
      },
    });
    const leader = new PoolService(this.pool, this.host(rank), () => rdb, []);
    const service = new RsvcService(this.pool, `pool on ${process.name}`, rdb, leader, (error) => {
      if (isAlive()) this.restart(process, error);
    });
    const rpc = new SimRpc<Request, Reply>(process, async (_from, request) => serve(service, request));
    await service.start();
    for (;;) {
      if (service.state === 'up empty') await this.create(service);
      await process.sleep(RETRY_MS);
    }
  }

  /** As the management service does for a new pool. */
  private async create(service: RsvcService<PoolService>): Promise<void> {
    const factor = BigInt(Math.floor((this.ranks.length - 1) / 2));
    try {
      await service.bootstrap((leader) =>
        leader.bootstrap({
          label: undefined,
          ranks: this.ranks,
          targetsPerRank: 1,
          owner: 'a@',
          group: 'g@',
          acl: undefined,
          faultDomains: [],
          props: [{ number: PoolProp.SVC_REDUN_FAC, value: factor }],
        }),
      );
    } catch (error) {
      if (!isDaosError(error, ...ELSEWHERE, 'ALREADY')) throw error;
    }
  }

  private host(rank: number): PoolServiceHost {
    return {
      rank,
      hlc: this.hlc,
      isMember: () => true,
      systemSelfHeal: async () => SYSTEM_SELF_HEAL_DEFAULT,
      createReplica: async () => undefined,
      destroyReplica: async () => undefined,
      replicaStatus: async () => 'running',
      tellIncompatible: () => undefined,
      tellReplicas: () => undefined,
      spreadProps: () => undefined,
      validateCredential: async () => ALICE,
      pushMap: async () => undefined,
      queryRank: async () => [],
    };
  }

  private async use(process: Process): Promise<void> {
    const rpc = new SimRpc<Request, Reply>(process, async () => undefined);
    const clientId = uuidGenerate((size) => process.random.bytes(size));
    for (;;) {
      await process.sleep(process.random.next() * PAUSE_MS_MAX);
      const key = KEYS[process.random.below(KEYS.length)] ?? '';
      if (process.random.below(2) === 0) {
        const done = this.history.call(process.name, { kind: 'read', key });
        done({ read: await this.ask(process, rpc, { kind: 'read', key }) });
      } else {
        const value = `${process.name}#${this.written++}`;
        const op = { clientId, clientTime: this.hlc.get() };
        const done = this.history.call(process.name, { kind: 'write', key, value });
        await this.ask(process, rpc, { kind: 'write', key, value, op });
        done(undefined);
      }
    }
  }

  /** Asks one rank after another until one answers. */
  private async ask(process: Process, rpc: SimRpc<Request, Reply>, request: Request): Promise<Reply> {
    for (let rank = process.random.below(this.ranks.length); ; rank = (rank + 1) % this.ranks.length) {
      try {
        return await rpc.call(
          this.processOf(rank),
          request,
          process.clock.monotonicMs() + CALL_MS + CALL_LATENCIES * (this.setting.link.latencyMeanMs ?? 0),
        );
      } catch (error) {
        if (!isDaosError(error, ...ELSEWHERE)) throw error;
        await process.sleep(process.random.next() * RETRY_MS);
      }
    }
  }

  private processOf(rank: number): Process {
    return this.simulation.processNamed(`r${rank}`);
  }

  /** Every replica applies the same entry at the same place. */
  private applied(index: number, data: Uint8Array): void {
    const text = Buffer.from(data).toString('latin1');
    const there = this.appliedAt.get(index);
    if (there !== undefined && there !== text) throw new Error(`two entries are applied at ${index}: ${there} and ${text}`);
    this.appliedAt.set(index, text);
  }
}

async function serve(service: RsvcService<PoolService>, request: Request): Promise<Reply> {
  switch (request.kind) {
    case 'raft':
      service.rdb.receive(request.from, request.bytes);
      return undefined;
    case 'write':
      await service.serve((leader) => poolSetAttrs(leader, request.op, [{ name: request.key, value: Buffer.from(request.value) }]));
      return undefined;
    case 'read':
      return service.serve((leader) =>
        leader.read((tx) => {
          try {
            return Buffer.from(attrsGet(tx, PATH_USER, [request.key])[0] ?? []).toString();
          } catch (error) {
            if (isDaosError(error, 'NONEXIST')) return undefined;
            throw error;
          }
        }),
      );
  }
}

/** The clock of one incarnation: what is left of it after a crash sets no timers for the next one. */
function clockOf({ clock }: Process, isAlive: () => boolean): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, callback) => (isAlive() ? clock.setTimer(delayMs, callback) : { cancel: () => undefined }),
  };
}
