import type { ReactNode } from 'react';

import type { ContainerSpace, PoolDetails } from '../src/reports';
import { formatBytes, formatCount, plural } from './format';
import { UsageBar } from './usage';
import { Failures } from './widgets';

const UNKNOWN = <span className="muted">–</span>;
const COLUMNS = ['Used', 'Quota', 'Snapshots and overwritten data', 'Total quota', 'Redundancy factor', 'Failures tolerated'];

interface ContainersProps {
  readonly details: PoolDetails;
  readonly spaces: readonly ContainerSpace[];
}

/** Joins health and space, either of which can lack a container. Those that have lost redundancy come first, then the fullest. */
export function Containers({ details: { containers, containerCount }, spaces }: ContainersProps): ReactNode {
  const healthOf = new Map(containers.map((each) => [each.name, each]));
  const spaceOf = new Map(spaces.map((each) => [each.name, each]));
  const degraded = containers.filter(({ failures, redundancyFactor }) => failures < redundancyFactor);
  const names = [...new Set([...degraded, ...spaces, ...containers].map(({ name }) => name))];
  const note = names.length < containerCount ? `the ${formatCount(names.length)} that are fullest or tolerate the least` : '';
  return (
    <>
      <h4>
        {plural(containerCount, 'container')} <span className="muted">{note}</span>
      </h4>
      {names.length > 0 && (
        <div className="scroll" tabIndex={0} role="group" aria-label="Containers">
          <table>
            <thead>
              <tr>
                <th>Container or bucket</th>
                {COLUMNS.map((title) => (
                  <th key={title} className="number">
                    {title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {names.map((name) => (
                <Row key={name} name={name} health={healthOf.get(name)} space={spaceOf.get(name)} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </>
  );
}

interface RowProps {
  readonly name: string;
  readonly health: PoolDetails['containers'][number] | undefined;
  readonly space: ContainerSpace | undefined;
}

function Row({ name, health, space }: RowProps): ReactNode {
  return (
    <tr>
      <td>{name}</td>
      <td className="number">{space ? formatBytes(space.usedBytes) : UNKNOWN}</td>
      <td className="number">
        {space ? formatQuota(space.quotaBytes) : UNKNOWN}
        {space && space.quotaBytes > 0 && (
          <UsageBar usage={{ usedBytes: Math.min(space.usedBytes, space.quotaBytes), totalBytes: space.quotaBytes }} subject={name} />
        )}
      </td>
      <td className="number">{space ? formatBytes(space.retainedBytes) : UNKNOWN}</td>
      <td className="number">{space ? formatQuota(space.totalQuotaBytes) : UNKNOWN}</td>
      <td className="number">{health?.redundancyFactor ?? UNKNOWN}</td>
      <td className="number">
        <Failures count={health?.failures} />
      </td>
    </tr>
  );
}

function formatQuota(bytes: number): string {
  return bytes === 0 ? 'none' : formatBytes(bytes);
}
