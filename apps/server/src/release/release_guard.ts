import { hlcToMs, pause, type DaosError } from '@daos/common';
import { engineTooOldError } from '@daos/common/internal';
import { RankSet, type ControlLog } from '@daos/control';
import { Upkeep, errorMessage } from '@daos/gurt';

/** An engine that the management service counts as running. `incarnation` is the HLC of its start. */
export interface RunningEngine {
  readonly rank: number;
  readonly incarnation: bigint;
  readonly address: string;
  readonly fabricUri: string;
}

/** An engine of this server that is about to join. */
export interface Joining {
  readonly index: number;
  readonly incarnation: bigint;
  readonly signal: AbortSignal;
}

export interface ReleaseGuardHost {
  readonly log: Pick<ControlLog, 'debug'>;
  /** It has a copy of the system database, so that `others` costs no request. */
  readonly runsReplica: boolean;
  /** The engines of other servers. */
  others(joining?: Joining): Promise<readonly RunningEngine[]>;
  /** The engines of this server that serve. */
  own(): readonly RunningEngine[];
  /** Rejects if the engine does not reply. */
  isTooOld(engine: RunningEngine): Promise<boolean>;
  stop(engine: RunningEngine, reason: string): Promise<void>;
}

/** A start waits this long for an engine that does not reply, and looks in between whether that still counts as running. */
const CHECK_MS = 3000;
const CHECK_ROUND_MS = 250;
/** Engines that start together reply only when they serve, so they do not wait for each other. */
const TOGETHER_MS = 3000;
const REPLICA_PERIOD_MS = 1000;
/** Other servers ask the management service, which is why they watch only after a start. */
const PERIOD_MS = 5000;
const WATCH_MS = 120_000;

interface Probe {
  readonly incarnation: bigint;
  /** Undefined without a reply. */
  readonly isTooOld: Promise<boolean | undefined>;
}

/**
 * Keeps engines that are older than the previous release apart from those of this server: the one that starts later is refused.
 *
 * 1. Before an engine joins, `check` probes those that run.
 * 2. The request of an older engine to join does not differ from one of the previous release. So it is probed afterwards, and stopped.
 *    Until then, pools give it no lease and no part in a rebuild.
 */
export class ReleaseGuard extends Upkeep {
  private readonly probes = new Map<number, Probe>();
  private watchesUntilMs = 0;

  constructor(private readonly host: ReleaseGuardHost) {
    super(() => this.look().then(() => !host.runsReplica && performance.now() >= this.watchesUntilMs), {
      retryMs: host.runsReplica ? REPLICA_PERIOD_MS : PERIOD_MS,
      onFailure: (error) => host.log.debug(`cannot check the versions of other engines: ${errorMessage(error)}`),
    });
  }

  /** DER_NOTSUPPORTED names the ranks that are too old. */
  async check(joining: Joining): Promise<void> {
    const isEarlier = (other: RunningEngine): boolean => hlcToMs(joining.incarnation) - hlcToMs(other.incarnation) > TOGETHER_MS;
    for (let waitedMs = 0; waitedMs < CHECK_MS; waitedMs += CHECK_ROUND_MS) {
      const others = (await this.host.others(joining)).filter(isEarlier);
      const round = new AbortController();
      const late = pause(CHECK_ROUND_MS, round.signal).then(() => 'late' as const);
      const verdicts = await Promise.all(others.map((other) => Promise.race([this.probe(other), late])));
      round.abort();
      const old = others.filter((_, i) => verdicts[i] === true);
      if (old.length > 0) throw refusalOf(old);
      if (!verdicts.includes('late')) return;
    }
  }

  /** An engine of this server has begun to serve. */
  engineReady(): void {
    this.watchesUntilMs = performance.now() + WATCH_MS;
    this.request();
  }

  /** Does not wait for the probes: an engine may take long to start. */
  async look(): Promise<void> {
    if (this.host.own().length === 0) return;
    for (const other of await this.host.others()) void this.probe(other);
  }

  private async separate(rank: number): Promise<void> {
    // The engine that has replied may be a later one than was probed.
    const old = (await this.host.others()).find((other) => other.rank === rank);
    if (!old) return;
    const own = this.host.own();
    const refused = own.some(({ incarnation }) => incarnation < old.incarnation) ? [old] : own;
    await Promise.all(refused.map((engine) => this.host.stop(engine, refusalOf([old]).detail)));
  }

  /** Stops whichever is refused. Only a supported release is remembered: another one may have been upgraded since. */
  private probe(engine: RunningEngine): Promise<boolean | undefined> {
    const { rank, incarnation } = engine;
    const known = this.probes.get(rank);
    if (known?.incarnation === incarnation) return known.isTooOld;
    const isTooOld = this.host
      .isTooOld(engine)
      .catch(() => undefined)
      .then(async (verdict) => {
        if (verdict === true) await this.separate(rank).catch((error: unknown) => this.host.log.debug(errorMessage(error)));
        if (verdict !== false && this.probes.get(rank)?.incarnation === incarnation) this.probes.delete(rank);
        return verdict;
      });
    this.probes.set(rank, { incarnation, isTooOld });
    return isTooOld;
  }
}

function refusalOf(old: readonly RunningEngine[]): DaosError {
  return engineTooOldError(`rank ${new RankSet(old.map(({ rank }) => rank)).toString()}`);
}
