import { DeviceRole, DeviceSet, type BioDevice, type DeviceEvent, type DeviceReport, type LedState, type SmdDb } from '@daos/bio';
import { DaosError, pause, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, tlsKey, type Xstream } from '@daos/engine';
import { Semaphore, errorMessage, getLogger } from '@daos/gurt';

import { excludeOwnTargets } from '../membership/own_targets.js';
import type { PoolSystem } from '../system.js';
import type { DataDevice } from './data_device.js';
import type { DataDevices } from './data_devices.js';
import { DeviceOrder, type DeviceListing, type LedOrder } from './device_orders.js';
import { DeviceShards, isDataMissing } from './device_shards.js';
import { Replacement, type DeviceReplacement, type ReplacedTargets } from './replacement.js';
import { settleSuccessors } from './successors.js';
import { DeviceOp, type DeviceAttach, type DeviceFailure, type DeviceMediaError, type DeviceStateChange } from './target_device.js';

const SCAN_WAIT_MS = 1000;
const SCAN_TIMEOUT_MS = 10_000;
const ROLES = DeviceRole.DATA;
const log = getLogger('bio');

/**
 * The states of an engine's devices, in its system xstream. Errors come from the targets. When there are too many the device becomes
 * FAULTY, also across restarts: it refuses I/O, and its targets leave their pools until it is replaced.
 */
export class EngineDevices {
  private readonly xs: Xstream;
  private readonly devices: DataDevices;
  /** Scans and replacements run one at a time. */
  private readonly changes = new Semaphore(1);
  private smd: SmdDb | undefined;
  private set: DeviceSet | undefined;

  constructor(private readonly system: PoolSystem) {
    const { xs } = system;
    this.xs = xs;
    this.devices = system.storage.devices;
    xs.operation(DeviceOrder.LIST, () => this.listings());
    xs.operation(DeviceOrder.POOLS, () => system.storage.listData());
    xs.operation(DeviceOrder.SET_FAULTY, (uuid: Uuid) => this.opened().setFaulty(uuid));
    xs.operation(DeviceOrder.LED, (order: LedOrder) => this.switchLed(order));
    xs.operation(DeviceOp.MEDIA_ERROR, (error: DeviceMediaError) => this.mediaError(error));
    // that which this engine told the targets itself changes nothing
    xs.operation(DeviceOp.FAULTY, ({ device, reason }: DeviceFailure) => this.device(device).declareFaulty(reason));
  }

  /** Before pools are started. Throws as `DataDevices.open`. */
  async open(): Promise<void> {
    const { devices } = this;
    const { autoFaulty: criteria } = this.xs.engine;
    const smd = (this.smd = await devices.open());
    try {
      await settleSuccessors(this.system.storage);
      for (const uuid of devices.assigned) await this.examine(smd, uuid);
      this.set = new DeviceSet({ smd, ...(criteria && { criteria }), listener: (event) => this.onEvent(event) });
      for (const { uuid } of [...devices.present, ...this.list()]) this.set.found({ uuid, roles: ROLES });
      for (const { uuid, targets } of this.list()) {
        if (targets.length > 0) await this.attach(uuid);
        else if (devices.isFixed) await devices.checkUnused(uuid);
      }
    } catch (error) {
      await this.close();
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
      const failure = { device: uuid, reason: this.devices.faultOf(uuid) ?? '' };
      log.error(`device ${uuid} is ${state} at startup: ${failure.reason}`);
      if (this.devices.isNewlyFaulty(uuid)) this.announce(failure);
      await this.takeOutOfService(failure);
    }
  }

  /** See `dsDeviceReplace`. */
  replace(order: DeviceReplacement): Promise<ReplacedTargets> {
    const { oldDevice, newDevice } = order;
    return this.changes.run(async () => {
      await this.rescan();
      await settleSuccessors(this.system.storage);
      const device = await this.checkReplacement(oldDevice, newDevice);
      await device.claim();
      try {
        return await new Replacement(this.system, order, device).run(async () => {
          this.rebind(oldDevice, newDevice);
          await this.attach(newDevice);
        });
      } finally {
        if (this.set?.get(newDevice).state !== 'NORMAL') await device.release();
      }
    });
  }

  /** Whether a device has failed a read or a write since it was put into service. */
  hasIoErrors(device: Uuid): boolean {
    const { read = 0, write = 0 } = this.set?.get(device).errorCounts ?? {};
    return read + write > 0;
  }

  declareFaulty(device: Uuid, reason: string): void {
    this.set?.get(device).declareFaulty(reason);
  }

  list(): DeviceReport[] {
    return this.set?.list() ?? [];
  }

  async close(): Promise<void> {
    const { smd } = this;
    this.smd = undefined;
    this.set = undefined;
    await Promise.all([this.devices.close(), smd?.close()]);
  }

  /**
   * Checks all shards of a device before any is opened: opening one replays its log, and if that went to an outdated copy of the disk, the
   * right disk could never return. A device that fails becomes faulty, and its shards stay closed.
   */
  private async examine(smd: SmdDb, device: Uuid): Promise<void> {
    const { devices } = this;
    const shards = this.shardsOf(device);
    const pools = await this.system.storage.list();
    // otherwise the start of a pool is retried while its disk has errors
    const failsOnErrors = devices.isFaulty(device) || (devices.areSeveral && this.xs.engine.autoFaulty?.enable !== false);
    let staysClosed = devices.isFaulty(device) && !devices.isFixed;
    for (const pool of pools) {
      const fault = staysClosed ? undefined : await shards.fault(pool);
      if (!fault || !(failsOnErrors || isDataMissing(fault))) continue;
      devices.setFaulty(smd, device, fault.detail);
      staysClosed = true;
    }
    for (const pool of pools) {
      if (staysClosed || (devices.isFaulty(device) && (await shards.absentTargets(pool)).length > 0)) await shards.suspend(pool);
    }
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
    return new DeviceShards(this.system, this.devices.targetsOf(device), device);
  }

  private async attach(uuid: Uuid): Promise<void> {
    await this.xs.onTargets<DeviceAttach, void>(DeviceOp.ATTACH, { uuid, roles: ROLES }, this.shardsOf(uuid).targets);
  }

  /** Finds out which faulty devices were removed, and what has taken their place. */
  private async rescan(): Promise<void> {
    if (!this.set) return;
    await this.devices.rescan();
    const present = this.devices.present.map(({ uuid }) => uuid);
    for (const uuid of present) this.opened().found({ uuid, roles: ROLES });
    for (const { uuid } of this.list()) if (!present.includes(uuid)) this.opened().unplugged(uuid);
  }

  private async checkReplacement(oldDevice: Uuid, newDevice: Uuid): Promise<DataDevice> {
    const { state } = this.device(oldDevice);
    if (state === 'NORMAL') {
      throw new DaosError('INVAL', `device ${oldDevice} is in service: run "dmg storage set nvme-faulty" before replacing it`);
    }
    if (!this.devices.isFaulty(oldDevice))
      throw new DaosError('INVAL', `device ${oldDevice} is not in use: --old-uuid must name a faulty device`);
    const found = this.devices.find(newDevice);
    if (!found) {
      const remedy = `mount it at ${this.devices.paths.join(' or ')}, and take its UUID from "dmg storage query list-devices"`;
      throw new DaosError('INVAL', `this engine has no device ${newDevice}: ${remedy}`);
    }
    if (newDevice === oldDevice) return found;
    if (this.device(newDevice).state !== 'OUT') throw new DaosError('INVAL', `device ${newDevice} is in use: it cannot replace another`);
    await this.devices.checkUnused(newDevice);
    return found;
  }

  private rebind(oldDevice: Uuid, newDevice: Uuid): void {
    this.opened().retire(oldDevice);
    this.opened().replace(oldDevice, newDevice).moveTo('NORMAL', 'its targets are bound to it');
    if (this.smd) this.devices.bind(this.smd);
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
    const rescan = async (): Promise<void> => {
      if (await this.changes.acquire(AbortSignal.timeout(SCAN_WAIT_MS))) await this.rescan().finally(() => this.changes.release());
    };
    await Promise.race([rescan(), pause(SCAN_TIMEOUT_MS, this.system.stopping.signal)]);
    const listings: DeviceListing[] = [];
    for (const report of this.list()) {
      const found = this.devices.find(report.uuid);
      if (!found && report.targets.length === 0) continue;
      const problems = [this.devices.faultOf(report.uuid) ?? []].flat();
      const space = await found?.space().catch((error: unknown) => void problems.push(`its space is unknown: ${errorMessage(error)}`));
      listings.push({
        ...report,
        ...(space ?? { totalBytes: 0, freeBytes: 0 }),
        ...(problems.length > 0 && { problem: problems.join('; ') }),
        folder: found?.path ?? '',
        led: found ? this.device(report.uuid).led.state : 'NA',
      });
    }
    return listings;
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
    this.devices.noteFaulty(device, reason);
    this.announce({ device, reason });
    this.takeOutOfService({ device, reason }).catch((error: unknown) => {
      log.error(`cannot notify the targets that device ${device} is ${to}: ${String(error)}`);
    });
  }

  private announce({ device, reason }: DeviceFailure): void {
    raiseRas(this.xs, {
      id: RasId.DEVICE_SET_FAULTY,
      type: RasType.INFO,
      severity: RasSeverity.NOTICE,
      msg: `device ${device} is faulty: ${reason}`,
      hwId: device,
    });
  }

  private async takeOutOfService({ device, reason }: DeviceFailure): Promise<void> {
    const { targets } = this.shardsOf(device);
    await this.xs.onTargets<DeviceStateChange, void>(DeviceOp.STATE, { device, state: 'FAULTY', reason });
    const complain = (what: string) => (error: unknown) => log.error(`cannot ${what} of faulty device ${device}: ${String(error)}`);
    // it takes as long as the leaders of the pools do
    excludeOwnTargets(this.system, targets).catch(complain('exclude the targets'));
    if (!this.devices.isFixed) this.closeShards(device).catch(complain('close the shards'));
  }

  /** Lets the administrator remove a device, and pools start without it. Not under `changes`, because a stalled disk can block it. */
  private async closeShards(device: Uuid): Promise<void> {
    const pools = await this.system.storage.list();
    if (!this.devices.isFaulty(device)) return;
    await Promise.all([this.devices.find(device)?.release(), ...pools.map((pool) => this.shardsOf(device).suspend(pool))]);
  }
}

export const ENGINE_DEVICES = tlsKey<EngineDevices>('pool.devices');

/**
 * Binds the targets of a faulty device to a new one, in the system xstream:
 * 1. A returning device must have the current data of all its shards (DER_DF_INVAL), and any device the space for new ones (DER_NOSPACE).
 * 2. Pools that get empty shards exclude the targets. DER_RF if the old shards may hold the only copy of data.
 * 3. The empty shards are built beside the old ones; see `Successor`. After a failure or a crash up to here, the old device can return.
 * 4. SMD binds the targets to the new device. The old indexes are deleted, and the targets reopen their shards.
 *
 * The caller reintegrates the targets. DER_INVAL when the old device is not faulty, or the new one is missing, in use or not empty.
 */
export function dsDeviceReplace(xs: Xstream, replacement: DeviceReplacement): Promise<ReplacedTargets> {
  return xs.tls(ENGINE_DEVICES).replace(replacement);
}
