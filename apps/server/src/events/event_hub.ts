import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import type { RASEvent } from '@daos/proto/shared/event';

import { RasId, formatRasEvent } from './ras_event.js';

export type EventListener = (event: RASEvent, isForwarded: boolean) => void;

/** Events that a server keeps in memory; its log has all of them. */
const RECENT_EVENTS_MAX = 100;

/** Where events of this host, and on the leader those of others, reach everybody who acts on them. */
export class EventHub {
  private readonly listeners = new Set<EventListener>();
  private readonly history: RASEvent[] = [];

  constructor(private readonly log: ControlLog) {}

  /** The latest events, forwarded ones included, oldest first. */
  get recent(): readonly RASEvent[] {
    return this.history;
  }

  subscribe(listener: EventListener): void {
    this.listeners.add(listener);
  }

  /** Logs the event unless another server has done so, and tells the listeners; one that fails does not stop the rest. */
  publish(event: RASEvent, isForwarded = false): void {
    if (!this.isRepetition(event)) {
      if (!isForwarded) this.log.info(formatRasEvent(event));
      if (this.history.push(event) > RECENT_EVENTS_MAX) this.history.shift();
    }
    for (const listener of this.listeners) {
      try {
        listener(event, isForwarded);
      } catch (error) {
        this.log.error(`handling of event ${event.id} failed: ${errorMessage(error)}`);
      }
    }
  }

  /** A warning about an SSD is repeated for the leader until the SSD is replaced, and must not displace other events. */
  private isRepetition({ id, rank, timestamp, msg }: RASEvent): boolean {
    return (
      id === RasId.DEVICE_HEALTH_WARNING && this.history.some((old) => old.rank === rank && old.timestamp === timestamp && old.msg === msg)
    );
  }
}
