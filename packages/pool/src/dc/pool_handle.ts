import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, PoolCapability, PoolConnectFlag, PoolMap, isDaosError, type Uuid } from '@daos/common';
import { hedged } from '@daos/common/internal';
import { getLogger } from '@daos/gurt';

import { checkAttrNames, checkAttrs } from '../attr.js';
import { infoFromWire, rebuildFromWire, targetInfoFromWire } from '../info_wire.js';
import { CAPAS_LEVEL_SHIFT } from '../level_rpc.js';
import { propsFromWire } from '../props_wire.js';
import {
  POOL_ATTR_DEL,
  POOL_ATTR_GET,
  POOL_ATTR_LIST,
  POOL_ATTR_SET,
  POOL_DISCONNECT,
  POOL_LIST_CONT,
  POOL_QUERY,
  POOL_QUERY_INFO,
  POOL_REBUILD_QUERY,
  POOL_TGT_QUERY_MAP,
} from '../rpc.js';
import type { ServiceRpc } from '../service_rpc.js';
import {
  PoolQueryBit,
  type PoolContainer,
  type PoolQueryResult,
  type PoolRebuildStatus,
  type PoolTargetInfo,
  type PropEntry,
} from '../types.js';
import type { DcPool } from './pool.js';
import { Reconnector } from './reconnector.js';
import { dcRsvcCall, TIMEOUT_MS_DEFAULT, type ServiceAnswer, type ServicePeer } from './service_call.js';
import type { DcOptions, DcSystem } from './system.js';

const QUERY_BITS_DEFAULT = PoolQueryBit.SPACE | PoolQueryBit.REBUILD_STATUS | PoolQueryBit.ENGINES_ENABLED | PoolQueryBit.ENGINES_DISABLED;

/** What a connect gave. */
export interface ConnectedPool {
  readonly system: DcSystem;
  readonly peer: ServicePeer;
  readonly label: string | undefined;
  readonly handle: Uuid;
  readonly flags: number;
  readonly capas: number;
  readonly map: PoolMap;
  /** Another process has connected: disconnecting here leaves the handle open there. */
  readonly isShared?: boolean;
}

export class PoolHandle implements DcPool {
  readonly system: DcSystem;
  readonly uuid: Uuid;
  readonly label: string | undefined;
  handle: Uuid;
  readonly flags: number;
  capas: number;
  private readonly isShared: boolean;
  private peer: ServicePeer;
  private readonly reconnector: Reconnector | undefined;
  private current: PoolMap;
  /** Newest version seen in any reply. */
  private noted: number;
  private refreshing: Promise<PoolMap> | undefined;
  /** The ranks are asked for the map in turn, so one that hangs is not asked twice in a row. */
  private mapSource = Math.floor(Math.random() * 2 ** 30);
  private disconnected = false;

  /** With `connectAgain`, an evicted handle is replaced. */
  constructor(connected: ConnectedPool, connectAgain?: (handle: Uuid, options: DcOptions) => Promise<ConnectedPool>) {
    this.system = connected.system;
    this.peer = connected.peer;
    this.uuid = connected.peer.pool;
    this.label = connected.label;
    this.handle = connected.handle;
    this.flags = connected.flags;
    this.capas = connected.capas;
    this.isShared = connected.isShared ?? false;
    this.current = connected.map;
    this.noted = connected.map.version;
    this.reconnector =
      connectAgain &&
      new Reconnector(this.system, {
        subject: `pool ${this.label ?? this.uuid}`,
        current: () => this.handle,
        probe: (options) => dcRsvcCall(this.peer, POOL_QUERY, this.handle, { bits: 0, mapVersion: this.mapVersion }, options),
        open: async (handle, options) => this.adoptHandle(this.current, await connectAgain(handle, options)),
      });
  }

  get reconnects(): boolean {
    return this.reconnector !== undefined;
  }

  get serviceRanks(): readonly number[] {
    return this.peer.search.candidates;
  }

  get writable(): boolean {
    return (this.flags & PoolConnectFlag.RO) === 0 && (this.capas & PoolCapability.CREATE_CONT) !== 0;
  }

  get featureLevel(): number {
    return this.capas >>> CAPAS_LEVEL_SHIFT;
  }

  get map(): PoolMap {
    return this.current;
  }

  get mapVersion(): number {
    return this.current.version;
  }

  noteMapVersion(version: number): void {
    if (version > this.noted) this.noted = version;
  }

  refreshMap(options: DcOptions = {}): Promise<PoolMap> {
    this.refreshing ??= this.fetchMap(options).finally(() => {
      this.refreshing = undefined;
    });
    return this.refreshing;
  }

  async call<Req, Rep>(rpc: ServiceRpc<Req, Rep>, body: Req, options: DcOptions = {}): Promise<ServiceAnswer<Rep>> {
    if (this.disconnected) throw new DaosError('NO_HDL', `the handle of pool ${this.label ?? this.uuid} is disconnected`);
    const send = (handle: Uuid, limits: DcOptions): Promise<ServiceAnswer<Rep>> => dcRsvcCall(this.peer, rpc, handle, body, limits);
    const answer = await (this.reconnector ? this.reconnector.call(send, options) : send(this.handle, options));
    this.noteMapVersion(answer.mapVersion);
    return answer;
  }

  async query(options: DcOptions & { bits?: number } = {}): Promise<PoolQueryResult> {
    const body = { bits: options.bits ?? QUERY_BITS_DEFAULT, mapVersion: this.mapVersion };
    const [answer, rebuild] = await Promise.all([
      this.call(POOL_QUERY, body, options),
      body.bits & PoolQueryBit.REBUILD_STATUS ? this.rebuildStatus(options) : undefined,
    ]);
    this.adoptMap(answer);
    return infoFromWire(answer.body.info, rebuild);
  }

  private async rebuildStatus(options: DcOptions): Promise<PoolRebuildStatus | undefined> {
    try {
      return rebuildFromWire((await this.call(POOL_REBUILD_QUERY, {}, options)).body);
    } catch (error) {
      if (isDaosError(error, 'NOSYS')) return undefined;
      throw error;
    }
  }

  async queryTarget(rank: number, target: number, options: DcOptions = {}): Promise<PoolTargetInfo> {
    const { body } = await this.call(POOL_QUERY_INFO, { rank, targets: [target] }, options);
    const info = body.infos[0];
    if (!info) throw new DaosError('PROTO', 'the reply contains no target information');
    return targetInfoFromWire(info);
  }

  async getProps(numbers: readonly number[] = [], options: DcOptions = {}): Promise<PropEntry[]> {
    const { body } = await this.call(POOL_QUERY, { bits: 0, mapVersion: this.noted, props: numbers }, options);
    return propsFromWire(body.props);
  }

  async listContainers(options: DcOptions = {}): Promise<PoolContainer[]> {
    const { body } = await this.call(POOL_LIST_CONT, {}, options);
    return body.containers.map(({ uuid, label }) => ({ uuid, label }));
  }

  async setAttrs(attrs: Readonly<Record<string, Uint8Array>>, options: DcOptions = {}): Promise<void> {
    const list = Object.entries(attrs).map(([name, value]) => ({ name, value }));
    checkAttrs(list);
    await this.call(POOL_ATTR_SET, { attrs: list }, options);
  }

  async getAttrs(names: readonly string[], options: DcOptions = {}): Promise<(Uint8Array | undefined)[]> {
    checkAttrNames(names);
    const { body } = await this.call(POOL_ATTR_GET, { names }, options);
    return [...body.values];
  }

  async listAttrs(options: DcOptions = {}): Promise<string[]> {
    return [...(await this.call(POOL_ATTR_LIST, {}, options)).body.names];
  }

  async delAttrs(names: readonly string[], options: DcOptions = {}): Promise<void> {
    checkAttrNames(names);
    await this.call(POOL_ATTR_DEL, { names }, options);
  }

  async disconnect(options: DcOptions = {}): Promise<void> {
    if (this.isShared) {
      this.disconnected = true;
      return;
    }
    await this.reconnector?.stop();
    const { system, uuid, handle } = this;
    try {
      const disconnected = this.call(POOL_DISCONNECT, {}, options).catch(unlessGone);
      await Promise.all([disconnected, system.notifyPoolDisconnect?.(uuid, handle)]);
    } catch (error) {
      // it may be open yet
      await system.notifyPoolConnect?.(uuid, handle);
      throw error;
    }
    this.disconnected = true;
  }

  /** `held`: the map before the connect was sent. The service has an older one, or another of that version, only after a restore. */
  private adoptHandle(held: PoolMap, { handle, peer, capas, map }: ConnectedPool): void {
    void this.system.notifyPoolDisconnect?.(this.uuid, this.handle);
    this.handle = handle;
    this.peer = peer;
    this.capas = capas;
    if (this.current === held || map.version > this.current.version) this.current = map;
    this.noted = this.current.version;
    getLogger('pool').warn(`reconnected to pool ${this.label ?? this.uuid}: its handle was closed by a restart or an eviction`);
  }

  /** Asks the ranks of the pool; the service when that does not give the newest map that was heard of. */
  private async fetchMap(options: DcOptions): Promise<PoolMap> {
    const deadline = performance.now() + (options.timeoutMs ?? TIMEOUT_MS_DEFAULT);
    try {
      await this.fetchMapFromRanks(options);
    } catch (error) {
      if (!(error instanceof DaosError) || isDaosError(error, 'CANCELED')) throw error;
    }
    if (this.current.version >= this.noted) return this.current;
    const timeoutMs = Math.max(1, deadline - performance.now());
    this.adoptMap(await this.call(POOL_QUERY, { bits: 0, mapVersion: this.mapVersion }, { ...options, timeoutMs }));
    return this.current;
  }

  private async fetchMapFromRanks({ timeoutMs = Infinity, signal }: DcOptions): Promise<void> {
    const ranks = this.current.servingRanks();
    const start = this.mapSource % ranks.length;
    const left = [...ranks.slice(start), ...ranks.slice(0, start)];
    const next = (): number | undefined => {
      if (left.length > 0) this.mapSource++;
      return left.shift();
    };
    const first = next();
    if (first === undefined) return;
    const input = { pool: this.uuid, version: this.mapVersion };
    const rules = { first, next, mayPass: isDaosError, timeoutMs: Math.min(timeoutMs, MAP_TIMEOUT_MS), signal };
    const result = await hedged(rules, (rank, leftMs, over) =>
      this.system.cart.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_QUERY_MAP, input, { timeoutMs: leftMs, signal: over }),
    );
    this.adoptMap({ mapVersion: result.output.version, data: result.data });
  }

  private adoptMap({ mapVersion, data }: { readonly mapVersion: number; readonly data: Uint8Array }): void {
    this.noteMapVersion(mapVersion);
    if (data.length === 0 || mapVersion <= this.current.version) return;
    this.current = PoolMap.decode(data, mapVersion);
  }
}

const MAP_TIMEOUT_MS = 10_000;

/** A handle that is being closed goes with its pool. */
function unlessGone(error: unknown): void {
  if (!isDaosError(error, 'NONEXIST')) throw error;
}
