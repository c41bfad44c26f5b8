import { lstatSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { LoopDevice } from '@daos/gurt/testing';

import { Drive } from '../../local/drive.js';
import type { Configuration } from '../plan.js';
import { runTool } from './host.js';

const MIB = 2 ** 20;
/** For both pools, and for the growth of one. */
const GIB_PER_TARGET = 1;
/** It can be formatted, but holds no shard. */
const SMALL_DEVICE_BYTES = 48 * MIB;
/** The release of `isPoolOld` wants room for both tiers there. */
const METADATA_DRIVE_BYTES = 8 * 1024 * MIB;

/** A directory, or a block device. */
export type Disk = string | LoopDevice;

/** An entry of `bdev_list`. */
export class Slot {
  private plugged: Disk | undefined;

  /** `intact` has the data that the engine has last written here. */
  constructor(
    readonly path: string,
    public intact: Disk,
  ) {
    this.plug(intact);
  }

  plug(disk: Disk | undefined): void {
    this.plugged = disk;
    rmSync(this.path, { force: true });
    if (disk !== undefined) symlinkSync(typeof disk === 'string' ? disk : disk.path, this.path);
  }

  /** The format of an earlier release replaces the link with a directory. */
  relink(): void {
    if (typeof this.intact !== 'string' || !lstatSync(this.path).isDirectory()) return;
    renameSync(this.path, this.intact);
    this.plug(this.intact);
  }

  /** For when the engine serves from the disk that is plugged in. */
  accept(): void {
    this.intact = this.plugged ?? this.intact;
  }
}

/** The storage of all engines. */
export class Disks {
  /** By engine. */
  readonly slots: Slot[][] = [];
  /** The file systems of the metadata tiers, if they have their own. */
  readonly mounted: string[] = [];
  readonly loops: LoopDevice[] = [];
  private made = 0;

  constructor(
    private readonly dir: string,
    private readonly configuration: Configuration,
  ) {
    mkdirSync(dir);
  }

  /** As in `daos_server.yml`. */
  dataTier(engine: number): object {
    const { devices, deviceClass } = this.configuration;
    const newSlot = (_: unknown, i: number): Slot => new Slot(join(this.dir, `slot${engine}.${i}`), this.blank());
    const slots = (this.slots[engine] ??= Array.from({ length: devices }, newSlot));
    return { class: deviceClass, bdev_list: slots.map(({ path }) => path), ...(deviceClass === 'file' && { bdev_size: this.deviceGib }) };
  }

  blank(): Disk {
    const path = this.newPath();
    if (this.configuration.deviceClass === 'kdev') return this.attach(path);
    mkdirSync(path);
    return path;
  }

  small(): Disk {
    return this.attach(this.newPath(), SMALL_DEVICE_BYTES);
  }

  copy(disk: Disk): Disk {
    const path = this.newPath();
    runTool('cp', '-a', '--sparse=always', typeof disk === 'string' ? disk : disk.image, path);
    return typeof disk === 'string' ? path : this.attach(path);
  }

  newDrive(original?: Drive, bytes?: number): Drive {
    const drive = new Drive(this.newPath(), original, bytes);
    this.loops.push(drive.device);
    return drive;
  }

  mountFileSystem(directory: string): void {
    this.newDrive(undefined, METADATA_DRIVE_BYTES).mount(directory);
    this.mounted.push(directory);
    rmSync(join(directory, 'lost+found'), { recursive: true });
  }

  newPath(): string {
    return join(this.dir, `disk${this.made++}`);
  }

  private get deviceGib(): number {
    const { targets, devices } = this.configuration;
    return Math.ceil(targets / devices) * GIB_PER_TARGET;
  }

  private attach(image: string, bytes = this.deviceGib * 1024 * MIB): LoopDevice {
    const loop = new LoopDevice(image, bytes);
    this.loops.push(loop);
    return loop;
  }
}
