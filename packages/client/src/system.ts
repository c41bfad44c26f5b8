import { cartClient, tlsFilesOf, type CartContext, type GroupMember, type TlsFiles } from '@daos/cart';
import { checkProvider } from '@daos/cart/internal';
import { DaosError, Hlc, type Uuid } from '@daos/common';
import type { Environment } from '@daos/gurt';
import { dcMgmtPoolFind, dcMgmtPoolList } from '@daos/mgmt/dc';
import type { DcOptions, DcSystem, FoundPool } from '@daos/pool/dc';
import type { PoolMonitorReq } from '@daos/proto/mgmt/svc';

import { Agent, type AttachInfo } from './agent.js';
import type { ClientMetrics } from './telemetry/client_metrics.js';
import { jobIdOf, threadMetrics } from './telemetry/thread_metrics.js';
import type { OpOptions, SystemInfo } from './types.js';

/** The engines' addresses are asked for again at most so often. */
const REFRESH_INTERVAL_MS = 500;

/** A system that this process is attached to: its engines, reached over CaRT, and the agent that introduced them. */
export class ClientSystem implements DcSystem {
  readonly hlc = new Hlc();
  readonly cart: CartContext;
  readonly hidesPunches: boolean;
  private readonly tls: TlsFiles | undefined;
  private refreshing: Promise<void> | undefined;
  private refreshedAt = 0;
  private groupVersion = 0;

  private constructor(
    readonly name: string,
    private readonly agent: Agent,
    private readonly attached: AttachInfo,
    readonly meter: ClientMetrics | undefined,
    private readonly ownCredential: Uint8Array | undefined,
  ) {
    this.hidesPunches = /^(unknown|0\.[0-7]\.)/.test(attached.serverVersion);
    const environment = environmentOf(attached);
    this.tls = tlsFilesOf(environment);
    if (attached.provider !== '') checkProvider(attached.provider, { isSecure: this.tls !== undefined });
    this.cart = cartClient({ environment, onSilence: () => void this.refreshRanks(), ...(this.tls && { tls: this.tls }) });
    this.setMembers(attached.members);
  }

  /** DER_AGENT_COMM without an agent; DER_UNREACH when the system has no engine. */
  static async attach(
    name: string,
    agentDir: string,
    options: OpOptions & { readonly credential?: Uint8Array } = {},
  ): Promise<ClientSystem> {
    const agent = new Agent(agentDir);
    const info = await agent.attachInfo(name, options.signal);
    if (info.members.length === 0) {
      throw new DaosError('UNREACH', `system "${info.system}" has no joined engines; see: dmg system query`);
    }
    return new ClientSystem(info.system, agent, info, await threadMetrics(agent, info.system, environmentOf(info)), options.credential);
  }

  serverTime(): bigint {
    return this.cart.now();
  }

  ranks(): readonly number[] {
    return this.cart.groupMembers().map(({ rank }) => rank);
  }

  info(): SystemInfo {
    const { provider, serverVersion, managementRanks } = this.attached;
    const rankUris = this.cart.groupMembers().map(({ rank, uri }) => ({ rank, uri }));
    return {
      name: this.name,
      provider,
      agentPath: this.agent.path,
      serverVersion,
      rankUris,
      accessPointRanks: managementRanks,
      tls: this.tls,
    };
  }

  credential(): Promise<Uint8Array> {
    return this.ownCredential ? Promise.resolve(this.ownCredential) : this.agent.credential();
  }

  notifyPoolConnect(pool: Uuid, handle: Uuid): Promise<void> {
    return this.agent.notifyPool('connect', this.noticeOf(pool, handle));
  }

  notifyPoolDisconnect(pool: Uuid, handle: Uuid): Promise<void> {
    return this.agent.notifyPool('disconnect', this.noticeOf(pool, handle));
  }

  findPool(labelOrUuid: string, options: DcOptions = {}): Promise<FoundPool> {
    return dcMgmtPoolFind(this.cart, this.ranks(), labelOrUuid, { ...options, findRanks: this.findRanks });
  }

  async listPools(options: OpOptions): Promise<{ uuid: string; label: string; serviceRanks: number[] }[]> {
    const pools = await dcMgmtPoolList(this.cart, this.ranks(), { ...options, findRanks: this.findRanks });
    return pools.map(({ uuid, label, serviceRanks }) => ({ uuid, label: label ?? '', serviceRanks: [...serviceRanks] }));
  }

  /** Engines may have been started elsewhere, or joined. Fails silently: the known addresses stay. */
  refreshRanks(): Promise<void> {
    if (!this.refreshing && performance.now() - this.refreshedAt < REFRESH_INTERVAL_MS) return Promise.resolve();
    this.refreshing ??= this.refresh().finally(() => {
      this.refreshing = undefined;
      this.refreshedAt = performance.now();
    });
    return this.refreshing;
  }

  close(): Promise<void> {
    return this.cart.close();
  }

  private readonly findRanks = async (): Promise<readonly number[]> => {
    await this.refreshRanks();
    return this.ranks();
  };

  private noticeOf(poolUUID: Uuid, poolHandleUUID: Uuid): PoolMonitorReq {
    return { sys: this.name, poolUUID, poolHandleUUID, jobid: jobIdOf(environmentOf(this.attached)) };
  }

  private async refresh(): Promise<void> {
    try {
      const { members } = await this.agent.attachInfo(this.name);
      if (members.length > 0) this.setMembers(members);
    } catch {
      // The operation that needed it reports what it could not reach.
    }
  }

  private setMembers(members: readonly GroupMember[]): void {
    const known = this.cart.groupMembers();
    const same =
      known.length === members.length &&
      members.every(({ rank, uri }) => known.some((member) => member.rank === rank && member.uri === uri));
    if (!same) this.cart.setGroup(members, ++this.groupVersion);
  }
}

/** The administrator's variables, where this process has none of its own. */
function environmentOf(attached: AttachInfo): Environment {
  return { ...attached.environment, ...process.env };
}
