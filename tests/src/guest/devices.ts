import { execFileSync } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const MIB = 1024 ** 2;
const LABEL_BYTES = 2 * MIB;

/**
 * An NVMe SSD with a volatile write cache. Its image is a qcow2 file, whose new clusters QEMU records only at a flush: a power cut loses the
 * first write to a block unless it was flushed. Overwritten blocks always survive.
 */
export class Ssd {
  private readonly image: string;

  constructor(
    directory: string,
    readonly serial: string,
    private readonly slot: number,
    bytes: number,
  ) {
    this.image = join(directory, `${serial}.qcow2`);
    execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', '-o', 'cluster_size=4096', this.image, `${bytes}`]);
  }

  get pciAddress(): string {
    return `0000:${(this.slot + 1).toString(16).padStart(2, '0')}:00.0`;
  }

  get blockdev(): object {
    return { driver: 'qcow2', 'node-name': this.serial, file: { driver: 'file', filename: this.image } };
  }

  get device(): object {
    return { driver: 'nvme', id: this.serial, serial: this.serial, drive: this.serial, bus: `slot${this.slot}` };
  }

  /** The PCIe slot, which stays when its SSD is unplugged, and the SSD. */
  get qemuArguments(): string[] {
    return [
      ['-device', `pcie-root-port,id=slot${this.slot},chassis=${this.slot + 1},addr=${(0x10 + this.slot).toString(16)}`],
      ['-blockdev', JSON.stringify(this.blockdev)],
      ['-device', JSON.stringify(this.device)],
    ].flat();
  }
}

/** A module of persistent memory, without a namespace. QEMU emulates no CPU cache, so every store survives a power cut. */
export class Nvdimm {
  private readonly image: string;

  constructor(
    directory: string,
    private readonly id: string,
    private readonly bytes: number,
    private readonly numaNode = 0,
  ) {
    this.image = join(directory, `${id}.img`);
    writeFileSync(this.image, '');
    truncateSync(this.image, bytes + LABEL_BYTES);
  }

  get qemuArguments(): string[] {
    return [
      ['-object', `memory-backend-file,id=${this.id},share=on,mem-path=${this.image},size=${this.bytes + LABEL_BYTES}`],
      ['-device', `nvdimm,memdev=${this.id},label-size=${LABEL_BYTES},node=${this.numaNode}`],
    ].flat();
  }
}
