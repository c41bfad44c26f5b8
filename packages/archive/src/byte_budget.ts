/** Bounds the memory of concurrent transfers. Callers are admitted in order; one that needs more than the whole budget runs alone. */
export class ByteBudget {
  private usedBytes = 0;
  private readonly waiting: { readonly bytes: number; readonly admit: () => void }[] = [];

  constructor(private readonly limitBytes: number) {}

  acquire(bytes: number): Promise<void> {
    return new Promise((admit) => {
      this.waiting.push({ bytes, admit });
      this.release(0);
    });
  }

  release(bytes: number): void {
    this.usedBytes -= bytes;
    for (let next = this.waiting[0]; next; next = this.waiting[0]) {
      if (this.usedBytes > 0 && this.usedBytes + next.bytes > this.limitBytes) return;
      this.waiting.shift();
      this.usedBytes += next.bytes;
      next.admit();
    }
  }

  async run(bytes: number, work: () => Promise<void>): Promise<void> {
    await this.acquire(bytes);
    try {
      await work();
    } finally {
      this.release(bytes);
    }
  }

  /** Resolves when everything that was acquired before has been released. */
  drained(): Promise<void> {
    return this.run(this.limitBytes, () => Promise.resolve());
  }
}
