import { ControlClient, defaultControlConfig, type RpcTransport } from '@daos/control';
import { PoolQueryResp } from '@daos/proto/mgmt/pool';
import { SystemQueryResp, type SystemMember } from '@daos/proto/mgmt/system';

type Pool = Parameters<typeof PoolQueryResp.fromPartial>[0];

/** A management service with ranks 0 to 2, which tests change. */
export class FakeSystem {
  /** Method names, in the order of the calls. */
  readonly calls: string[] = [];
  members: Partial<SystemMember>[] = [0, 1, 2].map((rank) => ({ rank, state: 'joined', addr: 'host:10001' }));
  /** By label. */
  pools: Record<string, Pool | Error> = {};
  /** Fails every call. */
  failure: Error | undefined;
  readonly client: ControlClient;

  constructor() {
    const call = async (_address: string, { path }: { path: string }, request: { id: string }): Promise<unknown> => {
      const name = path.split('/').at(-1)!;
      this.calls.push(name);
      if (this.failure) throw this.failure;
      return this.respond(name, request.id);
    };
    this.client = new ControlClient(defaultControlConfig(), { transport: { call: call as RpcTransport['call'], close: () => {} } });
  }

  private respond(method: string, id: string): unknown {
    if (method === 'SystemQuery') return SystemQueryResp.fromPartial({ members: this.members });
    if (method === 'LeaderQuery') return { currentLeader: 'host:10001', replicas: ['host:10001'] };
    if (method === 'ListPools') return { pools: Object.keys(this.pools).map((label) => ({ uuid: label, label, state: 'Ready' })) };
    const pool = method === 'PoolQuery' ? this.pools[id] : new Error(`${method} is not implemented`);
    if (pool instanceof Error) throw pool;
    return PoolQueryResp.fromPartial({ rebuild: { derivedState: 1 }, ...pool });
  }
}
