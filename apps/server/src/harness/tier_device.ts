import { BlobStore, RawDevice, kdevCheckContent, kdevFormat, withDevice, type DeviceLabel, type DeviceOwner } from '@daos/bio/internal';
import { DaosError } from '@daos/common';

/** A block device of the data tier, as a format sees it. */
export class TierDevice {
  /** What `checkFormattable` has accepted as this engine's. The format deletes the proof of that before `create`. */
  private ownLabel: DeviceLabel | undefined;

  constructor(
    readonly path: string,
    private readonly owner: DeviceOwner,
  ) {}

  /** Whether it may hold data. One that this metadata tier has labeled, and that no pool has used, does not. */
  async isMarked(): Promise<boolean> {
    const label = await this.label();
    return label !== undefined && (label.generation > 0 || !BlobStore.of(this.owner.storageDir, label.uuid).exists);
  }

  /** 0 when it cannot be opened. */
  async sizeBytes(): Promise<bigint> {
    return withDevice(RawDevice.open(this.path), async ({ space }) => BigInt(space.end - space.start)).catch(() => 0n);
  }

  /** Throws, naming the device, when it is in use or holds anything but this engine's label. */
  async checkFormattable(): Promise<void> {
    const label = await this.label();
    // this engine may be running
    const isExclusive = !label || !BlobStore.of(this.owner.storageDir, label.uuid).exists;
    this.ownLabel = await withDevice(RawDevice.open(this.path, { isExclusive }), (device) => kdevCheckContent(device, this.owner));
  }

  /** A device keeps its UUID, so that a metadata tier that is mounted late still has its data, until a pool takes the space. */
  async create(): Promise<void> {
    await withDevice(RawDevice.open(this.path, { isExclusive: true }), async (device) => {
      const label = await device.readLabel();
      if (label?.uuid !== this.ownLabel?.uuid) {
        throw new DaosError('EXIST', `${this.path} has just been formatted under another name: list each device once`);
      }
      await kdevFormat(device, this.owner, label);
    });
  }

  private label(): Promise<DeviceLabel | undefined> {
    return withDevice(RawDevice.open(this.path), (device) => device.readLabel()).catch(() => undefined);
  }
}
