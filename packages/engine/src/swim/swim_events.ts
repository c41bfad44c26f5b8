import type { Impostor, SwimEvent } from '@daos/cart';
import { getLogger, telemetry } from '@daos/gurt';

import { raiseImpostor, raiseRas, raiseRasDone, RasId, RasSeverity, RasType } from '../ras.js';
import type { SystemXstream } from '../xstream/system_xstream.js';

const log = getLogger('server');
/** Operation of the system xstream: failure detection has found something out. */
export const SWIM_EVENT = 'engine.swimEvent';
/** Operation of the system xstream: xstream 1 has heard from a peer whose clock is too far ahead. */
export const CLOCK_DRIFT = 'engine.clockDrift';
/** Operation of the system xstream: a caller of xstream 1 only says that it is an engine. */
export const IMPOSTOR = 'engine.impostor';
/** Operation of xstream 1: its incarnation. */
export const SWIM_INCARNATION = 'engine.swimIncarnation';
/** Operation of xstream 1: which of some ranks are dead, as far as this engine knows. */
export const SWIM_DEAD_RANKS = 'engine.swimDeadRanks';
/** Operation of the system xstream: ranks of the group that failure detection takes for dead. */
export const DEAD_RANKS = 'engine.deadRanks';
/** An engine that was excluded tells so before it ends, but not for longer. */
const LAST_WORDS_MS = 2_000;

/** What this engine is called by failure detection: HLC of its start, or of the last time it had to say that it lives. */
export function swimIncarnation(xs: SystemXstream): Promise<bigint> {
  return xs.onSwim<undefined, bigint>(SWIM_INCARNATION, undefined);
}

/**
 * Acts on what failure detection finds out. A dead rank is counted and reported to daos_server, whose management service
 * takes it out of the group. A group that goes on without this engine ends it: daos_server decides whether it starts again.
 * Failure detection hears from every peer, so it is also the one to tell of their clocks.
 */
export function serveSwimEvents(xs: SystemXstream): void {
  const deadRanks = telemetry.counter('events/dead_ranks', { description: 'Number of dead rank events received', unit: 'events' });
  const lastEvent = telemetry.timestamp('events/last_event_ts', { description: 'Timestamp of the last event received' });
  xs.operation<undefined, void>(CLOCK_DRIFT, () =>
    raiseRas(xs, {
      id: RasId.ENGINE_CLOCK_DRIFT,
      type: RasType.INFO,
      severity: RasSeverity.ERROR,
      msg: 'clock drift detected',
    }),
  );
  xs.operation<Impostor, void>(IMPOSTOR, (impostor) => raiseImpostor(xs, impostor));
  xs.operation<undefined, number[]>(DEAD_RANKS, () =>
    xs.onSwim(
      SWIM_DEAD_RANKS,
      xs.groupRanks().map(({ rank }) => rank),
    ),
  );
  xs.operation<SwimEvent, void>(SWIM_EVENT, async ({ type, source, rank, incarnation }) => {
    // of changes of the group, this thread hears from the group itself
    if (source === 'SWIM') xs.group.report({ type, source, rank, incarnation });
    if (type !== 'DEAD') return;
    if (source === 'SWIM') {
      deadRanks.increment();
      lastEvent.record();
      raiseRas(xs, {
        id: RasId.SWIM_RANK_DEAD,
        type: RasType.STATE_CHANGE,
        severity: RasSeverity.NOTICE,
        rank,
        incarnation,
        reporter: { rank: xs.engine.rank, incarnation: await swimIncarnation(xs) },
        msg: `SWIM marked rank ${rank} as dead.`,
      });
    } else if (xs.engine.hasRank && rank === xs.engine.rank) {
      await endExcluded(xs, incarnation);
    }
  });
}

async function endExcluded(xs: SystemXstream, incarnation: bigint): Promise<void> {
  const msg = 'excluded rank self terminated detected';
  const told = raiseRasDone(xs, {
    id: RasId.ENGINE_SELF_TERMINATED,
    type: RasType.STATE_CHANGE,
    severity: RasSeverity.NOTICE,
    rank: xs.engine.rank,
    incarnation,
    msg,
  });
  await Promise.race([told, new Promise((resolve) => setTimeout(resolve, LAST_WORDS_MS))]);
  log.crit(`rank ${xs.engine.rank} was excluded from the system; terminating the engine`);
  process.kill(process.pid, 'SIGKILL');
}
