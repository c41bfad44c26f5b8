import { OFFLINE_UPGRADE } from '@daos/common/internal';
import { NotLeaderError, type ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { ClusterEventReq, type RASEvent } from '@daos/proto/shared/event';

import type { EventHub } from './events/event_hub.js';
import { applyEventOnLeader } from './events/leader_events.js';
import { RasId, RasSeverity, RasType, rasEvent } from './events/ras_event.js';
import type { EngineInstance, InstanceExit } from './harness/instance.js';
import { RestartLimit } from './harness/restart_limit.js';
import type { ManagementService } from './system/management_service.js';
import { RETIRED_REFUSAL } from './system/retired_ranks.js';

export interface SupervisorOptions {
  readonly log: ControlLog;
  readonly events: EventHub;
  readonly ms: ManagementService;
  readonly autoRestart: boolean;
  readonly minDelayMs: number;
  /** Tells the management service when another server leads it; finds the leader, and waits while there is none. */
  readonly forward: (request: ClusterEventReq, timeoutMs?: number) => Promise<unknown>;
}

/** When all servers stop at once, no leader is left to hear of it. */
const DEPARTURE_TIMEOUT_MS = 2000;

/**
 * Acts on engines that end by themselves: reports them (event `engine_died`) and starts them again, as often as
 * `RestartLimit` allows; and passes events on to where they count.
 */
export class Supervisor {
  private readonly restarts: RestartLimit;
  private readonly timers = new Map<number, NodeJS.Timeout>();
  private sequence = 0n;
  private isStopped = false;

  constructor(private readonly options: SupervisorOptions) {
    this.restarts = new RestartLimit(options.minDelayMs);
    options.events.subscribe((event, isForwarded) => {
      this.onEvent(event, isForwarded);
    });
  }

  /** No restarts from now on. */
  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers.values()) clearTimeout(timer);
    this.timers.clear();
  }

  /** An administrator starts or stops the rank: what was planned for it is forgotten. */
  takenOver(rank: number): void {
    this.restarts.forget(rank);
    this.cancel(rank);
  }

  /**
   * The server has just started, and with it no engine runs. The leader may have heard last that this one had joined: it is
   * told, unless it is this server's own only replica, which finds out by itself when it steps up.
   */
  started({ index, rank, storedIncarnation }: EngineInstance): void {
    const { events } = this.options;
    if (rank === undefined || this.options.ms.isOnlyReplica) return;
    const fields = { rank, incarnation: BigInt(storedIncarnation) };
    const text = `DAOS engine ${index} is not running yet: daos_server was restarted`;
    events.publish(rasEvent(RasId.ENGINE_DIED, RasType.STATE_CHANGE, RasSeverity.NOTICE, text, fields));
  }

  /** The server has stopped this engine and is about to exit. */
  async departed({ index, rank, storedIncarnation }: EngineInstance): Promise<void> {
    if (rank === undefined || this.options.ms.isOnlyReplica) return;
    const fields = { rank, incarnation: BigInt(storedIncarnation) };
    const text = `DAOS engine ${index} has stopped: daos_server was shut down`;
    const event = rasEvent(RasId.ENGINE_STOPPED, RasType.STATE_CHANGE, RasSeverity.NOTICE, text, fields);
    await this.forward(event, DEPARTURE_TIMEOUT_MS).catch((error: unknown) => {
      this.options.log.info(`the management service was not informed that rank ${rank} has stopped: ${errorMessage(error)}`);
    });
  }

  exited(instance: EngineInstance, exit: InstanceExit): void {
    const { log, events, autoRestart } = this.options;
    if (exit.commanded || this.isStopped) {
      log.info(`engine ${instance.index} stopped`);
      return;
    }
    log.error(`instance ${instance.index} exited with status: ${exit.reason}`);
    if (exit.reason.includes(RETIRED_REFUSAL)) return;
    if (exit.rank === undefined) {
      instance.failure = exit.reason;
      log.error(`engine ${instance.index} did not start; it is not restarted by itself: fix the cause, then restart daos_server`);
      return;
    }
    const fields = { rank: exit.rank, incarnation: BigInt(exit.incarnation) };
    if (exit.reason.includes(OFFLINE_UPGRADE)) {
      // `started` has made the member Errored, and only a change of its state replaces the reason.
      events.publish(rasEvent(RasId.ENGINE_STOPPED, RasType.STATE_CHANGE, RasSeverity.ERROR, exit.reason, fields));
      return;
    }
    const text = `DAOS engine ${instance.index} exited unexpectedly: ${exit.reason}`;
    events.publish(rasEvent(RasId.ENGINE_DIED, RasType.STATE_CHANGE, RasSeverity.ERROR, text, fields));
    if (autoRestart) this.considerRestart(instance, exit.rank, exit.wasReady || exit.willVerify === true, exit.reason);
  }

  private considerRestart(instance: EngineInstance, rank: number, wasReady: boolean, reason: string): void {
    const { log } = this.options;
    const decision = wasReady ? this.restarts.decide(rank, Date.now()) : this.restarts.decideFailed(rank);
    const event = `engine ${instance.index} (rank ${rank}) ${wasReady ? 'exited again' : 'did not start'}`;
    const command = `dmg system start --ranks ${rank}`;
    switch (decision.action) {
      case 'now':
        // The instance is still busy with its end.
        setImmediate(() => this.restart(instance, rank));
        break;
      case 'later':
        log.notice(`${event}; restarting it in ${Math.ceil(decision.delayMs / 1000)} s (to restart it now, run: ${command})`);
        this.cancel(rank);
        this.timers.set(
          rank,
          setTimeout(() => this.restart(instance, rank), decision.delayMs),
        );
        break;
      case 'never':
        instance.failure = reason;
        log.error(`${event}; it is not restarted by itself: fix the cause, then run: ${command}`);
    }
  }

  private restart(instance: EngineInstance, rank: number): void {
    this.cancel(rank);
    if (this.isStopped || instance.state !== 'Stopped') return;
    this.restarts.restarted(rank, Date.now());
    this.options.log.notice(`restarting engine ${instance.index} (rank ${rank})`);
    instance.start();
  }

  private cancel(rank: number): void {
    clearTimeout(this.timers.get(rank));
    this.timers.delete(rank);
  }

  private onEvent(event: RASEvent, isForwarded: boolean): void {
    const { ms, log } = this.options;
    const failed = (error: unknown) => {
      log.error(`event ${event.id} was not processed: ${errorMessage(error)}`);
    };
    const mayForward = !isForwarded && event.type === RasType.STATE_CHANGE;
    if (!ms.leads) {
      if (mayForward) void this.forward(event).catch(failed);
      return;
    }
    void applyEventOnLeader(event, ms, log)
      .catch((error: unknown) => {
        // Leadership ended in the middle of it.
        if (mayForward && error instanceof NotLeaderError) return this.forward(event);
        throw error;
      })
      .catch(failed);
  }

  private async forward(event: RASEvent, timeoutMs?: number): Promise<void> {
    this.sequence++;
    await this.options.forward(
      ClusterEventReq.fromPartial({ sequence: this.sequence, event, addr: this.options.ms.ownAddress }),
      timeoutMs,
    );
  }
}
