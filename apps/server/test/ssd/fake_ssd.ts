import type { Ssd } from '../../src/harness/ssd.js';
import { SMART_LOG_BYTES } from '../../src/ssd/smart_log.js';

/** A healthy SSD at 40 °C, whose log page tests change. */
export class FakeSsd implements Ssd {
  readonly page = Buffer.alloc(SMART_LOG_BYTES);
  readonly controller: Ssd['controller'];
  failure: Error | undefined;
  reads = 0;

  constructor(
    slot: number,
    readonly path: string | undefined,
    serial = `S${slot}`,
  ) {
    const namespaces = [{ id: 1, path: `/dev/nvme${slot}n1`, sizeBytes: 10n ** 12n }];
    const address = `0000:8${slot}:00.0`;
    this.controller = { address, driver: 'nvme', name: `nvme${slot}`, model: 'Fast SSD', serial, firmware: '1.0', numaNode: 1, namespaces };
    this.page.writeUInt16LE(313, 1);
    this.page.set([100, 10, 7], 3);
  }

  warn(bits: number): void {
    this.page[0] = bits;
  }

  smartLog(): Promise<Uint8Array> {
    this.reads++;
    return this.failure ? Promise.reject(this.failure) : Promise.resolve(Buffer.from(this.page));
  }
}
