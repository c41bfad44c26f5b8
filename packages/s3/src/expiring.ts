/** A change of an access key, an ACL or a bucket's configuration reaches every gateway within this time. */
export const CONFIGURATION_TTL_MS = 1000;

/** A value that is never older than `CONFIGURATION_TTL_MS`, counted from the start of its load. Failures are not kept. */
export class Expiring<T> {
  private value: Promise<T> | undefined;
  private startedMs = 0;

  constructor(
    private readonly load: () => Promise<T>,
    private readonly ttlMs = CONFIGURATION_TTL_MS,
  ) {}

  get(): Promise<T> {
    const nowMs = performance.now();
    if (this.value && nowMs - this.startedMs < this.ttlMs) return this.value;
    const value = this.load();
    [this.value, this.startedMs] = [value, nowMs];
    value.catch(() => this.value === value && this.invalidate());
    return value;
  }

  invalidate(): void {
    this.value = undefined;
  }
}
