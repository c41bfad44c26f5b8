import { join } from 'node:path';

import {
  DeviceRole,
  DeviceSet,
  SMD_TARGETS_MAX,
  SmdDb,
  smdAssign,
  smdDevGetById,
  smdDevList,
  type BioDevice,
  type DeviceEvent,
  type DeviceReport,
  type LedState,
} from '@daos/bio';
import { DaosError, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, tlsKey, type Xstream } from '@daos/engine';
import { Semaphore, getLogger } from '@daos/gurt';

import { excludeOwnTargets } from '../membership/own_targets.js';
import type { PoolSystem } from '../system.js';
import { DeviceDirectories } from './device_directories.js';
import { DeviceOrder, type DeviceListing, type LedOrder } from './device_orders.js';
import { DeviceShards } from './device_shards.js';
import { DeviceOp, type DeviceAttach, type DeviceFailure, type DeviceMediaError, type DeviceStateChange } from './target_device.js';

/** Store of devices in the engine's storage folder. */
const SMD_FILE = 'smd.mdb';
const SCAN_WAIT_MS = 1000;
const ROLES = DeviceRole.DATA;
const MISSING_REMEDY =
  'mount it; if it is lost, empty scm_mount and the data directory, restart daos_server and run "dmg storage format --replace"';
const log = getLogger('bio');

export interface DeviceReplacement {
  readonly oldDevice: Uuid;
  /** The same as `oldDevice` returns that device to service. */
  readonly newDevice: Uuid;
  /** Resolves when the targets are excluded from the pool. Their shards are then discarded. */
  readonly exclude: (pool: Uuid, targets: readonly number[]) => Promise<void>;
}

/** The targets that have a working device again, and the pools that they have shards of. */
export interface ReplacedTargets {
  readonly targets: readonly number[];
  readonly pools: readonly Uuid[];
}

/**
 * The devices of an engine, in its system xstream: which one holds the data files of which targets (SMD), and how they
 * are. All targets of an engine keep their data in one folder, which counts as one device, or as more when there are more
 * targets than one may have. Errors come from the targets; when there are too many the device becomes FAULTY, stays so
 * over restarts, updates and fetches that need it are refused, and its targets
 * leave their pools, until it is replaced.
 */
export class EngineDevices {
  private readonly xs: Xstream;
  private readonly directories = new DeviceDirectories();
  /** Scans and replacements run one at a time. */
  private readonly changes = new Semaphore(1);
  private smd: SmdDb | undefined;
  private set: DeviceSet | undefined;

  constructor(private readonly system: PoolSystem) {
    const { xs } = system;
    this.xs = xs;
    xs.operation(DeviceOrder.LIST, () => this.listings());
    xs.operation(DeviceOrder.SET_FAULTY, (uuid: Uuid) => this.opened().setFaulty(uuid));
    xs.operation(DeviceOrder.LED, (order: LedOrder) => this.switchLed(order));
    xs.operation(DeviceOp.MEDIA_ERROR, (error: DeviceMediaError) => this.mediaError(error));
    // that which this engine told the targets itself changes nothing
    xs.operation(DeviceOp.FAULTY, ({ device, reason }: DeviceFailure) => this.device(device).declareFaulty(reason));
  }

  /** Before pools are started. DER_NONEXIST when a device that targets are bound to is missing, unless it is faulty. */
  async open(): Promise<void> {
    const { storageDir, dataDir = storageDir, targetCount, autoFaulty: criteria } = this.xs.engine;
    const smd = await SmdDb.open(join(storageDir, SMD_FILE));
    try {
      const expected = smdDevList(smd).find(({ state, targets }) => state !== 'FAULTY' && targets.includes(0));
      // a label would turn the mount point of a missing disk into a new device
      if (expected && !(await this.directories.isLabelled(dataDir))) throw new DaosError('NONEXIST', missingText(expected.uuid, dataDir));
      for (const folder of deviceFolders(dataDir, targetCount)) await this.directories.add(folder);
      const present = this.directories.present();
      const faulty = smdDevList(smd).flatMap(({ uuid, state }) => (state === 'FAULTY' ? [uuid] : []));
      const devices = [...new Set([...present, ...faulty])].map((uuid) => ({ uuid, roles: ROLES }));
      smdAssign(smd, {
        devices,
        targets: targetCount,
        sysTarget: false,
        unplugged: (missing) => log.error(missingText(missing, dataDir)),
      });
      this.smd = smd;
      this.set = new DeviceSet({ smd, ...(criteria && { criteria }), listener: (event) => this.onEvent(event) });
      for (const device of devices) this.set.found(device);
      for (const { uuid, state, targets } of this.list()) {
        if (targets.length === 0) await this.directories.checkUnused(uuid);
        else await this.attach(uuid);
        if (state !== 'FAULTY') continue;
        const shards = this.shardsOf(uuid);
        for (const pool of await shards.lostPools()) await shards.suspend(pool);
      }
    } catch (error) {
      this.smd = undefined;
      this.set = undefined;
      await smd.close();
      throw error;
    }
  }

  /**
   * When pools are started: their files are open, and what lies in their indexes can be served, but a device that was
   * faulty serves nothing more.
   */
  async applyState(): Promise<void> {
    for (const { uuid, state } of this.list()) {
      if (state !== 'FAULTY') continue;
      log.error(`device ${uuid} was already ${state} at startup: it serves no data`);
      await this.takeOutOfService({ device: uuid, reason: 'it was faulty before the engine started' });
    }
  }

  /** See `dsDeviceReplace`. */
  replace({ oldDevice, newDevice, exclude }: DeviceReplacement): Promise<ReplacedTargets> {
    return this.changes.run(async () => {
      await this.rescan();
      await this.checkReplacement(oldDevice, newDevice);
      const shards = this.shardsOf(oldDevice);
      const lost = await shards.lostPools();
      for (const pool of lost) shards.checkStarted(pool);
      for (const pool of lost) await exclude(pool, shards.targets);
      // until SMD changes the old device stays faulty, so an interrupted replacement can be repeated
      for (const pool of lost) await shards.reset(pool);
      this.rebind(oldDevice, newDevice);
      await this.attach(newDevice);
      const pools = this.system.poolIds();
      // a shard that cannot be opened does not keep the others closed
      const failed = (await Promise.allSettled(pools.map((pool) => shards.resume(pool)))).find((result) => result.status === 'rejected');
      if (failed) throw failed.reason;
      return { targets: shards.targets, pools };
    });
  }

  list(): DeviceReport[] {
    return this.set?.list() ?? [];
  }

  async close(): Promise<void> {
    const { smd } = this;
    this.smd = undefined;
    this.set = undefined;
    await smd?.close();
  }

  private mediaError({ device, target, kind, detail }: DeviceMediaError): void {
    this.device(device).mediaError(kind, `target ${target}: ${detail}`);
  }

  private device(uuid: Uuid): BioDevice {
    return this.opened().get(uuid);
  }

  private opened(): DeviceSet {
    if (!this.set) throw new DaosError('SHUTDOWN', 'the devices of this engine are closed');
    return this.set;
  }

  private shardsOf(device: Uuid): DeviceShards {
    if (!this.smd) throw new DaosError('SHUTDOWN', 'the devices of this engine are closed');
    // an earlier start may have had more targets
    const targets = smdDevGetById(this.smd, device).targets.filter((target) => target < this.xs.engine.targetCount);
    return new DeviceShards(this.system, targets);
  }

  private async attach(uuid: Uuid): Promise<void> {
    await this.xs.onTargets<DeviceAttach, void>(DeviceOp.ATTACH, { uuid, roles: ROLES }, this.shardsOf(uuid).targets);
  }

  /** Finds out which faulty devices were removed, and what has taken their place. */
  private async rescan(): Promise<void> {
    if (!this.set) return;
    await this.directories.rescan((uuid) => this.device(uuid).state === 'NORMAL');
    const present = this.directories.present();
    for (const uuid of present) this.opened().found({ uuid, roles: ROLES });
    for (const { uuid } of this.list()) if (!present.includes(uuid)) this.opened().unplugged(uuid);
  }

  private async checkReplacement(oldDevice: Uuid, newDevice: Uuid): Promise<void> {
    const { state } = this.device(oldDevice);
    if (state === 'NORMAL') {
      throw new DaosError('INVAL', `device ${oldDevice} is in service: run "dmg storage set nvme-faulty" before replacing it`);
    }
    if (state !== 'FAULTY') throw new DaosError('INVAL', `device ${oldDevice} is not in use: --old-uuid must name a faulty device`);
    if (this.directories.directoryOf(newDevice) === undefined) {
      const { storageDir, dataDir = storageDir } = this.xs.engine;
      const remedy = `mount it at ${dataDir}, and take its UUID from "dmg storage query list-devices"`;
      throw new DaosError('INVAL', `this engine has no device ${newDevice}: ${remedy}`);
    }
    if (newDevice === oldDevice) return;
    if (this.device(newDevice).state !== 'OUT') throw new DaosError('INVAL', `device ${newDevice} is in use: it cannot replace another`);
    await this.directories.checkUnused(newDevice);
  }

  private rebind(oldDevice: Uuid, newDevice: Uuid): void {
    for (const state of ['TEARDOWN', 'OUT'] as const) this.device(oldDevice).moveTo(state, 'it is being replaced');
    this.opened().replace(oldDevice, newDevice).moveTo('NORMAL', 'its targets are bound to it');
    raiseRas(this.xs, {
      id: RasId.DEVICE_REPLACE,
      type: RasType.INFO,
      severity: RasSeverity.NOTICE,
      msg: oldDevice === newDevice ? `device ${newDevice} is back in service` : `device ${newDevice} has replaced device ${oldDevice}`,
      hwId: newDevice,
    });
  }

  /** A device that is neither in use nor present has been replaced, or removed before it was used. */
  private async listings(): Promise<DeviceListing[]> {
    // a replacement takes long, and so does a read from a failing disk: the last scan is then good enough
    if (await this.changes.acquire(AbortSignal.timeout(SCAN_WAIT_MS))) await this.rescan().finally(() => this.changes.release());
    return this.list().flatMap((report) => {
      const folder = this.directories.directoryOf(report.uuid);
      if (folder === undefined && report.targets.length === 0) return [];
      return [{ ...report, folder: folder ?? '', led: folder === undefined ? 'NA' : this.device(report.uuid).led.state }];
    });
  }

  private switchLed({ device, identifyMinutes, reset }: LedOrder): LedState {
    const { led } = this.device(device);
    if (reset === true) return led.reset();
    return identifyMinutes === undefined ? led.state : led.identify(identifyMinutes);
  }

  private onEvent(event: DeviceEvent): void {
    const { device } = event;
    if (event.type === 'mediaError') {
      raiseRas(this.xs, {
        id: RasId.DEVICE_MEDIA_ERROR,
        type: RasType.INFO,
        severity: RasSeverity.ERROR,
        msg: `${event.kind} error on device ${device}: ${event.detail}`,
        hwId: device,
      });
      return;
    }
    const { from, to, reason } = event;
    log.warn(`device ${device}: ${from} -> ${to}: ${reason}`);
    if (to !== 'FAULTY') return;
    raiseRas(this.xs, {
      id: RasId.DEVICE_SET_FAULTY,
      type: RasType.INFO,
      severity: RasSeverity.NOTICE,
      msg: `device ${device} is faulty: ${reason}`,
      hwId: device,
    });
    this.takeOutOfService({ device, reason }).catch((error: unknown) => {
      log.error(`cannot notify the targets that device ${device} is ${to}: ${String(error)}`);
    });
  }

  private async takeOutOfService({ device, reason }: DeviceFailure): Promise<void> {
    const { targets } = this.shardsOf(device);
    await this.xs.onTargets<DeviceStateChange, void>(DeviceOp.STATE, { device, state: 'FAULTY', reason });
    // it takes as long as the leaders of the pools do
    excludeOwnTargets(this.system, targets).catch((error: unknown) => {
      log.error(`cannot exclude the targets of faulty device ${device}: ${String(error)}`);
    });
  }
}

export const ENGINE_DEVICES = tlsKey<EngineDevices>('pool.devices');

/**
 * Binds the targets of a faulty device to the one that is now in its directory, in the system xstream:
 * 1. Pools whose data files are gone exclude the targets. Any refusal ends the replacement before anything is discarded.
 * 2. The shards of those pools are replaced with empty ones. Shards that still have their data files are kept.
 * 3. SMD binds the targets to the new device, and they reopen their shards.
 *
 * The caller reintegrates the targets. DER_INVAL when the old device is not faulty, or the new one is missing, in use or not empty.
 */
export function dsDeviceReplace(xs: Xstream, replacement: DeviceReplacement): Promise<ReplacedTargets> {
  return xs.tls(ENGINE_DEVICES).replace(replacement);
}

function missingText(device: Uuid, dataDir: string): string {
  return `device ${device} of this engine is missing from ${dataDir}: ${MISSING_REMEDY}`;
}

/** Folders that are the devices of an engine: each serves a limited number of targets. */
export function deviceFolders(dataDir: string, targetCount: number): string[] {
  const count = Math.ceil(targetCount / SMD_TARGETS_MAX);
  return Array.from({ length: count }, (_, i) => (i === 0 ? dataDir : join(dataDir, `device-${i}`)));
}
