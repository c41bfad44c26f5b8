import { useEffect, useState } from 'react';

import type { Reports } from '../src/reports';

const INTERVAL_MS: Readonly<Record<keyof Reports, number>> = { health: 2_000, space: 5_000, activity: 2_000, host: 5_000 };
/** A report expires when the next one is this late, whether the system, the console or this browser has stalled. */
const LATE_MS_MAX = 8_000;
const REQUEST_TIMEOUT_MS = 30_000;
const UNAUTHORIZED = 401;

interface Session {
  readonly token: string;
  readonly onRefused: () => void;
}

interface Polled<T> {
  readonly isLoading?: boolean;
  /** Absent after a failure, and when it has expired. */
  readonly report?: T;
  readonly error?: string;
  readonly receivedMs: number;
}

/** Unix time, updated every second and when the page becomes visible: browsers suspend the timers of hidden pages. */
export function useClock(): number {
  const [nowMs, setNowMs] = useState(Date.now);
  useEffect(() => {
    const tick = (): void => setNowMs(Date.now());
    const timer = setInterval(tick, 1000);
    document.addEventListener('visibilitychange', tick);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', tick);
    };
  }, []);
  return nowMs;
}

/** Polls a report, one request at a time. */
export function useReport<Name extends keyof Reports>(name: Name, { token, onRefused }: Session, nowMs: number): Polled<Reports[Name]> {
  const [polled, setPolled] = useState<Polled<Reports[Name]>>({ isLoading: true, receivedMs: nowMs });
  useEffect(() => {
    let timer: number | undefined;
    let isStopped = false;
    const poll = async (): Promise<void> => {
      const outcome = await fetchReport(name, token);
      if (isStopped) return;
      if (outcome === 'refused') return onRefused();
      setPolled({ ...outcome, receivedMs: Date.now() });
      timer = setTimeout(() => void poll(), INTERVAL_MS[name]);
    };
    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }, [name, token, onRefused]);
  const { receivedMs } = polled;
  return polled.error === undefined && nowMs - receivedMs > INTERVAL_MS[name] + LATE_MS_MAX ? { receivedMs } : polled;
}

async function fetchReport<Name extends keyof Reports>(
  name: Name,
  token: string,
): Promise<{ report: Reports[Name] } | { error: string } | 'refused'> {
  // A header cannot hold other characters.
  if (!/^[!-~]+$/.test(token)) return 'refused';
  try {
    const headers = { Authorization: `Bearer ${token}` };
    const response = await fetch(`api/${name}`, { headers, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    if (response.status === UNAUTHORIZED) return 'refused';
    if (!response.ok) return { error: `the console failed with HTTP status ${response.status}: ${await response.text()}` };
    return { report: (await response.json()) as Reports[Name] };
  } catch {
    return { error: 'the console does not respond; check that "dmg console" or "npm start" runs' };
  }
}
