import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { ControlLog, clientFaults, type RpcTransport } from '@daos/control';
import { ManualClock } from '@daos/gurt/testing';
import type { UnaryMethod } from '@daos/proto';
import { JoinReq } from '@daos/proto/mgmt/svc';
import type { RaftHello, RaftPacket } from '@daos/proto/raft/transport';
import { RaftFile, StorageHistory } from '@daos/rdb';

import type { VoterTarget } from '../../src/config/server_config.js';
import { ManagementService } from '../../src/system/management_service.js';
import { RANK_NONE } from '../../src/system/member.js';

const FAST = { electionTimeoutMs: 300, heartbeatMs: 60, resendMs: 60, leaseGraceMs: 100 };
const TICK_MS = 10;

/** Management services of several servers in this process, on a network that tests can cut. */
export class ReplicaCluster {
  readonly addresses: readonly string[];
  readonly services = new Map<string, ManagementService>();
  /** Servers that nobody reaches, and that reach nobody. */
  readonly cutOff = new Set<string>();
  /** Servers that receive greetings, but no messages of the protocol. */
  readonly deafToPackets = new Set<string>();
  /** Stale DNS records: calls for the key reach the value. */
  readonly misdirected = new Map<string, string>();
  /** Number of `Hello` calls that each server has made. */
  readonly hellos = new Map<string, number>();
  /** Engines that do not run, by UUID. */
  readonly idle = new Set<string>();
  /** UUIDs of the engines that have joined, by server. */
  readonly engines = new Map<string, string[]>();
  /** Servers whose storage holds pools. */
  readonly withPools = new Set<string>();
  /** What leaders did: `<address> up`. */
  readonly stepUps: string[] = [];
  /** Group maps that leaders sent to engines: version and number of members. */
  readonly groupMaps: { readonly version: number; readonly size: number }[] = [];
  /** The last mark that each server has sent, and that each has delivered to another one (`<from> <to>`). */
  private readonly marks = new Map<string, bigint>();
  private readonly dir = mkdtempSync(join(tmpdir(), 'daos-ms-'));
  /** Counts ticks and stands still during writes, so neither a stall of this process nor a slow disk is an election timeout. */
  private readonly clock = new ManualClock();
  private readonly ticker = setInterval(() => this.clock.advance(this.writes > 0 ? 0 : TICK_MS), TICK_MS);
  private writes = 0;
  private readonly spies = [
    this.countWrites(RaftFile.prototype, 'step'),
    this.countWrites(RaftFile.prototype, 'installPart'),
    this.countWrites(StorageHistory.prototype, 'advance'),
  ];

  private constructor(
    count: number,
    private readonly log: ControlLog,
    private readonly voterTarget: VoterTarget | undefined,
  ) {
    this.addresses = Array.from({ length: count }, (_, index) => `10.0.0.${index + 1}:10001`);
  }

  static async create(count: number, voterTarget?: VoterTarget): Promise<ReplicaCluster> {
    return new ReplicaCluster(count, await ControlLog.open({ file: '/dev/null', mask: 'ERROR' }), voterTarget);
  }

  folder(address: string): string {
    return join(this.dir, address, 'control_raft');
  }

  /** Starts a server's part; `replicas`: another configuration than all of them. */
  async start(address: string, replicas: readonly string[] = this.addresses): Promise<ManagementService> {
    const service = this.listen(address, replicas);
    await service.openDb(this.folder(address));
    return service;
  }

  /** A server that can be asked already, but has not looked at its storage yet. */
  listen(address: string, replicas: readonly string[] = this.addresses): ManagementService {
    const service = new ManagementService({
      replicas,
      voterTarget: this.voterTarget,
      engineUuids: () => this.engines.get(address) ?? [],
      ownReplica: replicas.find((replica) => replica === address),
      ownAddress: address,
      sys: 'daos_server',
      log: this.log,
      transport: this.transport(address),
      isIdle: ({ uuid }) => this.idle.has(uuid),
      hasPools: () => this.withPools.has(address),
      groupSender: async ({ mapVersion, engines }) => {
        this.groupMaps.push({ version: mapVersion, size: engines.length });
      },
      onStepUp: () => {
        this.stepUps.push(address);
      },
      raftParams: FAST,
      raftClock: this.clock,
    });
    this.services.set(address, service);
    return service;
  }

  async startAll(): Promise<void> {
    for (const address of this.addresses) await this.start(address);
    for (const address of this.addresses) await this.join(address);
    await this.until(() => this.leader.voterAddresses.length === this.addresses.length);
  }

  async stop(address: string): Promise<void> {
    const service = this.services.get(address);
    this.services.delete(address);
    await service?.close();
  }

  /** A new engine of the server joins through the leader. */
  async join(address: string): Promise<number> {
    const leader = await this.untilLeader();
    const request = JoinReq.fromPartial({
      uuid: uuidGenerate(),
      rank: RANK_NONE,
      uri: `ofi+tcp://${address}`,
      addr: address,
      srvFaultDomain: `/${address.replace(':', '.')}`,
    });
    const { rank } = await leader.join(request, address);
    this.engines.set(address, [...(this.engines.get(address) ?? []), request.uuid]);
    return rank;
  }

  /** The one that leads and can be reached. */
  get leader(): ManagementService {
    const found = [...this.services.values()].filter((one) => one.leads && !this.cutOff.has(one.ownAddress));
    if (!found[0] || found[1]) throw new Error(`${found.length} leaders`);
    return found[0];
  }

  async untilLeader(): Promise<ManagementService> {
    await this.until(() => this.leader.leads);
    return this.leader;
  }

  /** A service that does not lead. */
  get follower(): ManagementService {
    const found = [...this.services.values()].find((one) => !one.leads);
    if (!found) throw new Error('every server leads');
    return found;
  }

  isWitnessed(address: string, by: string): boolean {
    return this.marks.get(`${address} ${by}`) === this.marks.get(address);
  }

  async until(condition: () => boolean, timeoutMs = 120_000): Promise<void> {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      try {
        if (condition()) return;
      } catch (error) {
        if (Date.now() > deadline) throw error;
      }
      if (Date.now() > deadline) throw new Error(`condition not met: ${String(condition)}`);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  async remove(): Promise<void> {
    for (const address of [...this.services.keys()]) await this.stop(address);
    clearInterval(this.ticker);
    for (const restore of this.spies) restore();
    await this.log.close();
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** Returns a function that restores the method. */
  private countWrites<Name extends string>(
    prototype: Record<NoInfer<Name>, (...args: never[]) => Promise<unknown>>,
    name: Name,
  ): () => void {
    const original = prototype[name];
    const count = (write: Promise<unknown>) => {
      this.writes++;
      return write.finally(() => this.writes--);
    };
    prototype[name] = function (this: unknown, ...args) {
      return count(original.apply(this, args));
    };
    return () => void (prototype[name] = original);
  }

  private transport(from: string): RpcTransport {
    return {
      call: async <Req, Resp>(to: string, method: UnaryMethod<Req, Resp>, request: Req): Promise<Resp> => {
        await new Promise((resolve) => setImmediate(resolve));
        if (method.path === '/RaftTransport/Hello') this.hellos.set(from, (this.hellos.get(from) ?? 0) + 1);
        const { mark } = request as RaftHello | RaftPacket;
        const note = (key: string) => mark > (this.marks.get(key) ?? -1n) && this.marks.set(key, mark);
        note(from);
        const target = this.services.get(this.misdirected.get(to) ?? to);
        if (!target || this.cutOff.has(from) || this.cutOff.has(to)) throw clientFaults.faultRefused(to);
        if (method.path !== '/RaftTransport/Hello' && this.deafToPackets.has(to)) throw clientFaults.faultRefused(to);
        const answer: unknown =
          method.path === '/RaftTransport/Hello' ? await target.hello(request as RaftHello) : await target.receive(request as RaftPacket);
        note(`${from} ${to}`);
        return answer as Resp;
      },
      close: () => undefined,
    };
  }
}
