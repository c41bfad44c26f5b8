import { DaosError } from '@daos/common';
import { DrpcModule, MgmtMethod, SecAgentMethod, SecMethod, SrvMethod } from '@daos/drpc';
import { encodeMessage, type MessageType } from '@daos/proto';
import { DaosResp, GetAttachInfoResp, GroupUpdateReq, SetRankReq } from '@daos/proto/mgmt/svc';
import { GetCredResp, ValidateCredReq, ValidateCredResp } from '@daos/proto/security/auth';
import { ClusterEventReq, type RASEvent } from '@daos/proto/shared/event';
import { GetPoolSvcResp, MsHealthResp, NotifyReadyReq, PoolFindByLabelResp } from '@daos/proto/srv/srv';
import { credentialSign } from '@daos/security/credential';
import type { SimProcess, SimThread, Simulation } from '@daos/simulation';

export const POOL_UUID = '00000000-0000-4000-8000-000000000001';
export const USER = { machineName: 'client', user: 'alice@', group: 'team@', groups: [], securityContext: '' };
const NOTHING = new Uint8Array(0);
const RETRY_MS = 500;
const CALL_TIMEOUT_MS = 60_000;
const EXCLUSION_WATCH_MS = 30_000;
const REPLICAS_UPDATED = 10;
const RANK_DEAD = 17;

type Handler = (method: number, body: Uint8Array) => Promise<Uint8Array>;

/** A run of an engine. */
interface Engine {
  readonly thread: SimThread;
  readonly incarnation: number;
  handler?: Handler;
  isReady?: boolean;
}

/**
 * A model of `daos_server`, `daos_agent` and the management service. The service keeps its state, and is available to the servers that
 * can reach a majority of all servers. An engine's rank is the index of its process.
 */
export class ControlPlane {
  poolService = { ranks: [] as number[], term: 0n };
  private readonly engines = new Map<number, Engine>();
  private readonly members = new Map<number, GroupUpdateReq['engines'][number]>();
  private mapVersion = 0;
  private sentVersion = 0;

  constructor(
    private readonly simulation: Simulation<never>,
    private readonly serverCount: number,
  ) {
    this.spreadGroup();
    this.endExcluded();
  }

  /** What replaces the sockets of `@daos/drpc` in a thread. */
  drpcModule(thread: SimThread): object {
    const { process } = thread.host;
    const listen = (): object => {
      const engine: Engine = { thread, incarnation: process.incarnation };
      this.engines.set(process.id, engine);
      return {
        register: (module: number, handler: Handler) => module === DrpcModule.MGMT && (engine.handler = handler),
        close: async () => void this.engines.delete(process.id),
      };
    };
    const drpcCall = async (_socket: string, module: number, method: number, body: Uint8Array): Promise<Uint8Array> => {
      await thread.sleep(1);
      const reply = this.serveLocally(module, method, body);
      if (reply) return reply;
      for (let waitedMs = 0; !this.hasQuorum(process); waitedMs += RETRY_MS) {
        const { DaosError: ThreadError } = thread.require<{ DaosError: typeof DaosError }>('@daos/common');
        if (waitedMs >= CALL_TIMEOUT_MS) throw new ThreadError('IO', 'the management service is unavailable');
        await thread.sleep(RETRY_MS);
      }
      return this.serve(process, method, body);
    };
    return { drpcCall, DrpcServer: { listen } };
  }

  /** The ranks whose engines run and have joined. */
  readyRanks(): number[] {
    return [...this.engines.keys()].filter((rank) => this.running(rank)?.isReady).sort((a, b) => a - b);
  }

  /** A call to an engine, as its server makes it. It never settles if the engine ends meanwhile. */
  async call<Req, Resp extends { status: number }>(
    rank: number,
    method: number,
    [requestType, fields]: readonly [MessageType<Req>, object],
    responseType: MessageType<Resp>,
  ): Promise<Resp> {
    const { thread, handler } = this.running(rank) ?? {};
    if (!thread || !handler) throw new DaosError('UNREACH', `the engine of rank ${rank} does not run`);
    const response = responseType.decode(await thread.run(() => handler(method, encode(requestType, fields))));
    if (response.status !== 0) throw DaosError.fromStatus(response.status, `dRPC method ${method} on rank ${rank}`);
    return response;
  }

  private running(rank: number): Engine | undefined {
    const engine = this.engines.get(rank);
    const process = engine?.thread.host.process;
    return process?.isUp && process.incarnation === engine?.incarnation ? engine : undefined;
  }

  private hasQuorum(host: SimProcess<never>): boolean {
    const { network, processes } = this.simulation;
    const reached = processes.slice(0, this.serverCount).filter(({ id }) => !network.isCut(host.id, id) && !network.isCut(id, host.id));
    return 2 * reached.length > this.serverCount;
  }

  /** What a server or an agent answers by itself. */
  private serveLocally(module: number, method: number, body: Uint8Array): Uint8Array | undefined {
    if (method === SecAgentMethod.REQUEST_CREDS) return encode(GetCredResp, { cred: credentialSign(USER, undefined) });
    if (method === SecMethod.VALIDATE_CREDS) return encode(ValidateCredResp, { token: ValidateCredReq.decode(body).cred?.token });
    if (method === MgmtMethod.GET_ATTACH_INFO) return encode(GetAttachInfoResp, { rankUris: [...this.members.values()] });
    if (method === SrvMethod.MS_HEALTH) return encode(MsHealthResp, { replicas: this.serverCount });
    return module === DrpcModule.MGMT ? NOTHING : undefined;
  }

  private serve(host: SimProcess<never>, method: number, body: Uint8Array): Uint8Array {
    const svcreps = this.poolService.ranks;
    if (method === SrvMethod.GET_POOL_SVC) return encode(GetPoolSvcResp, { svcreps });
    if (method === SrvMethod.POOL_FIND_BYLABEL) return encode(PoolFindByLabelResp, { uuid: POOL_UUID, svcreps });
    if (method === SrvMethod.NOTIFY_READY) host.task(() => this.join(host, NotifyReadyReq.decode(body)));
    if (method === SrvMethod.CLUSTER_EVENT) this.onEvent(ClusterEventReq.decode(body).event);
    return NOTHING;
  }

  private async join(host: SimProcess<never>, { uri, incarnation }: NotifyReadyReq): Promise<void> {
    const { id: rank } = host;
    const engine = this.running(rank);
    this.members.set(rank, { rank, uri, incarnation });
    const group = this.group(++this.mapVersion);
    try {
      await this.call(rank, MgmtMethod.SET_RANK, [SetRankReq, { rank, mapVersion: group.mapVersion }], DaosResp);
      await this.call(rank, MgmtMethod.GROUP_UPDATE, [GroupUpdateReq, group], DaosResp);
      await this.call(rank, MgmtMethod.SET_UP, [DaosResp, {}], DaosResp);
      if (engine) engine.isReady = true;
    } catch (error) {
      this.simulation.note(`rank ${rank} has not started: ${String(error)}`);
      engine?.thread.host.exitSoon();
    }
  }

  private onEvent(event: RASEvent | undefined): void {
    const isMember = ({ rank, incarnation }: Pick<RASEvent, 'rank' | 'incarnation'>): boolean =>
      incarnation >= (this.members.get(rank)?.incarnation ?? Infinity);
    if (event?.id === RANK_DEAD && isMember(event) && isMember(event.reporter ?? event)) {
      this.members.delete(event.rank);
      this.mapVersion++;
    } else if (event?.id === REPLICAS_UPDATED && event.extendedInfo?.$case === 'poolSvcInfo') {
      const { svcReps: ranks, version: term } = event.extendedInfo.value;
      if (term > this.poolService.term) this.poolService = { ranks, term };
    }
  }

  private group(mapVersion: number): GroupUpdateReq {
    return { mapVersion, engines: [...this.members.values()] };
  }

  /** Each server ends its engine if the system has excluded it. */
  private endExcluded(): void {
    this.simulation.after(EXCLUSION_WATCH_MS, () => this.endExcluded());
    for (const rank of this.readyRanks()) {
      const host = this.running(rank)?.thread.host;
      if (host && !this.members.has(rank) && this.hasQuorum(host.process)) host.exitSoon();
    }
  }

  /** The leader hands each new group map to one engine, which distributes it. */
  private spreadGroup(): void {
    const { simulation, mapVersion } = this;
    simulation.after(RETRY_MS, () => this.spreadGroup());
    if (this.sentVersion >= mapVersion) return;
    const ranks = this.readyRanks().filter(
      (rank) => this.members.has(rank) && this.hasQuorum(simulation.processes[rank] as SimProcess<never>),
    );
    const rank = ranks[simulation.random.below(ranks.length)];
    if (rank === undefined) return;
    this.call(rank, MgmtMethod.GROUP_UPDATE, [GroupUpdateReq, this.group(mapVersion)], DaosResp).then(
      () => (this.sentVersion = Math.max(this.sentVersion, mapVersion)),
      () => undefined,
    );
  }
}

function encode<T>(type: MessageType<T>, fields: object): Uint8Array {
  return encodeMessage(type, type.fromPartial(fields));
}
