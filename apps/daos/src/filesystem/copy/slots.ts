import { Semaphore } from '@daos/gurt';

/** A bounded number of buffers of one size, made when first needed and used again. */
export class BufferPool {
  private readonly slots: Semaphore;
  private readonly idle: Buffer[] = [];

  constructor(
    count: number,
    readonly bytes: number,
  ) {
    this.slots = new Semaphore(count);
  }

  async take(): Promise<Buffer> {
    await this.slots.acquire();
    return this.idle.pop() ?? Buffer.allocUnsafeSlow(this.bytes);
  }

  give(buffer: Buffer): void {
    this.idle.push(buffer);
    this.slots.release();
  }
}
