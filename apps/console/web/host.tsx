import type { ReactNode } from 'react';

import type { DiskReport, GatewayReport, HealthReport, HostReport } from '../src/reports';
import { formatBytes, sentence } from './format';
import { UsageBar } from './usage';
import { Badge, Section, type Tone } from './widgets';

const DISK_TONES: Readonly<Record<string, Tone>> = { ok: 'good', rebuilding: 'busy' };

/** The problems of the host come first: they are the causes of those of its ranks, and have the simpler remedy. */
export function withHost(health: HealthReport, host: HostReport | undefined): HealthReport {
  if (!host || host.problems.length === 0) return health;
  return { ...health, status: health.status === 'healthy' ? 'degraded' : health.status, problems: [...host.problems, ...health.problems] };
}

export function Host({ disks, gateway }: HostReport): ReactNode {
  if (disks.length === 0) return undefined;
  return (
    <div className="columns">
      <Section title="Disks">
        <div className="card scroll" tabIndex={0}>
          <table>
            <thead>
              <tr>
                <th>Directory</th>
                <th>State</th>
                <th className="number">Free</th>
                <th className="number">Size</th>
                <th className="share">Used</th>
              </tr>
            </thead>
            <tbody>
              {disks.map((disk, index) => (
                <Disk key={index} {...disk} />
              ))}
            </tbody>
          </table>
        </div>
      </Section>
      <Section title="Gateway">
        <div className="card">
          {gateway ? (
            <Gateway {...gateway} />
          ) : (
            <p className="muted">
              S3 is not served. To serve buckets, start with <code>--s3 9000</code>
            </p>
          )}
        </div>
      </Section>
    </div>
  );
}

function Disk({ path, state, usage }: DiskReport): ReactNode {
  return (
    <tr>
      <td>
        <code>{path}</code>
      </td>
      <td>
        <Badge tone={DISK_TONES[state] ?? 'bad'} label={state === 'ok' ? 'OK' : sentence(state)} />
      </td>
      <td className="number">{usage ? formatBytes(usage.totalBytes - usage.usedBytes) : '–'}</td>
      <td className="number">{usage ? formatBytes(usage.totalBytes) : '–'}</td>
      <td>{usage && <UsageBar usage={usage} subject={path} />}</td>
    </tr>
  );
}

function Gateway({ url, webUrl, isServing }: GatewayReport): ReactNode {
  return (
    <>
      {isServing ? <Badge tone="good" label="Serving buckets" /> : <Badge tone="bad" label="Not serving" />}
      <dl className="facts">
        <dt>S3 endpoint</dt>
        <dd>
          <code>{url ?? '–'}</code>
        </dd>
        {webUrl !== undefined && (
          <>
            <dt>Files in a browser</dt>
            <dd>
              <a href={webUrl} target="_blank" rel="noreferrer">
                {webUrl}
              </a>
            </dd>
          </>
        )}
      </dl>
    </>
  );
}
