import type { ReactNode } from 'react';

import type { RankReport } from '../src/reports';
import { plural } from './format';
import { Badge, Section, type Tone } from './widgets';

/** Every other state is a failure. */
const TONES: Readonly<Record<string, Tone>> = {
  Joined: 'good',
  Starting: 'busy',
  Ready: 'busy',
  CheckerStarted: 'busy',
  AwaitFormat: 'warn',
  Stopping: 'warn',
  Stopped: 'warn',
  AdminExcluded: 'idle',
};

export function Ranks({ ranks }: { readonly ranks: readonly RankReport[] }): ReactNode {
  const domains = [...new Set(ranks.map(({ faultDomain }) => faultDomain))]
    .map((name) => {
      const members = ranks.filter(({ faultDomain }) => faultDomain === name);
      return { name, members, joined: members.filter(({ state }) => state === 'Joined').length };
    })
    .sort((a, b) => Number(a.joined === a.members.length) - Number(b.joined === b.members.length) || compareNames(a.name, b.name));
  return (
    <Section title="Ranks" note={plural(domains.length, 'fault domain')}>
      <div className="card scroll domains" tabIndex={0} role="group" aria-label="Ranks by fault domain">
        {domains.map(({ name, members, joined }) => (
          <div key={name}>
            <div className="heading">
              <h3>{name}</h3>
              <span className="muted">
                {joined} of {members.length} joined
              </span>
            </div>
            <ul>
              {members.map((member) => (
                <Rank key={member.rank} {...member} />
              ))}
            </ul>
          </div>
        ))}
      </div>
    </Section>
  );
}

const compareNames = new Intl.Collator('en', { numeric: true }).compare;

function Rank({ rank, address, state, reason }: RankReport): ReactNode {
  const tone = state === 'Joined' && reason !== '' ? 'warn' : (TONES[state] ?? 'bad');
  return (
    <li>
      <span>Rank {rank}</span>
      <span className="muted">{address}</span>
      <Badge tone={tone} label={state} />
      {reason !== '' && <p className="muted">{reason}</p>}
    </li>
  );
}
