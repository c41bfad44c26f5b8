import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { DeviceRole, SMD_TARGETS_MAX, SmdDb, deviceFolderFormat, smdAssign, smdDevList, smdDevSetState, type SmdDevice } from '@daos/bio';
import { BlobStore, smdRecover } from '@daos/bio/internal';
import { DaosError, isDaosError, isNoRoom, isUuid, type Uuid } from '@daos/common';
import type { EngineInfo } from '@daos/engine';
import { errorMessage } from '@daos/gurt';

import { blockSlot, directorySlot, type DataDevice, type DeviceSlot } from './data_device.js';

const SMD_FILE = 'smd.mdb';
const MISSING_REMEDY =
  'mount it; if it is lost, empty scm_mount and the data directory, restart daos_server and run "dmg storage format --replace", ' +
  'which loses all data of this rank that has no copy on another';

/** Where the data files of an engine's targets are. SMD binds each target to a device, and labels tell which device is at which path. */
export class DataDevices {
  /** `bdev_list`, or the metadata tier if that holds the data too. */
  readonly paths: readonly string[];
  /** Whether all data files are in one directory that is known without `open`. */
  readonly isFixed: boolean;
  private readonly found = new Map<DeviceSlot, DataDevice | undefined>();
  private bound: readonly SmdDevice[] = [];
  /** Why devices have become faulty since the engine started. */
  private readonly reasons = new Map<Uuid, string>();

  constructor(private readonly engine: EngineInfo) {
    const { storageDir, dataDir, dataTier } = engine;
    this.paths = dataTier?.paths ?? [dataDir ?? storageDir];
    this.isFixed = dataDir !== undefined || !dataTier;
  }

  /** Whether a device can fail without the others. */
  get areSeveral(): boolean {
    return this.assigned.length > (this.isFixed ? Math.ceil(this.engine.targetCount / SMD_TARGETS_MAX) : 1);
  }

  /** Those that have targets, present or not. */
  get assigned(): Uuid[] {
    return this.bound.map(({ uuid }) => uuid).filter((uuid) => this.targetsOf(uuid).length > 0);
  }

  get present(): DataDevice[] {
    return [...this.found.values()].filter((device) => device !== undefined);
  }

  /** Those of the data tier that have targets, one for each directory. */
  get inUse(): DataDevice[] {
    if (this.isFixed) return this.present.filter(({ path }) => path === this.engine.dataDir);
    return this.present.filter(({ uuid }) => this.targetsOf(uuid).length > 0);
  }

  /**
   * Finds and claims the devices, spreads new targets over them, and returns SMD, which the caller closes. A device that is missing
   * or cannot be claimed becomes faulty if another one works. Otherwise its error is thrown, and no state changes.
   */
  async open(): Promise<SmdDb> {
    const smd = await SmdDb.open(join(this.engine.storageDir, SMD_FILE));
    try {
      this.bind(smd);
      const unusable = await this.scan();
      if (!this.isFixed && this.bound.length === 0) await smdRecover(smd, this.present);
      const uuids = new Set([...this.present, ...this.bound].map(({ uuid }) => uuid));
      const devices = [...uuids].map((uuid) => ({ uuid, roles: DeviceRole.DATA }));
      smdAssign(smd, { devices, targets: this.engine.targetCount, sysTarget: false });
      this.bind(smd);
      for (const [uuid, reason] of [...unusable, ...(await this.claim())]) this.setFaulty(smd, uuid, reason);
      return smd;
    } catch (error) {
      await Promise.all([this.close(), smd.close()]);
      throw error;
    }
  }

  /** To be called after every change of SMD. */
  bind(smd: SmdDb): void {
    this.bound = smdDevList(smd).filter(({ targets }) => targets.length > 0);
  }

  /** Takes effect even if SMD could not store it. */
  noteFaulty(device: Uuid, reason: string): void {
    this.reasons.set(device, reason);
    this.bound = this.bound.map((row) => (row.uuid === device ? { ...row, state: 'FAULTY' } : row));
  }

  /** During the engine's start. */
  setFaulty(smd: SmdDb, device: Uuid, reason: string): void {
    if (!this.isFaulty(device)) smdDevSetState(smd, device, 'FAULTY');
    this.noteFaulty(device, reason);
  }

  /** Why a device is faulty; undefined if it is not. */
  faultOf(device: Uuid): string | undefined {
    return this.isFaulty(device) ? (this.reasons.get(device) ?? 'it was faulty before the engine started') : undefined;
  }

  isNewlyFaulty(device: Uuid): boolean {
    return this.isFaulty(device) && this.reasons.has(device);
  }

  /** Looks again at every path that has no device in service. */
  async rescan(): Promise<void> {
    await this.addLinkedSlots();
    const scanned = new Map<DeviceSlot, DataDevice | undefined>();
    for (const [slot, device] of this.found) {
      if (device && this.targetsOf(device.uuid).length > 0 && !this.isFaulty(device.uuid)) continue;
      await device?.release();
      scanned.set(slot, await slot.findOrOffer().catch(() => undefined));
      this.found.set(slot, undefined);
      // the device that was here may have moved to a path that has already been scanned
      for (const [place, found] of scanned) if (found && !this.find(found.uuid)) this.found.set(place, found);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.present.map((device) => device.release()));
  }

  find(device: Uuid | undefined): DataDevice | undefined {
    return this.present.find(({ uuid }) => uuid === device);
  }

  deviceOf(target: number): Uuid | undefined {
    return this.bound.find(({ targets }) => targets.includes(target))?.uuid;
  }

  /** An earlier start may have had more targets. */
  targetsOf(device: Uuid): number[] {
    return this.bound.find(({ uuid }) => uuid === device)?.targets.filter((target) => target < this.engine.targetCount) ?? [];
  }

  isFaulty(device: Uuid | undefined): boolean {
    return this.bound.some(({ uuid, state }) => uuid === device && state === 'FAULTY');
  }

  /** Whether a target has closed its shards because of its device, while the engine has others. */
  isWithdrawn(target: number): boolean {
    return this.isFaulty(this.deviceOf(target)) && this.areSeveral;
  }

  /** DER_NVME_IO if the device of one of the targets is faulty. */
  checkWorking(targets: readonly number[]): void {
    const faulty = targets.map((target) => this.deviceOf(target)).find((device) => this.isFaulty(device));
    if (faulty === undefined) return;
    throw new DaosError('NVME_IO', `device ${faulty} of rank ${this.engine.rank} is faulty: replace it with "dmg storage replace nvme"`);
  }

  /** Undefined without a data tier. That of a missing device does not exist. */
  directoryOf(device: Uuid | undefined): string | undefined {
    return this.isFixed ? this.engine.dataDir : (this.find(device)?.directory ?? join(this.engine.storageDir, `missing-device-${device}`));
  }

  /** DER_INVAL for a new device with data of pools. It may be another engine's, and its files would be overwritten or deleted. */
  async checkUnused(device: Uuid): Promise<void> {
    const directory = this.find(device)?.directory;
    const pool = directory !== undefined && existsSync(directory) ? (await readdir(directory)).find(isUuid) : undefined;
    if (pool === undefined) return;
    throw new DaosError(
      'INVAL',
      `new device ${device} in ${directory} holds data of pool ${pool}: mount an empty file system, or empty it, which loses that data`,
    );
  }

  /** Deletes the blob maps of a device that has been replaced, if it has any. */
  async forget(device: Uuid): Promise<void> {
    await rm(BlobStore.of(this.engine.storageDir, device).directory, { recursive: true, force: true });
  }

  private async addLinkedSlots(): Promise<void> {
    const directory = this.engine.dataTier?.linkDirectory;
    if (directory === undefined) return;
    const known = new Set([...this.found.keys()].map(({ path }) => path));
    for (const name of await readdir(directory).catch(() => [])) {
      const path = join(directory, name);
      if (!known.has(path)) this.found.set(blockSlot(path, this.engine, { isListed: true }), undefined);
    }
  }

  private slots(): DeviceSlot[] {
    const { engine, paths } = this;
    const { storageClass, otherPaths = [], isDirect = false } = engine.dataTier ?? {};
    if (storageClass === 'kdev')
      return [...paths, ...otherPaths].map((path) => blockSlot(path, engine, { isListed: paths.includes(path) }));
    const split = this.isFixed ? undefined : paths.find((path) => deviceFolders(path, engine.targetCount).slice(1).some(existsSync));
    if (split !== undefined)
      throw new DaosError('INVAL', `${split} serves more than ${SMD_TARGETS_MAX} targets: it must stay alone in bdev_list`);
    const directories = this.isFixed ? paths.flatMap((path) => deviceFolders(path, engine.targetCount)) : paths;
    return directories.map((path) => directorySlot(path, isDirect));
  }

  /** Returns the devices in service that cannot be claimed, with the reasons. */
  private async claim(): Promise<[Uuid, string][]> {
    const wanted = this.inUse.filter(({ uuid }) => !this.isFaulty(uuid));
    const failures: [Uuid, string][] = [];
    for (const device of wanted) {
      await device.claim().catch((error: unknown) => {
        failures.push([device.uuid, errorMessage(error)]);
        // a wrong setting and a full metadata tier are not the device's fault
        if (failures.length === wanted.length || isDaosError(error, 'NOTSUPPORTED') || isNoRoom(error)) throw error;
      });
    }
    return failures;
  }

  /** Returns the devices in service that were not found, with the reasons. */
  private async scan(): Promise<[Uuid, string][]> {
    const expected = this.bound.filter(({ state }) => state !== 'FAULTY');
    const isFirst = this.bound.length === 0;
    const failures: unknown[] = [];
    for (const slot of this.slots()) {
      // a label would turn the mount point of a missing disk into a new device
      const mayLabel = this.isFixed ? this.present.length > 0 || !expected.some(({ targets }) => targets.includes(0)) : isFirst;
      if (mayLabel && this.engine.dataTier?.storageClass !== 'kdev') await deviceFolderFormat(slot.path);
      const device = await slot.find().catch((error: unknown) => {
        if (this.paths.includes(slot.path)) failures.push(error);
        return undefined;
      });
      const twin = this.find(device?.uuid);
      if (twin) throw new DaosError('INVAL', `${twin.path} and ${slot.path} are both device ${twin.uuid}: remove one from bdev_list`);
      this.found.set(slot, device);
    }
    if (isFirst && this.present.length < this.paths.length) throw failures[0];
    const missing = expected.filter(({ uuid }) => !this.find(uuid));
    return missing.map(({ uuid }) => {
      const text = `device ${uuid} of this engine is missing from ${this.paths.join(', ')}`;
      if (this.isFixed || missing.length === expected.length) {
        throw failures.find((error) => !isDaosError(error, 'NONEXIST')) ?? new DaosError('NONEXIST', `${text}: ${MISSING_REMEDY}`);
      }
      return [uuid, [text, ...failures.map(errorMessage)].join('; ')];
    });
  }
}

/** A data tier of one directory counts as several devices when it has more targets than one may have. */
export function deviceFolders(dataDir: string, targetCount: number): string[] {
  const count = Math.ceil(targetCount / SMD_TARGETS_MAX);
  return Array.from({ length: count }, (_, i) => (i === 0 ? dataDir : join(dataDir, `device-${i}`)));
}
