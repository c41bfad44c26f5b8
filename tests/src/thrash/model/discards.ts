const FAILED_SYNC = /^(\w+) \w+ (\S+): .*\bEIO\b.*, fsync$/;
const FAILED_CHANGE = /^(\w+) .*\bEIO\b.*, (write|fsync|close)$/;
const DISCARD = /a buffered change .* was discarded/g;
const DISCARDED_WRITE = /a buffered change .* was discarded: .* write '\/(\S+)'/g;

/**
 * A mount reports a discarded write to the file's next `fsync`, once. That can be rounds later: a rollback brings back a file that was
 * removed before any such call.
 */
export class Discards {
  private readonly reported = new Map<string, number>();
  /** By mount: how many it had logged when the system last healed. */
  private readonly settled = new Map<string, number>();

  constructor(private readonly logOf: (mount: string) => string | undefined) {}

  /** Each discard that the mount has logged explains one failure. */
  explain(error: string): boolean {
    const [, mount, path] = FAILED_SYNC.exec(error) ?? [];
    if (mount === undefined) return false;
    const logged = [...(this.logOf(mount) ?? '').matchAll(DISCARDED_WRITE)].filter(([, file]) => file === path).length;
    const reported = this.reported.get(`${mount} ${path}`) ?? 0;
    if (reported >= logged) return false;
    this.reported.set(`${mount} ${path}`, reported + 1);
    return true;
  }

  /** Until the system has healed, a discard explains the failed changes of its mount: those that depend on it are discarded too. */
  explainRecent(error: string): boolean {
    const [, mount] = FAILED_CHANGE.exec(error) ?? [];
    return mount !== undefined && this.countOf(mount) > (this.settled.get(mount) ?? 0);
  }

  healed(mount: string): void {
    this.settled.set(mount, this.countOf(mount));
  }

  private countOf(mount: string): number {
    return this.logOf(mount)?.match(DISCARD)?.length ?? 0;
  }
}
