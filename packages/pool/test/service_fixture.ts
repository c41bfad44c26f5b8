import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Hlc, uuidGenerate, type PropertyEntry, type Uuid } from '@daos/common';
import { PoolService, type OpId, type PoolServiceExtensionFactory, type PoolServiceHost } from '@daos/pool/ds';
import { RsvcRegistry, type RsvcService } from '@daos/rsvc';
import type { AuthSys } from '@daos/security/rpc';

import type { PoolBootstrap } from '../src/ds/service/bootstrap.js';
import { SYSTEM_SELF_HEAL_DEFAULT, type SystemSelfHeal } from '../src/ds/membership/system_policy.js';

export const ALICE: AuthSys = {
  machineName: 'host1',
  user: 'alice@',
  group: 'team@',
  groups: [],
  securityContext: '',
};
export const BOB: AuthSys = {
  machineName: 'host2',
  user: 'bob@',
  group: 'others@',
  groups: [],
  securityContext: '',
};
export const CAROL: AuthSys = {
  machineName: 'host1',
  user: 'carol@',
  group: 'team@',
  groups: [],
  securityContext: '',
};

const MIB = 1024 * 1024;

/** A pool's service over a real database, without engines. */
export class ServiceFixture {
  readonly pool: Uuid = uuidGenerate();
  readonly hlc = new Hlc();
  readonly pushed: number[] = [];
  /** Ranks on which replicas were made. */
  readonly replicas: number[] = [];
  readonly spread: (readonly PropertyEntry[])[] = [];
  /** What the administrator was told of metadata of later versions. */
  readonly incompatible: string[] = [];
  systemPolicy: SystemSelfHeal = SYSTEM_SELF_HEAL_DEFAULT;
  /** Ranks that answer no call. */
  readonly dead = new Set<number>();
  private readonly dir = mkdtempSync(join(tmpdir(), 'pool-test-'));
  private registry: RsvcRegistry<PoolService>;
  private readonly clientId = uuidGenerate();

  constructor(private readonly extensions: readonly PoolServiceExtensionFactory[] = []) {
    this.registry = this.makeRegistry();
  }

  get service(): PoolService {
    return this.replica.leader;
  }

  get replica(): RsvcService<PoolService> {
    return this.registry.lookup(this.pool);
  }

  get services(): RsvcRegistry<PoolService> {
    return this.registry;
  }

  /** A new operation of a client. */
  op(): OpId {
    return { clientId: this.clientId, clientTime: this.hlc.get() };
  }

  async create(changes: Partial<PoolBootstrap> = {}): Promise<void> {
    await this.registry.create(this.pool, 0);
    await this.replica.bootstrap((service) =>
      service.bootstrap({
        label: 'tank',
        ranks: [0, 1],
        targetsPerRank: 2,
        props: [],
        owner: 'alice@',
        group: 'team@',
        acl: undefined,
        faultDomains: [],
        ...changes,
      }),
    );
  }

  /** Stops the service and starts it again from its database. */
  async restart(): Promise<void> {
    await this.registry.stopAll();
    this.registry = this.makeRegistry();
    await this.registry.start(this.pool);
  }

  async remove(): Promise<void> {
    await this.registry.stopAll();
    rmSync(this.dir, { recursive: true, force: true });
  }

  private makeRegistry(): RsvcRegistry<PoolService> {
    return new RsvcRegistry<PoolService>({
      name: (id) => `service of pool ${id}`,
      locate: (id) => join(this.dir, `${id}.rdb`),
      leader: (id, service) => new PoolService(id, this.host, () => service().rdb, this.extensions),
    });
  }

  private readonly host: PoolServiceHost = {
    rank: 0,
    hlc: this.hlc,
    isMember: (rank) => !this.dead.has(rank),
    systemSelfHeal: async () => this.systemPolicy,
    createReplica: async (_pool, replica) => void this.replicas.push(replica.rank),
    destroyReplica: async () => undefined,
    replicaStatus: async () => 'running',
    tellIncompatible: (_pool, what) => void this.incompatible.push(what),
    tellReplicas: () => undefined,
    spreadProps: (_pool, props) => void this.spread.push(props),
    validateCredential: async () => ALICE,
    pushMap: async (_pool, rank) => void this.pushed.push(rank),
    queryRank: async (_pool, rank) => {
      if (this.dead.has(rank)) throw new Error(`rank ${rank} is dead`);
      return [0, 1].map((target) => ({
        target,
        scm: { totalBytes: 100 * MIB, freeBytes: (50 + 10 * (2 * rank + target)) * MIB },
        nvme: { totalBytes: 0, freeBytes: 0 },
      }));
    },
  };
}
