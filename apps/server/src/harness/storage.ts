import { execFile } from 'node:child_process';
import { existsSync, readFileSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { isUuid } from '@daos/common';
import { Fault, formatBinaryBytes } from '@daos/control';
import { fileSystemSpace } from '@daos/gurt';
import { replaceReserved } from '@daos/native/internal';

import type { DataTier, EngineConfig } from '../config/engine_config.js';
import { faultNoHardware, faultStorageAlreadyFormatted } from '../faults.js';
import { expectArrival } from './mounts/arrival.js';
import { ReplacedData } from './mounts/replaced_data.js';
import { SUPERBLOCK_NAME, hasSuperblock, readSuperblock, setSuperblockAside } from './superblock.js';
import { TierDevice } from './tier_device.js';
import { DATA_TIER, METADATA_TIER, TierDirectory, freeBytesAt, notFormattable } from './tier_directory.js';

const run = promisify(execFile);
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
  readonly blockDevices: readonly TierDevice[];
  readonly replacedData: readonly ReplacedData[];
  /** Whether the disk of a tier was mounted since `expectMounts`. */
  hasMetadataArrived = () => Promise.resolve(false);
  hasDataArrived = () => Promise.resolve(false);

  /** `freeBytes`: what the file system of a path could still store. */
  constructor(
    private readonly config: EngineConfig,
    private readonly freeBytes = freeBytesAt,
    systemName = 'daos_server',
  ) {
    if (config.scm.storageClass === 'dcpm') throw faultNoHardware('dcpm');
    if (config.data?.storageClass === 'nvme') throw faultNoHardware('nvme');
    const { mount, dataPaths, dataFolders } = this;
    this.metadata = new TierDirectory(mount, METADATA_TIER, dataFolders);
    this.directories = dataFolders.map((path) => new TierDirectory(path, DATA_TIER, [mount]));
    this.blockDevices = dataFolders.length > 0 ? [] : dataPaths.map((path) => new TierDevice(path, { systemName, storageDir: mount }));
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

  /** For an administrator who is about to format. */
  get mountAdvice(): string {
    return `if this engine has run before, check that the disk of ${this.mount} is mounted before you format`;
  }

  formatNeed(): FormatNeed {
    if (!this.metadata.exists) return 'SCM';
    if (this.config.scm.storageClass === 'ram' && !isMountPoint(this.mount)) return 'SCM';
    return hasSuperblock(this.mount) ? 'none' : 'Metadata';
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
    await this.metadata.checkFormattable();
    for (const device of this.data) await device.checkFormattable();
    const orphaned = discardsData ? undefined : await this.orphanedData();
    if (orphaned) throw orphaned;
    await this.checkRoom();
  }

  /** Throws when one of its tiers' paths leads to the same disk or directory as another of `all`, the storage of this host's engines. */
  checkDistinct(all: readonly EngineStorage[]): void {
    const pathsOf = ({ mount, dataPaths }: EngineStorage): string[] => [mount, ...dataPaths].filter((path) => existsSync(path));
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
    for (const kept of this.replacedData) await (replace ? kept.keep() : kept.discard());
    await this.clear();
    await this.metadata.create();
    if (this.config.scm.storageClass === 'ram') await this.mountTmpfs();
  }

  /** Makes the data tier and the file that tells the engine where it is. */
  async formatData(): Promise<void> {
    for (const device of this.data) await device.create();
    await this.writeDataConfig();
  }

  /** The next start asks for a format again. */
  async invalidate(): Promise<void> {
    await setSuperblockAside(this.mount);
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

  private async markedPaths(): Promise<string[]> {
    return (await Promise.all(this.data.map(async (device) => ((await device.isMarked()) ? [device.path] : [])))).flat();
  }

  /** Tiers on one file system have to fit together. */
  private async checkRoom(): Promise<void> {
    const { scm, data, index } = this.config;
    const tiers = [
      ...(scm.storageClass === 'file' ? [{ directory: this.metadata, key: 'scm_size', bytes: scm.sizeBytes }] : []),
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
    if (this.config.scm.storageClass === 'ram' && this.metadata.exists && isMountPoint(this.mount)) await run('umount', [this.mount]);
  }

  private async mountTmpfs(): Promise<void> {
    const size = this.config.scm.sizeBytes === 0n ? '50%' : String(this.config.scm.sizeBytes);
    try {
      await run('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', this.mount]);
    } catch (cause) {
      throw new Fault(
        {
          domain: 'storage',
          code: 601,
          description: `a RAM disk cannot be mounted at ${this.mount}: ${firstLine(cause)}`,
          resolution: 'run daos_server as root, or use storage class "file" for tier 0',
        },
        { cause },
      );
    }
  }
}

/** In the form of a block-device configuration, so that tools that read one find the tier. */
function dataConfig(
  { storageClass, devices, sizeBytes, isDirect, otherDevices }: DataTier,
  autoFaulty: EngineConfig['autoFaulty'],
): object {
  const tier = { method: 'data_tier', params: { class: storageClass, direct_io: isDirect, other_devices: otherDevices } };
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

function isMountPoint(path: string): boolean {
  return readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .some((line) => line.split(' ')[1] === realpathSync(path));
}

function firstLine(error: unknown): string {
  const { stderr, message } = error as { stderr?: unknown; message?: unknown };
  const text = typeof stderr === 'string' && stderr !== '' ? stderr : String(message);
  return text.trim().split('\n')[0] ?? '';
}
