export interface Scope {
  /** It also explains the errors that report damage. */
  readonly includesDamage?: boolean;
  /** Only its function ends it. */
  readonly outlastsHealing?: boolean;
}

/** Something that explains some errors while it lasts: a fault, a limit, or an operation with documented side effects. */
export interface Condition extends Scope {
  /** It is matched against `WHO: ERROR`. */
  readonly explains: RegExp;
  readonly startMs: number;
  endMs: number;
}

export const NO_SPACE = /NOSPACE|ENOSPC|no space|InsufficientStorage|StorageFull/i;
const FILE_CALL = /\w+ (read|replace|overwrite|truncate|remove|hold|write|rename|link|upload) /;
const UNAVAILABLE =
  /DER_(?!INVAL|NO_PERM|EXIST|PROTO|MISC)|\bE(IO|TIMEDOUT|HOSTUNREACH|AGAIN|BUSY|STALE)\b|error -116|status 503|ServiceUnavailable|daos_local is not serving/;
/** Any error of a command or a log, except damage. A call on a file has to say that storage is unavailable, and not blame its caller. */
export const SERVER_FAULT = new RegExp(`^(?!${FILE_CALL.source})|${UNAVAILABLE.source}`);
/** A program cannot start without the agent, and says so. */
export const AGENT_FAULT = new RegExp(`${SERVER_FAULT.source}|no daos_agent is listening`);
/** What the manual says that running clients get. A file or an upload that is being created vanishes, and a directory may return. */
export const ROLLBACK =
  /BUSY|STALE|error -116|ENOENT|NO_HDL|evicted|status 503|read-only|rolled back|no such file|NoSuchUpload|InvalidPart|rename .*ENOTEMPTY/i;
/** A buffered change reports its error later, and a client takes a moment to notice that a fault has ended. */
const AFTERMATH_MS = 5000;
export const CRASH = /SIG(SEGV|ABRT|BUS|ILL|FPE|TRAP)/;
/** How the kernel reports an I/O error of a mapped file. */
export const UNREADABLE_MAPPING = /^daos_(local|server).*SIGBUS/;
/** No other condition explains these. */
const BUG = new RegExp(`AssertionError|TypeError|RangeError|ReferenceError|SystemError|${CRASH.source}`);
/** Data is corrupt, lost or refused. The log line about a discarded write only quotes the error that the write gets. */
const DAMAGE = /^(?!.*a buffered change .* was discarded).*(\bEIO\b|Input\/output error|DER_(IO|CSUM|DATA_LOSS|RF)\b)/s;

export class Conditions {
  private readonly all: Condition[] = [];

  constructor(private readonly nowMs: () => number) {}

  /** It lasts until the system has healed, or until the returned function is called. */
  begin(explains: RegExp, scope: Scope = {}): (aftermathMs?: number) => void {
    const condition = { ...scope, explains, startMs: this.nowMs(), endMs: Infinity };
    this.all.push(condition);
    return (aftermathMs = AFTERMATH_MS) => void (condition.endMs = Math.min(condition.endMs, this.nowMs() + aftermathMs));
  }

  healed(): void {
    for (const condition of this.all) if (!condition.outlastsHealing) condition.endMs = Math.min(condition.endMs, this.nowMs());
  }

  isActive(explains: RegExp): boolean {
    return this.all.some((one) => one.explains === explains && one.endMs === Infinity);
  }

  hasOverlapped(explains: RegExp, startMs: number): boolean {
    return this.all.some((one) => one.explains === explains && one.endMs >= startMs);
  }

  explain(error: string, startMs: number, endMs: number): boolean {
    const [isBug, isDamage] = [BUG.test(error), DAMAGE.test(error)];
    const able = this.all.filter((one) => (isBug ? one.explains === UNREADABLE_MAPPING : !isDamage || one.includesDamage));
    return able.some((one) => one.startMs <= endMs && one.endMs >= startMs && one.explains.test(error));
  }
}
