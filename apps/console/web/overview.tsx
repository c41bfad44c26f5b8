import { useState, type ReactNode } from 'react';

import type { HealthReport, Problem, SpaceReport } from '../src/reports';
import { formatPercent, sentence } from './format';
import { RebuildProgress } from './rebuild';
import { TIERS, UsageBar, alarmOf, shareOf, targetsInService, totalOf, usageText } from './usage';
import { Badge, Failures, Icon, STATUS } from './widgets';

const SUMMARIES: Readonly<Record<HealthReport['status'], string>> = {
  healthy: 'No pool or rank reports a problem.',
  rebuilding: 'Data is available, and is being copied between targets.',
  degraded: 'Data is available, but the system needs attention.',
  unresponsive: 'A pool service is waiting for a stalled rank, is electing a leader, or has lost its quorum.',
  unavailable: 'Some data cannot be accessed.',
  unreachable: 'The state of the system is unknown.',
};

function summaryOf({ status, tolerance }: HealthReport): string {
  return SUMMARIES[status] + (tolerance.data === 0 && status !== 'unavailable' ? ' A single failure can make data unavailable.' : '');
}

/** `health` is undefined until the first report. */
export function StatusBanner({ health }: { readonly health: HealthReport | undefined }): ReactNode {
  const { label, tone: usual } = health ? STATUS[health.status] : ({ label: 'Connecting', tone: 'idle' } as const);
  // A rebuild is routine only while a further failure would be tolerated.
  const tone = health?.status === 'rebuilding' && health.tolerance.data === 0 ? 'warn' : usual;
  const { problems = [], pools = [] } = health ?? {};
  const command = problems[0]?.command;
  return (
    <section className={`card banner ${tone}`} aria-label="Health">
      <div className="verdict">
        <Icon tone={tone} />
        <h2 role="status">{label}</h2>
        <p className="muted">{health && summaryOf(health)}</p>
      </div>
      {problems.length > 0 && <Problems problems={problems} />}
      {pools.map(
        ({ uuid, name, details }) => details?.rebuild?.state === 'busy' && <RebuildProgress key={uuid} pool={name} {...details.rebuild} />,
      )}
      {command !== undefined && <NextCommand key={command} command={command} />}
    </section>
  );
}

function Problems({ problems }: { readonly problems: readonly Problem[] }): ReactNode {
  return (
    <ol className="problems" aria-label="Problems">
      {problems.map(({ text, pool }, index) => {
        // The pool service ends some problems with an alternative to the next command.
        const [, words = text, alternative] = /^(.*: )(dmg .*)$/.exec(text) ?? [];
        return (
          <li key={index}>
            {pool === undefined ? (
              sentence(words)
            ) : (
              <>
                <strong>{pool}:</strong> {words}
              </>
            )}
            {alternative !== undefined && <code>{alternative}</code>}
          </li>
        );
      })}
    </ol>
  );
}

function NextCommand({ command }: { readonly command: string }): ReactNode {
  const [label, setLabel] = useState('Copy');
  const copy = (): void => {
    navigator.clipboard.writeText(command).then(
      () => setLabel('Copied'),
      () => setLabel('Not permitted'),
    );
  };
  return (
    <div className="command" role="group" aria-label="Next command">
      <span className="muted">Next command</span>
      <code>{command}</code>
      <button type="button" onClick={copy} onBlur={() => setLabel('Copy')}>
        {label}
      </button>
    </div>
  );
}

export function Overview({ health, space }: { readonly health: HealthReport; readonly space: SpaceReport | undefined }): ReactNode {
  const { tolerance, ranks, pools } = health;
  const sum = (field: 'totalTargets' | 'disabledTargets'): number =>
    pools.reduce((total, { details }) => total + (details?.[field] ?? 0), 0);
  return (
    <div className="tiles">
      <Tile title="Failures tolerated">
        <dl className="figures">
          <Figure label="Data">
            <Failures count={tolerance.data} />
          </Figure>
          <Figure label="Pool service">
            <Failures count={tolerance.poolService} />
          </Figure>
          <Figure label="Management">
            <Failures count={tolerance.managementService} />
          </Figure>
        </dl>
      </Tile>
      <Tile title="In service">
        <dl className="figures">
          <Fraction label="Ranks" part={ranks.filter(({ state }) => state === 'Joined').length} whole={ranks.length} />
          <Fraction label="Pool targets" part={sum('totalTargets') - sum('disabledTargets')} whole={sum('totalTargets')} />
          <Fraction
            label="Pools"
            part={pools.filter(({ status, details }) => details && status !== 'unavailable').length}
            whole={pools.length}
          />
        </dl>
      </Tile>
      <Capacity space={space} />
    </div>
  );
}

/** Writes fail when one target is full, whatever the total. */
function Capacity({ space }: { readonly space: SpaceReport | undefined }): ReactNode {
  const targets = targetsInService(space?.pools ?? []);
  const fullest = targets.reduce((most, { data, metadata }) => Math.max(most, shareOf(data), shareOf(metadata)), 0);
  const tiers = TIERS.map((tier) => ({ tier, usage: totalOf(targets, tier) })).filter(({ usage }) => usage.totalBytes > 0);
  const alarm = alarmOf(fullest);
  const text = `fullest target: ${formatPercent(fullest)}`;
  return (
    <Tile title="Pool capacity" note={targets.length > 0 && (alarm ? <Badge tone={alarm} label={text} /> : text)}>
      {tiers.length === 0 && <p className="muted">No target reports its space.</p>}
      <dl className="capacity">
        {tiers.map(({ tier, usage }) => (
          <div key={tier}>
            <dt className="muted">{sentence(tier)}</dt>
            <dd>{usageText(usage)}</dd>
            <dd>
              <UsageBar usage={usage} subject={sentence(tier)} />
            </dd>
          </div>
        ))}
      </dl>
      {tiers.length > 0 && <small className="muted">Raw space, which includes redundancy and reserves</small>}
    </Tile>
  );
}

function Tile({ title, note, children }: { readonly title: string; readonly note?: ReactNode; readonly children: ReactNode }): ReactNode {
  return (
    <section className="card" aria-label={title}>
      <div className="heading">
        <h3>{title}</h3>
        <span className="muted">{note}</span>
      </div>
      {children}
    </section>
  );
}

function Figure({ label, children }: { readonly label: string; readonly children: ReactNode }): ReactNode {
  return (
    <div>
      <dt className="muted">{label}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function Fraction({ label, part, whole }: { readonly label: string; readonly part: number; readonly whole: number }): ReactNode {
  return (
    <Figure label={label}>
      <span className={part < whole ? 'warn toned' : undefined}>{part}</span>
      <small className="muted"> / {whole}</small>
    </Figure>
  );
}
