import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { DaosError, PoolMap } from '@daos/common';
import { ContProp, Hlc, PoolConnectFlag, uuidGenerate, type Epoch, type PropertyEntry, type Uuid } from '@daos/common';
import { ContService, type ContGrant, type ContServiceHost } from '@daos/container/ds';
import { ContOpenFlag, type ContInfo } from '@daos/container/rpc';
import { PoolService, poolConnect, type OpId, type PoolServiceHost } from '@daos/pool/ds';
import { POOL_LAYOUT_VERSION, type PoolContainer } from '@daos/pool/rpc';
import { RsvcRegistry } from '@daos/rsvc';
import type { AuthSys } from '@daos/security/rpc';

import { contCreate } from '../src/ds/ops/create.js';
import { contQuery } from '../src/ds/ops/metadata.js';
import { contClose, contOpen, type Opened } from '../src/ds/ops/open.js';
import type { HandleRef } from '../src/ds/ops/open_handle.js';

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

/** The property that gives a container this ACL. */
export function acl(...entries: string[]): PropertyEntry[] {
  return [{ number: ContProp.ACL, value: entries }];
}

/** Targets that only remember what they were told. */
export class FakeTargets implements ContServiceHost {
  readonly granted = new Map<Uuid, ContGrant>();
  /** Containers that ranks have removed. */
  readonly destroyed = new Map<number, Uuid[]>();
  /** Ranks that are no members of the system now. */
  readonly away = new Set<number>();
  /** Thrown by the next grant, destroy or snapshot. */
  failure: DaosError | undefined;

  async grant(_ranks: readonly number[], grant: ContGrant): Promise<void> {
    this.fail();
    this.granted.set(grant.handle, grant);
  }

  async revoke(_ranks: readonly number[], _pool: Uuid, handles: readonly Uuid[]): Promise<void> {
    for (const handle of handles) this.granted.delete(handle);
  }

  readonly snapshotsTaken: Epoch[] = [];
  readonly snapshotsDeleted: Uuid[] = [];
  /** Whether a container may have lost data, as the targets were told last. */
  readonly unclean = new Map<Uuid, boolean>();

  async snapshotTaken(_ranks: readonly number[], _pool: Uuid, _container: Uuid, epoch: Epoch): Promise<void> {
    this.fail();
    this.snapshotsTaken.push(epoch);
  }

  quiesce: ContServiceHost['quiesce'] = () => Promise.resolve();
  discard: ContServiceHost['discard'] = () => Promise.resolve(true);
  faultyTargets: ContServiceHost['faultyTargets'] = () => Promise.resolve([]);

  async rewriteChanging(): Promise<void> {
    this.fail();
  }

  async statusChanged(_ranks: readonly number[], _pool: Uuid, container: Uuid, isUnclean: boolean): Promise<void> {
    this.unclean.set(container, isUnclean);
  }

  async snapshotDeleted(_ranks: readonly number[], _pool: Uuid, container: Uuid): Promise<void> {
    this.snapshotsDeleted.push(container);
  }

  async destroy(ranks: readonly number[], _pool: Uuid, container: Uuid): Promise<number[]> {
    this.fail();
    for (const rank of ranks) {
      if (!this.away.has(rank)) this.destroyed.set(rank, [...(this.destroyed.get(rank) ?? []), container]);
    }
    return ranks.filter((rank) => this.away.has(rank));
  }

  usage: ContServiceHost['usage'] = async (_targets, { containers }) =>
    containers.map(() => ({ isCounted: true, isExact: true, isReclaiming: false, usedBytes: 0, retainedBytes: 0 }));

  private fail(): void {
    const { failure } = this;
    this.failure = undefined;
    if (failure) throw failure;
  }
}

/** The services of one pool with one rank over a real database, without engines. */
export class ContFixture {
  readonly pool: Uuid = uuidGenerate();
  nowMs = Date.now;
  readonly hlc = new Hlc(() => this.nowMs());
  readonly targets = new FakeTargets();
  private readonly dir = mkdtempSync(join(tmpdir(), 'cont-test-'));
  private readonly containers = new WeakMap<PoolService, ContService>();
  private readonly clientId = uuidGenerate();
  private registry = this.makeRegistry();

  constructor(private readonly ranks: readonly number[] = [0]) {}

  get poolService(): PoolService {
    return this.registry.lookup(this.pool).leader;
  }

  get service(): ContService {
    const service = this.containers.get(this.poolService);
    if (!service) throw new Error('no container service');
    return service;
  }

  op(): OpId {
    return { clientId: this.clientId, clientTime: this.hlc.get() };
  }

  async create(
    acl: readonly string[] = ['A::EVERYONE@:rw'],
    faultDomains: readonly number[] = [],
    props: readonly PropertyEntry[] = [],
  ): Promise<void> {
    await this.registry.create(this.pool, 0);
    const replica = this.registry.lookup(this.pool);
    await replica.bootstrap((service) =>
      service.bootstrap({
        label: 'tank',
        ranks: this.ranks,
        targetsPerRank: 2,
        props,
        owner: 'alice@',
        group: 'team@',
        acl,
        faultDomains,
      }),
    );
  }

  async connect(user: AuthSys, flags: number = PoolConnectFlag.RW): Promise<Uuid> {
    const handle = uuidGenerate();
    await poolConnect(this.poolService, this.op(), {
      handle,
      flags,
      user,
      layoutVersion: POOL_LAYOUT_VERSION,
    });
    return handle;
  }

  /** Gives the leader another map, as a change of the pool's members does. */
  replaceMap(map: PoolMap): void {
    Object.assign(this.poolService, { currentMap: map });
  }

  async makeContainer(
    poolHandle: Uuid,
    label?: string,
    props: readonly PropertyEntry[] = [],
    container: Uuid = uuidGenerate(),
  ): Promise<Uuid> {
    await contCreate(this.service, this.op(), { poolHandle, container, label, props });
    return container;
  }

  /** Opens as a client of today does. */
  async open(
    poolHandle: Uuid,
    container: Uuid | { label: string },
    flags: number,
    handle: Uuid = uuidGenerate(),
  ): Promise<Opened & { under: HandleRef }> {
    const params = { poolHandle, container, handle, flags: flags | ContOpenFlag.NEW_LAYOUT };
    const opened = await contOpen(this.service, this.op(), params);
    return { ...opened, under: { container: opened.info.uuid, handle } };
  }

  close({ container, handle }: HandleRef): Promise<void> {
    return contClose(this.service, this.op(), container, handle);
  }

  async query(under: HandleRef): Promise<ContInfo> {
    return (await contQuery(this.service, under, undefined)).info;
  }

  async prop(under: HandleRef, number: number): Promise<PropertyEntry['value'] | undefined> {
    return (await contQuery(this.service, under, [number])).props[0]?.value;
  }

  list(): Promise<PoolContainer[]> {
    return this.poolService.read((tx) => this.poolService.listContainers(tx));
  }

  /** Ends the service and removes its database, as the destruction of the pool does. */
  destroy(): Promise<void> {
    return this.registry.stop(this.pool, { destroy: true });
  }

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
    const extension = (pool: PoolService): ContService => {
      const service = new ContService(pool, this.targets);
      this.containers.set(pool, service);
      return service;
    };
    const host: PoolServiceHost = {
      rank: 0,
      hlc: this.hlc,
      isMember: (rank) => !this.targets.away.has(rank),
      systemSelfHeal: async () => ({ excludes: true, rebuilds: true }),
      spreadProps: () => undefined,
      createReplica: async () => undefined,
      destroyReplica: async () => undefined,
      replicaStatus: async () => 'running',
      tellIncompatible: () => undefined,
      tellReplicas: () => undefined,
      validateCredential: async () => ALICE,
      pushMap: async () => undefined,
      queryRank: async () => [],
    };
    return new RsvcRegistry<PoolService>({
      name: (id) => `service of pool ${id}`,
      locate: (id) => join(this.dir, `${id}.rdb`),
      leader: (id, service) => new PoolService(id, host, () => service().rdb, [extension]),
    });
  }
}
