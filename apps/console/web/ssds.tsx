import type { ReactNode } from 'react';

import type { SsdReport } from '../src/reports';
import { formatCount, plural, sentence } from './format';
import { Badge, Section } from './widgets';

export function Ssds({ ssds }: { readonly ssds: readonly SsdReport[] }): ReactNode {
  if (ssds.length === 0) return undefined;
  return (
    <Section title="SSDs" note={plural(ssds.length, 'device')}>
      <div className="card scroll" tabIndex={0} role="group" aria-label="Health of the SSDs">
        <table>
          <thead>
            <tr>
              <th>Rank</th>
              <th>Device</th>
              <th>Health</th>
              <th className="number">Wear</th>
              <th className="number">Spare</th>
              <th className="number">Temperature</th>
              <th className="number">Media errors</th>
            </tr>
          </thead>
          <tbody>
            {ssds.map((ssd) => (
              <Ssd key={`${ssd.rank} ${ssd.address}`} {...ssd} />
            ))}
          </tbody>
        </table>
      </div>
    </Section>
  );
}

function Ssd({ rank, address, model, serial, isFailing, problem, smart }: SsdReport): ReactNode {
  return (
    <tr>
      <td>{rank}</td>
      <td>
        <code>{address}</code> <span className="muted">{`${model}, serial ${serial}`}</span>
      </td>
      <td>
        {isFailing ? <Badge tone="bad" label="Failing" /> : <Badge tone={smart ? 'good' : 'idle'} label={smart ? 'OK' : 'Unknown'} />}
        {problem !== undefined && <p className="muted">{sentence(problem)}</p>}
      </td>
      <td className="number">{smart ? `${smart.usedPercent}%` : '–'}</td>
      <td className="number">{smart ? `${smart.sparePercent}%` : '–'}</td>
      <td className="number">{smart ? `${smart.temperatureCelsius} °C` : '–'}</td>
      <td className="number">{smart ? formatCount(smart.mediaErrors) : '–'}</td>
    </tr>
  );
}
