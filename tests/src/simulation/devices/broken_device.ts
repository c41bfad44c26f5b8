import { MgmtMethod } from '@daos/drpc';
import { DevManageResp, DevReplaceReq, NvmeDevState, SetFaultyReq, SmdDevReq, SmdDevResp, type SmdDevice } from '@daos/proto/ctl/smd';
import { InvariantError, type Fault, type SimDisk } from '@daos/simulation';

import type { Administrator } from '../administrator.js';
import type { Cluster, Host } from '../cluster.js';
import { failedServersOf, nameOf } from '../faults.js';
import type { DeviceFault, DeviceSettings } from '../settings.js';
import type { Client } from '../workloads/workload.js';
import { devicePaths, insertDisk } from './data_disks.js';
import { Witness } from './witness.js';

const POLL_MS = 2000;
/** It covers the restart of an engine that the system has excluded, a rebuild that was held back, and a reintegration. */
const STEP_MS_MAX = 400_000;
const IO_ERROR_RATE = 0.2;
/** Longer than the time for which a device can go back undetected. */
const IMAGE_AGE_MS = 2000;
/** A replacement takes about this long. */
const INTERRUPT_MS_MAX = 25;
const RESTART_MS = 1000;
/** The least that can be formatted: it has space for 16 MiB of shards. */
const SMALL_DEVICE_BYTES = 32 * 1024 * 1024;
/** Before the administrator brings back a disk that may hold the only copy of something. */
const ATTEMPTS_MAX = 5;

/**
 * One data device breaks, and is repaired:
 * 1. `prepare` stores values while the pool is healthy, so each has a copy on another rank.
 * 2. The fault strikes. Except for stalls and occasional errors, it lasts until the repair.
 * 3. When the other faults have ended, the values have to be readable once commands are undone, and health has to name a faulty device.
 * 4. The administrator returns or replaces the disk, and forces nothing. With `isRepairedEarly`, that begins during the other faults.
 */
export class BrokenDevice {
  private readonly path: string;
  /** The one that the engine has last served from. */
  private disk: SimDisk;
  /** From before the witness's values. */
  private readonly image: SimDisk['directory'];
  private uuid = '';
  private mend = (): void => undefined;
  private repairing: Promise<void> | undefined;

  /** `isAlone`: no other rank misses a write, so the device holds the only copy of nothing that has redundancy. */
  private constructor(
    private readonly cluster: Cluster,
    private readonly admin: Administrator,
    private readonly settings: DeviceSettings,
    private readonly host: Host,
    private readonly witness: Witness,
    private readonly isAlone: boolean,
  ) {
    this.path = devicePaths(settings)[settings.slot] ?? '';
    this.disk = host.mounts.get(this.path) as SimDisk;
    this.image = this.disk.directory.copy();
  }

  /** Undefined unless one of the faults of a round is that of a device. */
  static async prepare(cluster: Cluster, admin: Administrator, client: Client, round: readonly Fault[]): Promise<BrokenDevice | undefined> {
    const { simulation, settings } = cluster;
    const { devices } = settings;
    const fault = round.find((one) => nameOf(one) === devices?.fault);
    if (!devices || fault?.kind !== 'custom') return undefined;
    const host = simulation.processNamed(fault.args.process);
    const isAlone = devices.isQuiet || round.flatMap((one) => failedServersOf(one, settings)).every((name) => name === host.name);
    const device = new BrokenDevice(cluster, admin, devices, host, await Witness.create(client), isAlone);
    await device.arm();
    return device;
  }

  /** For when the faults have ended. */
  async checkAndRepair(): Promise<void> {
    if (this.repairing) return this.repairing;
    const { witness } = this;
    await this.eventually('data with an intact copy is unreadable', async () => {
      // Passing I/O errors may have made the device with the other copy faulty too.
      await this.admin.returnDevices();
      await this.admin.undoRemovals();
      await witness.read();
    });
    if (this.settings.isQuiet) await this.awaitOtherRanks();
    if (this.isAlone) await this.eventually('writes fail beside one broken device', () => witness.write());
    await this.eventually('health does not name a faulty device', () => this.checkHealth());
    await this.repair();
  }

  /** For when the pool is healthy again. */
  async checkCopies(): Promise<void> {
    await this.witness.read();
    await this.witness.verify();
  }

  /** A rank that has failed beside the device would miss the witness's own writes. */
  private async awaitOtherRanks(): Promise<void> {
    await this.eventually('another rank does not return', async () => {
      const disabled = (await this.admin.query()).disabledRanks;
      if (disabled.match(/\d+/g)?.some((rank) => Number(rank) !== this.host.id)) throw new Error(`ranks ${disabled} are disabled`);
    });
    // Until then some target may lack the pool map with its return.
    await this.admin.sleep(POLL_MS);
  }

  private async arm(): Promise<void> {
    const { cluster, admin, settings } = this;
    const { simulation } = cluster;
    this.uuid = (await this.list()).find(({ ctrlr }) => ctrlr?.pciAddr === this.path)?.uuid ?? '';
    await this.witness.write();
    await admin.sleep(IMAGE_AGE_MS);
    admin.deviceUnderRepair = this.uuid;
    simulation.defineFault(settings.fault, (_, forMs) => {
      this.strike(settings.fault, forMs);
      if (!settings.isRepairedEarly) return;
      simulation.after(forMs, () => void (this.repairing = this.repair().catch((error: unknown) => simulation.fail(error))));
    });
  }

  private strike(fault: DeviceFault, forMs: number): void {
    const { disk, host, path } = this;
    switch (fault) {
      case 'deadDevice':
        this.mend = disk.impair(1);
        return;
      case 'deviceErrors':
        return this.cluster.simulation.after(forMs, disk.impair(IO_ERROR_RATE));
      case 'deviceStall':
        return disk.stall(forMs);
      case 'missingDevice':
        return this.restart(() => host.mounts.delete(path));
      case 'staleDevice':
        return this.restart(() => (insertDisk(host, path, this.settings).directory = this.image));
      case 'evictedDevice':
        return void this.setFaulty().catch((error: unknown) => this.cluster.log(`dmg: ${String(error)}`));
    }
  }

  private restart(whileDown = (): unknown => undefined): void {
    const { host, cluster } = this;
    if (cluster.simulation.random.below(2) === 0) host.hold();
    else host.kill();
    whileDown();
    cluster.simulation.after(RESTART_MS, () => host.release());
  }

  private async checkHealth(): Promise<void> {
    if (!(await this.list()).some((device) => device.uuid === this.uuid && isFaulty(device))) return;
    const texts = (await this.admin.query()).health?.problems.map(({ text }) => text) ?? [];
    if (!texts.some((text) => text.includes(this.uuid))) throw new Error(`it reports [${texts.join('; ')}]`);
  }

  private async repair(): Promise<void> {
    const { cluster, admin, host, path, settings } = this;
    const mayBeRefused = !this.isAlone || cluster.settings.isMixed;
    const isReplaced = settings.remedy !== 'return';
    if (!isReplaced) this.mend();
    else await this.eventually('a device cannot be set faulty', () => this.setFaulty());
    let [attempts, isInterrupted] = [0, settings.isRepairInterrupted];
    const disks = [
      ...(settings.remedy === 'smallDiskFirst' ? [() => insertDisk(host, path, settings, SMALL_DEVICE_BYTES)] : []),
      isReplaced ? () => insertDisk(host, path, settings) : () => this.putBack(),
    ];
    await this.eventually('a faulty device cannot be replaced', async () => {
      const faulty = (await this.list()).find((device) => device.uuid === this.uuid && isFaulty(device));
      if (!faulty) return;
      if (attempts++ === ATTEMPTS_MAX && mayBeRefused) this.putBack();
      else disks.shift()?.();
      const successor = (await this.list()).find(({ ctrlr }) => ctrlr?.pciAddr === path);
      if (!successor) throw new Error(`no device is listed at ${path}`);
      const crash = isInterrupted ? this.crashSoon() : undefined;
      isInterrupted = false;
      cluster.log(`dmg: replace ${faulty.uuid} with ${successor.uuid}`);
      admin.expectReturnOf(host.id);
      const request = { oldDevUuid: faulty.uuid, newDevUuid: successor.uuid };
      await Promise.all([admin.callRank(host.id, MgmtMethod.DEV_REPLACE, [DevReplaceReq, request], DevManageResp), crash]);
    });
    // Errors that it has had may still make it faulty.
    if (!isReplaced) admin.suspectDisks.add(host.id);
    admin.deviceUnderRepair = undefined;
  }

  private async crashSoon(): Promise<never> {
    await this.admin.sleep(INTERRUPT_MS_MAX * this.cluster.simulation.random.next());
    this.restart();
    throw new Error('the engine has crashed');
  }

  private putBack(): void {
    this.cluster.log(`the original disk is back at ${this.host.name}:${this.path}`);
    this.mend();
    this.host.mounts.set(this.path, this.disk);
  }

  private async setFaulty(): Promise<void> {
    if ((await this.list()).some((device) => device.uuid === this.uuid && isFaulty(device))) return;
    // An image that lacked only what the log holds has been accepted, and is now the newer one.
    this.disk = this.host.mounts.get(this.path) ?? this.disk;
    await this.admin.callRank(this.host.id, MgmtMethod.DEV_SET_FAULTY, [SetFaultyReq, { uuid: this.uuid }], DevManageResp);
  }

  private async list(): Promise<SmdDevice[]> {
    if (!this.cluster.engineOf(this.host)) throw new Error(`the engine of ${this.host.name} has not joined`);
    return (await this.admin.callRank(this.host.id, MgmtMethod.SMD_LIST_DEVS, [SmdDevReq, {}], SmdDevResp)).devices;
  }

  /** Repeats a step until it succeeds. */
  private async eventually(complaint: string, step: () => Promise<void>): Promise<void> {
    const { simulation } = this.cluster;
    for (const deadlineMs = simulation.nowMs + STEP_MS_MAX; ; await this.admin.sleep(POLL_MS)) {
      try {
        return await step();
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        if (simulation.nowMs > deadlineMs) throw new InvariantError(`${complaint}: ${String(error)}`);
        this.cluster.log(`${complaint} so far: ${String(error)}`);
      }
    }
  }
}

function isFaulty({ ctrlr, tgtIds }: SmdDevice): boolean {
  return tgtIds.length > 0 && ctrlr?.devState !== NvmeDevState.NORMAL;
}
