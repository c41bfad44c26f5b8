/** A grant that is not renewed ends after this long, by when its holder has stored its data or lost its session. */
export const GRANT_KEPT_MS = 12_000;
/** One holder gets at most this share of what the others have left, so grants shrink as a shard fills. */
const HOLDER_SHARE = 1 / 4;
/** A smaller grant would not cover the error of the holder's estimates. */
const GRANT_BYTES_MIN = 1 << 20;

/** Space of a shard that is promised to clients which acknowledge writes before they send them. It is not persistent. */
export class SpaceGrants {
  /** Of all holders. It includes lapsed grants until `expire`. */
  bytes = 0;
  /** In the order in which they lapse. */
  private readonly held = new Map<string, { readonly bytes: number; readonly untilMs: number }>();

  /**
   * Replaces a holder's grant, and returns the new one. `freeBytes`: what could be granted if there were no grants. `owedBytes`: what the
   * holder has buffered against its old grant, which stays reserved even if the new one is smaller.
   */
  renew(holder: string, wantedBytes: number, owedBytes: number, freeBytes: number, nowMs: number): number {
    this.expire(nowMs);
    const old = this.held.get(holder)?.bytes ?? 0;
    const share = Math.floor((freeBytes - (this.bytes - old)) * HOLDER_SHARE);
    const granted = share < GRANT_BYTES_MIN ? 0 : Math.min(wantedBytes, share);
    const bytes = Math.max(granted, Math.min(old, owedBytes));
    this.held.delete(holder);
    if (bytes > 0) this.held.set(holder, { bytes, untilMs: nowMs + GRANT_KEPT_MS });
    this.bytes += bytes - old;
    return granted;
  }

  expire(nowMs: number): void {
    for (const [holder, { bytes, untilMs }] of this.held) {
      if (untilMs > nowMs) return;
      this.held.delete(holder);
      this.bytes -= bytes;
    }
  }
}
