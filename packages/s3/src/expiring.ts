import type { Maybe } from '@daos/gurt';

/** A change of an access key, an ACL or a bucket's configuration reaches every gateway within this time. */
export const CONFIGURATION_TTL_MS = 1000;

/** A value that is never older than `CONFIGURATION_TTL_MS`, counted from the start of its load. Failures are not kept. */
export class Expiring<T> {
  private value: Promise<T> | undefined;
  /** What `value` has resolved to. */
  private loaded: { readonly value: T } | undefined;
  private startedMs = 0;

  constructor(
    private readonly load: () => Promise<T>,
    private readonly ttlMs = CONFIGURATION_TTL_MS,
  ) {}

  get(nowMs = performance.now()): Maybe<T> {
    if (this.value && nowMs - this.startedMs < this.ttlMs) return this.loaded ? this.loaded.value : this.value;
    const value = this.load();
    [this.value, this.loaded, this.startedMs] = [value, undefined, nowMs];
    value.then(
      (result) => this.value === value && (this.loaded = { value: result }),
      () => this.value === value && this.invalidate(),
    );
    return value;
  }

  invalidate(): void {
    this.value = undefined;
  }
}
