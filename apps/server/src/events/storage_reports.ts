import type { StorageWatchHooks } from '../harness/storage_watch.js';
import type { EventHub } from './event_hub.js';
import { RasId, RasSeverity, RasType, rasEvent } from './ras_event.js';

/** Events about full file systems, for administrators and for the leader of the management service. */
export function storageReports(events: EventHub): StorageWatchHooks {
  return {
    full: (rank, why) => {
      events.publish(
        rasEvent(RasId.STORAGE_FULL, RasType.STATE_CHANGE, RasSeverity.ERROR, `engine is rejecting updates: ${why}`, { rank }),
      );
    },
    hasRoom: (rank) => {
      const text = 'engine is accepting updates again: its storage has free space';
      events.publish(rasEvent(RasId.STORAGE_HAS_ROOM, RasType.STATE_CHANGE, RasSeverity.NOTICE, text, { rank }));
    },
  };
}
