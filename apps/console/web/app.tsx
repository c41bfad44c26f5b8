import { useEffect, type ReactNode } from 'react';

import type { HealthReport } from '../src/reports';
import { Events } from './events';
import { Header } from './header';
import { Host, withHost } from './host';
import { Login, useToken } from './login';
import { Overview, StatusBanner } from './overview';
import { Performance } from './performance';
import { Pools } from './pools';
import { Ranks } from './ranks';
import { Ssds } from './ssds';
import { useClock, useReport } from './use_report';
import { STATUS } from './widgets';

const NO_RECENT_DATA = 'the console has sent no recent report';

export function App(): ReactNode {
  const { token, isRefused, enter, refuse } = useToken();
  if (token !== undefined) return <Dashboard key={token} token={token} onRefused={refuse} />;
  return (
    <>
      <Header />
      <Login isRefused={isRefused} onToken={enter} />
    </>
  );
}

function Dashboard(session: { readonly token: string; readonly onRefused: () => void }): ReactNode {
  const nowMs = useClock();
  const polled = useReport('health', session, nowMs);
  const space = useReport('space', session, nowMs).report;
  const activity = useReport('activity', session, nowMs).report;
  const host = useReport('host', session, nowMs).report;
  const health = polled.isLoading ? undefined : withHost(polled.report ?? unreachable(polled.error ?? NO_RECENT_DATA), host);
  const isReachable = health !== undefined && health.status !== 'unreachable';
  const title = [health && STATUS[health.status].label, health?.system, 'DAOS console'].filter(Boolean).join(' · ');
  useEffect(() => {
    document.title = title;
    return () => void (document.title = 'DAOS console');
  }, [title]);
  return (
    <>
      <Header system={health?.system} updatedMs={polled.report && polled.receivedMs} hasSections={isReachable} />
      <main>
        <StatusBanner health={health} />
        {host && <Host {...host} />}
        {isReachable && (
          <>
            <Overview health={health} space={space} />
            <Performance activity={activity} />
            <div className="columns">
              <Pools pools={health.pools} space={space} />
              <Ranks ranks={health.ranks} />
            </div>
          </>
        )}
        {activity && <Ssds ssds={activity.ssds} />}
        {health && activity && <Events events={activity.events} pools={health.pools} />}
        {activity && <footer className="muted">{activity.versions}</footer>}
      </main>
    </>
  );
}

function unreachable(text: string): HealthReport {
  return { system: '', status: 'unreachable', problems: [{ text }], tolerance: {}, ranks: [], pools: [] };
}
