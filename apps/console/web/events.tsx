import type { ReactNode } from 'react';

import type { EventReport, PoolReport } from '../src/reports';
import { formatDateTime, sentence } from './format';
import { Badge, Section, type Tone } from './widgets';

const TONES: Readonly<Record<EventReport['severity'], Tone>> = { error: 'bad', warning: 'warn', notice: 'idle' };

export function Events({ events, pools }: { readonly events: readonly EventReport[]; readonly pools: readonly PoolReport[] }): ReactNode {
  const sourceOf = ({ host, rank, poolUuid }: EventReport): string => {
    const pool = pools.find(({ uuid }) => uuid === poolUuid)?.name ?? poolUuid.slice(0, 8);
    return [host, rank !== undefined && `rank ${rank}`, pool && `pool ${pool}`].filter(Boolean).join(' · ');
  };
  return (
    <Section title="Events" note="newest first, in local time">
      {events.length === 0 ? (
        <p className="card muted">No server has reported an event.</p>
      ) : (
        <ol className="card scroll events" tabIndex={0} aria-label="Recent events">
          {events.map((event) => (
            <li key={JSON.stringify(event)}>
              <time className="muted">{formatDateTime(event.timeMs)}</time>
              <Badge tone={TONES[event.severity]} label={sentence(event.severity)} />
              <code>{event.name}</code>
              <p>
                {event.message} <span className="muted">{sourceOf(event)}</span>
              </p>
            </li>
          ))}
        </ol>
      )}
    </Section>
  );
}
