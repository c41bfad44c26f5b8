import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import type { SmdDevice } from '@daos/proto/ctl/smd';
import type { RASEvent } from '@daos/proto/shared/event';

import { RasId, RasSeverity, RasType, rasEvent } from '../events/ras_event.js';
import type { Ssd } from '../harness/ssd.js';
import { withTimeout } from '../harness/wait.js';
import { ssdWarnings } from './advice.js';
import { parseSmartLog } from './smart_log.js';
import { signsOf, type SsdStatus } from './status.js';

/** Each poll also repeats the warnings, so this must stay below the time for which `RankNotes` keeps them. */
const POLL_MS = 30_000;
/** The kernel gives an NVMe admin command as long. */
const READ_TIMEOUT_MS = 60_000;

/** What the monitor needs of an engine. */
export interface SsdEngine {
  readonly index: number;
  readonly rank: number | undefined;
  readonly state: string;
  readonly config: { readonly bypassHealthCheck: boolean };
  readonly storage: { ssds(): readonly Ssd[] };
}

export interface SsdMonitorOptions<Engine> {
  readonly engines: readonly Engine[];
  /** The name of this server in advice. */
  readonly host: string;
  readonly devicesOf: (engine: Engine) => Promise<readonly SmdDevice[]>;
  readonly publish: (event: RASEvent) => void;
  readonly log: Pick<ControlLog, 'notice' | 'error'>;
}

/** Reads the SMART logs of the engines' SSDs, keeps the latest, and reports the SSDs that are about to fail. */
export class SsdMonitor<Engine extends SsdEngine = SsdEngine> {
  /** Both by the index of the engine. */
  private readonly statuses = new Map<number, readonly SsdStatus[]>();
  private readonly warnings = new Map<number, RASEvent>();
  private timer: NodeJS.Timeout | undefined;
  private isStopped = false;

  constructor(private readonly options: SsdMonitorOptions<Engine>) {}

  start(): void {
    this.timer = setTimeout(() => {
      void Promise.all(this.options.engines.map((engine) => this.poll(engine))).then(() => {
        if (!this.isStopped) this.start();
      });
    }, POLL_MS).unref();
  }

  stop(): void {
    this.isStopped = true;
    clearTimeout(this.timer);
  }

  /** Does nothing for an engine that is not ready, or has `bypass_health_chk`. Never rejects. */
  async poll(engine: Engine): Promise<void> {
    if (!isPolled(engine)) return;
    await this.read(engine).catch((error: unknown) => {
      this.options.log.error(`cannot check the SSDs of engine ${engine.index}: ${errorMessage(error)}`);
    });
  }

  /** What the last poll found, by rank. It touches no device. */
  latest(): { readonly rank: number; readonly statuses: readonly SsdStatus[] }[] {
    return this.options.engines
      .filter(isPolled)
      .flatMap(({ index, rank }) => (rank === undefined ? [] : { rank, statuses: this.statuses.get(index) ?? [] }));
  }

  /** Reads the logs now, also of an engine that is not polled. */
  async read(engine: Engine): Promise<readonly SsdStatus[]> {
    const statuses = await Promise.all(engine.storage.ssds().map((ssd) => this.readOne(engine, ssd)));
    this.statuses.set(engine.index, statuses);
    if (isPolled(engine)) await this.report(engine, statuses);
    return statuses;
  }

  private async readOne({ index }: Engine, ssd: Ssd): Promise<SsdStatus> {
    const { address, serial } = ssd.controller;
    try {
      return { ssd, log: parseSmartLog(await withTimeout(ssd.smartLog(), READ_TIMEOUT_MS, 'the SSD does not respond')) };
    } catch (cause) {
      const error = errorMessage(cause);
      const before = this.statuses
        .get(index)
        ?.find(({ ssd: { controller } }) => controller.address === address && controller.serial === serial);
      if (before?.error === undefined) this.options.log.notice(`cannot read the SMART log of SSD ${address}: ${error}`);
      return { ssd, log: before?.log, error };
    }
  }

  private async report(engine: Engine, statuses: readonly SsdStatus[]): Promise<void> {
    const { host, devicesOf, publish } = this.options;
    const failing = statuses.filter((status) => signsOf(status).length > 0);
    const devices = failing.length > 0 ? await devicesOf(engine).catch(() => undefined) : undefined;
    const { index, rank } = engine;
    // A later read may have finished meanwhile.
    if (rank === undefined || this.isStopped || this.statuses.get(index) !== statuses) return;
    if (failing.length === 0) {
      const text = 'no SSD of the engine reports a warning any more';
      if (this.warnings.delete(index))
        publish(rasEvent(RasId.DEVICE_HEALTH_CLEARED, RasType.STATE_CHANGE, RasSeverity.NOTICE, text, { rank }));
      return;
    }
    const text = ssdWarnings(failing, { rank, host, devices });
    const fields = { rank, hwId: failing.map(({ ssd }) => ssd.controller.address).join() };
    const earlier = this.warnings.get(index);
    const event =
      earlier?.msg === text ? earlier : rasEvent(RasId.DEVICE_HEALTH_WARNING, RasType.STATE_CHANGE, RasSeverity.WARNING, text, fields);
    this.warnings.set(index, event);
    publish(event);
  }
}

function isPolled({ state, config }: SsdEngine): boolean {
  return state === 'Ready' && !config.bypassHealthCheck;
}
