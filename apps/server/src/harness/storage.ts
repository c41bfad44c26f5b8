import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { isUuid } from '@daos/common';
import { Fault, formatBinaryBytes } from '@daos/control';
import { fileSystemSpace } from '@daos/gurt';
import { replaceReserved } from '@daos/native/internal';

import type { EngineConfig } from '../config/engine_config.js';
import { blockDevicesOf, volumeDeviceOf, type DataTier } from '../config/tiers.js';
import { faultStorageAlreadyFormatted } from '../faults.js';
import { controllerOf } from '../host/nvme.js';
import { privileged } from '../privileged/client.js';
import { DeviceAccess } from '../privileged/device_access.js';
import { isMounted, mountAt } from '../privileged/volumes.js';
import { expectArrival } from './mounts/arrival.js';
import { ReplacedData } from './mounts/replaced_data.js';
import type { Ssd } from './ssd.js';
import { SUPERBLOCK_NAME, hasSuperblock, readSuperblock, setSuperblockAside } from './superblock.js';
import { TierDevice } from './tier_device.js';
import { DATA_TIER, METADATA_TIER, TierDirectory, freeBytesAt, notFormattable } from './tier_directory.js';

/** Space that stays for the superblock, the system database and logs of pool services. */
const METADATA_RESERVE_BYTES_MAX = 64n * 1024n * 1024n;
const METADATA_RESERVE_SHARE = 50n;

/** What keeps an engine from starting: nothing, no file system (`SCM`), or no superblock on it (`Metadata`). */
export type FormatNeed = 'none' | 'SCM' | 'Metadata';

/** Sizes of one tier in bytes. `total` is what was configured, but never more than the file system holds. */
export interface TierCapacity {
  readonly totalBytes: bigint;
  /** What the file system could still store. */
  readonly freeBytes: bigint;
  /** Kept back from pools. */
  readonly reserveBytes: bigint;
}

/** The storage of one engine on this host: is it formatted, format it, how large is it. */
export class EngineStorage {
  private readonly metadata: TierDirectory;
  /** The data tier has either directories or block devices. */
  private readonly directories: readonly TierDirectory[];
  blockDevices: readonly TierDevice[];
  private readonly privileged = privileged(() => [this.config]);
  private readonly access = new DeviceAccess(this.privileged);
  readonly replacedData: readonly ReplacedData[];
  /** Whether the disk of a tier was mounted since `expectMounts`. */
  hasMetadataArrived = () => Promise.resolve(false);
  hasDataArrived = () => Promise.resolve(false);

  /** `freeBytes`: what the file system of a path could still store. */
  constructor(
    private config: EngineConfig,
    private readonly freeBytes = freeBytesAt,
    private readonly systemName = 'daos_server',
  ) {
    const { mount, dataPaths, dataFolders } = this;
    this.metadata = new TierDirectory(mount, METADATA_TIER, dataFolders);
    this.directories = dataFolders.map((path) => new TierDirectory(path, DATA_TIER, [mount]));
    this.blockDevices = dataFolders.length > 0 ? [] : dataPaths.map((path) => this.tierDevice(path));
    this.replacedData = this.directories.map((directory) => new ReplacedData(directory));
  }

  get mount(): string {
    return this.config.scm.mount;
  }
  /** Empty when all data lives in the SCM tier. */
  get dataPaths(): readonly string[] {
    return this.config.data?.devices ?? [];
  }
  get dataFolders(): readonly string[] {
    return this.config.data?.storageClass === 'file' ? this.dataPaths : [];
  }
  get dataConfigPath(): string {
    return join(this.mount, 'daos_nvme.conf');
  }

  /** As the configuration names it; undefined for a directory or a RAM disk. */
  get metadataDevice(): string | undefined {
    return volumeDeviceOf(this.config.scm);
  }
  /** Whether the file system of the metadata tier is still to be made or mounted. */
  get lacksVolume(): boolean {
    const { volume } = this.config.scm;
    return volume !== undefined && !mountAt(volume.mount);
  }

  /** For an administrator who is about to format. */
  get mountAdvice(): string {
    return `if this engine has run before, check that the disk of ${this.mount} is mounted before you format`;
  }

  formatNeed(): FormatNeed {
    if (!this.metadata.exists) return 'SCM';
    if (this.lacksVolume) return 'SCM';
    return hasSuperblock(this.mount) ? 'none' : 'Metadata';
  }

  /** Mounts the file system of the metadata tier, if a format has made one. Throws if it cannot: that storage is not new. */
  async mountMetadata(): Promise<void> {
    const { volume } = this.config.scm;
    if (!volume || volume.kind === 'ram') return;
    const isReady = isMounted(volume) && statSync(volume.mount).uid === process.getuid?.();
    if (!isReady) await this.privileged({ op: 'mount', mount: volume.mount });
  }

  /** Gets access to the block devices that are there now. Returns why it has not, by the device's name in `bdev_list`. */
  findDevices(): Promise<Map<string, unknown>> {
    return this.access.refresh(this.config.data);
  }

  /** Whether the configuration lists an SSD at this PCI address for this engine. */
  lists(address: string): boolean {
    return this.deviceNames.includes(address);
  }

  /** Returns a listed SSD to the kernel's driver, and gets access to it. */
  async rebind(address: string): Promise<void> {
    await this.privileged({ op: 'bind', device: address });
    const failure = (await this.findDevices()).get(address);
    if (failure !== undefined) throw failure;
  }

  /** Adds an SSD to a data tier of class `nvme`. A running engine finds its link. */
  async addSsd(address: string): Promise<void> {
    const { data } = this.config;
    if (data?.linkDirectory === undefined)
      throw new Error(`engine ${this.config.index} was started without class nvme: restart daos_server`);
    if (!this.lists(address)) {
      const path = join(data.linkDirectory, address);
      this.config = { ...this.config, data: { ...data, devices: [...data.devices, path], addresses: [...blockDevicesOf(data), address] } };
      this.blockDevices = [...this.blockDevices, this.tierDevice(path)];
    }
    await this.rebind(address);
  }

  /** The NVMe devices of both tiers that the kernel drives now. */
  ssds(): Ssd[] {
    return this.deviceNames.flatMap((device, index) => {
      const controller = controllerOf(device);
      const smartLog = (): Promise<Uint8Array> => this.privileged({ op: 'smart_log', device });
      return controller?.name ? [{ controller, path: this.blockDevices[index]?.path, smartLog }] : [];
    });
  }

  async expectMounts(): Promise<void> {
    this.hasMetadataArrived = await expectArrival(this.metadata, SUPERBLOCK_NAME);
    const arrivals = await Promise.all(this.directories.map((directory) => expectArrival(directory, DATA_TIER.mark)));
    // an engine that started on the first disk would declare the others faulty
    this.hasDataArrived = async () =>
      (await Promise.all(arrivals.map((hasArrived) => hasArrived()))).includes(true) &&
      (await this.markedPaths()).length === arrivals.length;
  }

  /** Frees what a replacement has kept, once a pool uses the new storage, or has tried to and may lack the space. */
  async dropReplacedData(): Promise<void> {
    for (const kept of this.replacedData) {
      const successor = await kept.successor();
      if (successor === undefined) continue;
      // In this order: the intact disk has pools too, and may be mounted at any moment.
      const isUsed = this.hasPools() || existsSync(join(this.mount, 'NEWBORNS'));
      if (isUsed && readSuperblock(this.mount).uuid === successor) await kept.discard();
    }
  }

  /** Throws what a format has to be refused for. `discardsData`: the administrator knows that the storage was in use. */
  async checkFormattable(discardsData = false): Promise<void> {
    await this.mountMetadata();
    const { volume } = this.config.scm;
    // mounts nothing, but fails as the format would
    if (volume?.kind === 'ram') await this.privileged({ op: 'mount', mount: volume.mount });
    if (!this.lacksVolume) await this.metadata.checkFormattable();
    for (const failure of (await this.findDevices()).values()) throw failure;
    for (const device of this.data) await device.checkFormattable();
    const orphaned = discardsData ? undefined : await this.orphanedData();
    if (orphaned) throw orphaned;
    await this.checkRoom();
  }

  /** Throws when one of its tiers' paths leads to the same disk or directory as another of `all`, the storage of this host's engines. */
  checkDistinct(all: readonly EngineStorage[]): void {
    const pathsOf = ({ mount, metadataDevice = '', dataPaths }: EngineStorage): string[] =>
      [mount, metadataDevice, ...dataPaths].filter((path) => existsSync(path));
    for (const path of pathsOf(this)) {
      const twin = all.flatMap(pathsOf).find((other) => other !== path && identityOf(other) === identityOf(path));
      if (twin !== undefined) throw notFormattable(path, `it is the same as ${twin}`, 'list each device once in the server config file');
    }
  }

  /** The fault to report when the data tier is in use but the metadata tier is blank: most likely its disk is not mounted. */
  async orphanedData(): Promise<Fault | undefined> {
    const [marked = this.replacedData.find(({ isComplete }) => isComplete)?.path] = await this.markedPaths();
    if (marked === undefined || (await this.metadata.isMarked())) return undefined;
    const remedy =
      'mount its disk; if it is lost, format with --replace, which loses the data that no other rank has, or with --force for a new ' +
      'system, which destroys all data';
    return notFormattable(this.mount, `it has no metadata, but ${marked} holds an engine's data tier`, remedy);
  }

  /** Each pool has a folder with its UUID as its name. */
  hasPools(): boolean {
    return readdirSync(this.mount).some(isUuid);
  }

  /** Makes the SCM tier empty and ready for a superblock. Refuses formatted storage without `reformat`. */
  async formatScm(reformat: boolean, replace = false): Promise<void> {
    if (this.formatNeed() === 'none' && !reformat) throw faultStorageAlreadyFormatted(this.mount);
    const { volume } = this.config.scm;
    // first, because it can still be refused
    if (volume && (this.lacksVolume || volume.kind === 'ram')) await this.privileged({ op: 'format', mount: volume.mount });
    for (const kept of this.replacedData) await (replace ? kept.keep() : kept.discard());
    await this.clear();
    await this.metadata.create();
  }

  /** Makes the data tier and the file that tells the engine where it is. */
  async formatData(): Promise<void> {
    for (const device of this.data) await device.create();
    await this.writeDataConfig();
  }

  /** The next start asks for a format again. */
  async invalidate(): Promise<void> {
    if (!this.lacksVolume) await setSuperblockAside(this.mount);
  }

  /** Called at every start, so that a changed configuration reaches the engine. */
  async writeDataConfig(): Promise<void> {
    const { data } = this.config;
    if (!data) return;
    await replaceReserved(this.dataConfigPath, `${JSON.stringify(dataConfig(data, this.config.autoFaulty), undefined, 2)}\n`);
  }

  async scmCapacity(): Promise<TierCapacity> {
    const capacity = await folderCapacity(this.mount, this.config.scm.sizeBytes);
    const share = capacity.totalBytes / METADATA_RESERVE_SHARE;
    return {
      ...capacity,
      reserveBytes: share < METADATA_RESERVE_BYTES_MAX ? share : METADATA_RESERVE_BYTES_MAX,
    };
  }

  private get data(): readonly (TierDirectory | TierDevice)[] {
    return [...this.directories, ...this.blockDevices];
  }

  /** The block devices as the configuration names them: those of the data tier in their order, then that of the metadata tier. */
  private get deviceNames(): string[] {
    return [...blockDevicesOf(this.config.data), this.metadataDevice].filter((device) => device !== undefined);
  }

  private tierDevice(path: string): TierDevice {
    return new TierDevice(path, { systemName: this.systemName, storageDir: this.mount });
  }

  private async markedPaths(): Promise<string[]> {
    return (await Promise.all(this.data.map(async (device) => ((await device.isMarked()) ? [device.path] : [])))).flat();
  }

  /** Tiers on one file system have to fit together. */
  private async checkRoom(): Promise<void> {
    const { scm, data, index } = this.config;
    const tiers = [
      ...(scm.volume ? [] : [{ directory: this.metadata, key: 'scm_size', bytes: scm.sizeBytes }]),
      ...this.directories.map((directory) => ({ directory, key: 'bdev_size', bytes: data?.sizeBytes ?? 0n })),
    ];
    for (const { directory } of tiers) {
      const together = tiers.filter((other) => other.directory.device === directory.device);
      const wanted = together.reduce((sum, { bytes }) => sum + bytes, 0n);
      let available = await this.freeBytes(directory.nearest);
      for (const other of together) if (wanted > available) available += await other.directory.ownBytes();
      if (wanted <= available) continue;
      throw new Fault({
        domain: 'storage',
        code: 201,
        description: `engine ${index} is configured for ${formatBinaryBytes(wanted)}, but ${directory.path} has only ${formatBinaryBytes(available)} available`,
        resolution: `lower ${[...new Set(together.map(({ key }) => key))].join(' and ')} in the server config file, or use a larger disk, then restart daos_server`,
      });
    }
  }

  private async clear(): Promise<void> {
    // The superblock is renamed first, and removed last: storage that is half removed does not look formatted, but still ours.
    await setSuperblockAside(this.mount);
    for (const directory of this.directories) await directory.clear();
    await this.metadata.clear();
  }
}

/** In the form of a block-device configuration, so that tools that read one find the tier. */
function dataConfig(
  { storageClass, devices, sizeBytes, isDirect, otherDevices, linkDirectory }: DataTier,
  autoFaulty: EngineConfig['autoFaulty'],
): object {
  const params = { class: storageClass, direct_io: isDirect, other_devices: otherDevices, link_directory: linkDirectory };
  const tier = { method: 'data_tier', params };
  const config = devices.map((filename, index) => ({
    method: 'bdev_aio_create',
    params: { name: `AIO_${index}`, filename, block_size: 4096, size: Number(sizeBytes) },
  }));
  return {
    daos_data: {
      config: [
        ...(autoFaulty ? [{ method: 'auto_faulty', params: autoFaulty }] : []),
        ...(storageClass === 'kdev' || isDirect ? [tier] : []),
      ],
    },
    subsystems: [{ subsystem: 'bdev', config }],
  };
}

export async function folderCapacity(folder: string, configuredBytes: bigint): Promise<{ totalBytes: bigint; freeBytes: bigint }> {
  const space = await fileSystemSpace(folder);
  const size = BigInt(space.totalBytes);
  return {
    totalBytes: configuredBytes === 0n || configuredBytes > size ? size : configuredBytes,
    freeBytes: BigInt(space.freeBytes),
  };
}

function identityOf(path: string): string {
  const found = statSync(path, { bigint: true });
  return found.isBlockDevice() ? String(found.rdev) : `${found.dev}:${found.ino}`;
}
