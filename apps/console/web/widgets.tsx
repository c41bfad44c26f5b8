import type { ReactNode } from 'react';

import type { HealthReport } from '../src/reports';

/** A class that sets `--tone`. Each has its own symbol, so that no meaning depends on color alone. */
export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'idle';

export const STATUS: Readonly<Record<HealthReport['status'], { readonly label: string; readonly tone: Tone }>> = {
  healthy: { label: 'Healthy', tone: 'good' },
  rebuilding: { label: 'Rebuilding', tone: 'busy' },
  degraded: { label: 'Degraded', tone: 'warn' },
  unresponsive: { label: 'Not responding', tone: 'bad' },
  unavailable: { label: 'Unavailable', tone: 'bad' },
  unreachable: { label: 'Unreachable', tone: 'bad' },
};

const SYMBOLS: Readonly<Record<Tone, string>> = {
  good: 'M4.8 8.3l2.2 2.2 4.2-4.7',
  busy: 'M11.3 8.6A3.4 3.4 0 1 1 10.4 5.6M11 3.9v2.3H8.7',
  warn: 'M8 4.4v4.2M8 11.4v.1',
  bad: 'M5.4 5.4l5.2 5.2M10.6 5.4l-5.2 5.2',
  idle: 'M5 8h6',
};

export function Icon({ tone }: { readonly tone: Tone }): ReactNode {
  return (
    <svg className={`icon ${tone}`} viewBox="0 0 16 16" aria-hidden>
      <circle cx="8" cy="8" r="8" />
      <path d={SYMBOLS[tone]} />
    </svg>
  );
}

export function Badge({ tone, label }: { readonly tone: Tone; readonly label: string }): ReactNode {
  return (
    <span className={`badge ${tone}`}>
      <Icon tone={tone} />
      {label}
    </span>
  );
}

interface BarProps {
  /** From 0 to 1. */
  readonly share: number;
  readonly label: string;
  readonly tone: Tone;
  readonly role: 'meter' | 'progressbar';
}

export function Bar({ share, label, tone, role }: BarProps): ReactNode {
  return (
    <span className={`bar ${tone}`} role={role} aria-label={label} aria-valuenow={Math.floor(share * 100)} title={label}>
      <span style={{ width: `${share * 100}%` }} />
    </span>
  );
}

export function Section({
  title,
  note,
  children,
}: {
  readonly title: string;
  readonly note?: string;
  readonly children: ReactNode;
}): ReactNode {
  return (
    <section id={title.toLowerCase()} aria-label={title} tabIndex={-1}>
      <div className="heading">
        <h2>{title}</h2>
        <span className="muted">{note}</span>
      </div>
      {children}
    </section>
  );
}

/** A number of tolerated failures. */
export function Failures({ count }: { readonly count: number | undefined }): ReactNode {
  if (count === undefined) return <span className="muted">–</span>;
  if (count < 0) return <Badge tone="bad" label="Unavailable" />;
  return <span className={count === 0 ? 'warn toned' : undefined}>{count}</span>;
}
