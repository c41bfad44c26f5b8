import { ContLayout, ContProp, DaosError, POOL_PROPERTIES, containerLayoutByName, uuidGenerate, type Uuid } from '@daos/common';
import { FeatureLevel } from '@daos/common/internal';
import { dcContCreate, dcContDestroy, dcContFilter, dcContGlobal2Local, dcContList, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContFilterFunc, ContFilterKey, ContOpenFlag, type ContFilter } from '@daos/container/rpc';
import { withMarkOf } from '@daos/object/dc';
import { dcPoolLocal2Global, type DcPool } from '@daos/pool/dc';
import { orEarlier } from '@daos/common/internal';
import { DAMAGE_STATE_NAMES, POOL_QUERY_HEALTH, POOL_SCRUB, ScrubAction, rebuildDerivedState, type PoolQueryResult } from '@daos/pool/rpc';

import { CONTAINER_PERMISSIONS, sayHowToGetAccess } from './access.js';
import type { ClientContainer } from './container/container.js';
import { allFound, countersOf } from './container/container_metadata.js';
import type { Container, ContainerCounters, ContainerFilter, ContainerOpenOptions, PropValue } from './container/container_types.js';
import { attrBytes } from './keys.js';
import { propEntries, warnOfNoEffect } from './properties.js';
import type { ClientMetrics } from './telemetry/client_metrics.js';
import type { DamagedObject, OpOptions, Pool, PoolHealth, PoolInfo, PoolTargetInfo, Value } from './types.js';

type ContCreateOptions = NonNullable<Parameters<Pool['contCreate']>[0]>;

/** An open pool. */
export class ClientPool implements Pool {
  private closed = false;
  private readonly containers = new Set<ClientContainer>();

  constructor(
    readonly dc: DcPool,
    private readonly metrics: ClientMetrics | undefined,
    private readonly onClose: (pool: ClientPool) => void,
  ) {}

  get uuid(): Uuid {
    return this.dc.uuid;
  }

  get label(): string | undefined {
    return this.dc.label;
  }

  async query(options?: OpOptions): Promise<PoolInfo> {
    this.check();
    const found = await this.dc.query(options);
    const map = this.dc.map.version < found.mapVersion ? await this.dc.refreshMap(options) : this.dc.map;
    return { ...infoOf(found), servingRanks: map.servingRanks() };
  }

  async queryTarget(rank: number, target: number, options?: OpOptions): Promise<PoolTargetInfo> {
    this.check();
    return this.dc.queryTarget(rank, target, options);
  }

  async contCreate(options: ContCreateOptions = {}): Promise<Uuid> {
    this.check();
    const layout = containerLayoutByName(options.type ?? 'unknown') ?? ContLayout.UNKNOWN;
    const props = propEntries(options.props ?? {});
    const hasLayout = options.type === undefined && props.some(({ number }) => number === ContProp.LAYOUT_TYPE);
    if (!hasLayout) props.push({ number: ContProp.LAYOUT_TYPE, value: layout });
    const { signal, timeoutMs, uuid, label, attrs } = options;
    const created = await dcContCreate(this.dc, { signal, timeoutMs, uuid, label, props }).catch(
      sayHowToGetAccess((entry) => poolAdvice(entry, this.label ?? this.uuid)),
    );
    warnOfNoEffect(label ?? created, props);
    if (attrs && Object.keys(attrs).length > 0) await this.setFirstAttrs(created, attrs);
    return created;
  }

  async contOpen(labelOrUuid: string, options: ContainerOpenOptions = {}): Promise<Container> {
    this.check();
    const { signal, timeoutMs } = options;
    const dc = await dcContOpen(this.dc, labelOrUuid, { signal, timeoutMs, flags: openFlags(options) }).catch(
      sayHowToGetAccess(
        (entry) => `its owner can grant access: daos container update-acl --entry=${entry} ${this.label ?? this.uuid} ${labelOrUuid}`,
        CONTAINER_PERMISSIONS,
      ),
    );
    return await this.opened(dc);
  }

  async contFromGlobal(handle: Uint8Array, options?: OpOptions): Promise<Container> {
    this.check();
    return await this.opened(await dcContGlobal2Local(this.dc, handle, options));
  }

  async contFilter(filter: ContainerFilter = {}, options?: OpOptions): Promise<ContainerCounters[]> {
    this.check();
    return (await dcContFilter(this.dc, filterOf(filter), options)).map(countersOf);
  }

  async contDestroy(labelOrUuid: string, options: { force?: boolean } & OpOptions = {}): Promise<void> {
    this.check();
    await dcContDestroy(this.dc, labelOrUuid, options);
  }

  async health(options?: OpOptions): Promise<PoolHealth> {
    this.check();
    return (await this.dc.call(POOL_QUERY_HEALTH, {}, options)).body;
  }

  async damage(options?: OpOptions): ReturnType<Pool['damage']> {
    this.check();
    const status = await orEarlier(this.dc.call(POOL_SCRUB, { action: ScrubAction.QUERY }, options), () => undefined);
    const objects = (status?.body.objects ?? []).map(({ container, label, oid, state, snapshot }): DamagedObject => ({
      ...{ container, label: label || undefined, oid, state: DAMAGE_STATE_NAMES[state] ?? 'lost', snapshot: snapshot || undefined },
    }));
    return { objects, isComplete: !status?.body.omittedState };
  }

  async contList(options?: OpOptions): Promise<{ uuid: Uuid; label: string | undefined }[]> {
    this.check();
    return dcContList(this.dc, options);
  }

  async getAttrs(names: readonly string[], options?: OpOptions): Promise<Uint8Array[]> {
    this.check();
    return allFound(names, await this.dc.getAttrs(names, options), `pool ${this.label ?? this.uuid}`);
  }

  async setAttrs(attrs: Readonly<Record<string, Value>>, options?: OpOptions): Promise<void> {
    this.check();
    await this.dc.setAttrs(attrBytes(attrs), options);
  }

  async listAttrs(options?: OpOptions): Promise<string[]> {
    this.check();
    return this.dc.listAttrs(options);
  }

  async delAttrs(names: readonly string[], options?: OpOptions): Promise<void> {
    this.check();
    await this.dc.delAttrs(names, options);
  }

  async getProps(names?: readonly string[], options?: OpOptions): Promise<PropValue[]> {
    this.check();
    const numbers = names?.map((name) => {
      const property = POOL_PROPERTIES.find(name);
      if (!property) throw new DaosError('INVAL', `"${name}" is not a pool property`);
      return property.number;
    });
    const entries = await this.dc.getProps(numbers, options);
    return entries.map(({ number, value }) => ({ name: POOL_PROPERTIES.findNumber(number)?.name ?? String(number), value }));
  }

  toGlobal(): Uint8Array {
    this.check();
    return dcPoolLocal2Global(this.dc);
  }

  /** Closes the pool and the containers opened through it. */
  async close(): Promise<void> {
    this.check();
    this.closed = true;
    this.onClose(this);
    const open = await Promise.allSettled([...this.containers].map((container) => container.close()));
    await this.dc.disconnect();
    for (const outcome of open) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.closed) await this.close();
  }

  /** Objects are much code, which a program that only looks at pools need not load. */
  private async opened(dc: DcCont): Promise<ClientContainer> {
    const { ClientContainer } = await import('./container/container.js');
    const container = new ClientContainer(dc, this.metrics, (closed) => {
      this.containers.delete(closed);
    });
    this.containers.add(container);
    return container;
  }

  private check(): void {
    if (this.closed) throw new DaosError('NO_HDL', `pool ${this.label ?? this.uuid} was closed`);
  }

  /** A container that cannot get its attributes is taken back. */
  private async setFirstAttrs(uuid: Uuid, attrs: Readonly<Record<string, Value>>): Promise<void> {
    try {
      await using container = await this.contOpen(uuid, { mode: 'rw' });
      await container.setAttrs(attrs);
    } catch (error) {
      await this.contDestroy(uuid, { force: true });
      throw error;
    }
  }
}

/** For users who may not connect to a pool, or create containers there. */
export function poolAdvice(entry: string, pool: string): string {
  return `an administrator can grant access: dmg pool update-acl --entry=${entry} ${pool}`;
}

const MODES = { ro: ContOpenFlag.RO, rw: ContOpenFlag.RW, ex: ContOpenFlag.EX } as const;

function openFlags({ mode = 'ro', evict, force, keepTimes }: ContainerOpenOptions): number {
  const evicts = mode === 'ex' ? ContOpenFlag.EVICT_ALL : ContOpenFlag.EVICT;
  return MODES[mode] | (evict ? evicts : 0) | (force ? ContOpenFlag.FORCE : 0) | (keepTimes ? ContOpenFlag.RO_MDSTATS : 0);
}

const FILTER_KEYS = {
  openTime: ContFilterKey.OPEN_TIME,
  modifyTime: ContFilterKey.MODIFY_TIME,
  snapshotCount: ContFilterKey.SNAPSHOTS,
  handleCount: ContFilterKey.HANDLES,
} as const;
const FILTER_FUNCS = {
  '==': ContFilterFunc.EQ,
  '!=': ContFilterFunc.NE,
  '<': ContFilterFunc.LT,
  '<=': ContFilterFunc.LE,
  '>': ContFilterFunc.GT,
  '>=': ContFilterFunc.GE,
} as const;

function filterOf({ match = 'all', conditions = [] }: ContainerFilter): ContFilter {
  const parts = conditions.map(({ key, is, value }) => ({
    key: FILTER_KEYS[key],
    func: FILTER_FUNCS[is],
    value: BigInt(value),
  }));
  return { parts, matchAny: match === 'any' };
}

function infoOf(found: PoolQueryResult): PoolInfo {
  return {
    uuid: found.uuid,
    label: found.label,
    targetCount: found.targetCount,
    activeTargetCount: found.targetCount - found.disabledTargetCount,
    disabledTargetCount: found.disabledTargetCount,
    isDegraded: found.isDegraded,
    mapVersion: found.mapVersion,
    layoutVersion: found.layoutVersion,
    upgradeLayoutVersion: found.upgradeLayoutVersion,
    leaderRank: found.leaderRank,
    serviceRanks: found.serviceRanks,
    enabledRanks: found.enabledRanks,
    disabledRanks: found.disabledRanks,
    deadRanks: found.deadRanks,
    state: found.disabledTargetCount > 0 ? 'Degraded' : 'Ready',
    rebuildState: found.rebuild.state,
    rebuild: { ...found.rebuild, derivedState: rebuildDerivedState(found.rebuild) },
    tiers: found.tiers.map((tier) => ({
      mediaType: tier.mediaType,
      totalBytes: tier.totalBytes,
      freeBytes: tier.freeBytes,
      minBytes: tier.minFreeBytes,
      maxBytes: tier.maxFreeBytes,
      meanBytes: tier.meanFreeBytes,
    })),
  };
}

/** A new UUID for a copy of a container that keeps its object IDs. Its files stay bounded if the pool supports that. */
export function uuidOfCopy(pool: Pool, original: Uuid): Uuid {
  const hasBounds = pool instanceof ClientPool && (pool.dc.featureLevel ?? 0) >= FeatureLevel.BOUNDS;
  return hasBounds ? withMarkOf(original, uuidGenerate()) : uuidGenerate();
}
