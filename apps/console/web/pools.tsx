import { useState, type ReactNode } from 'react';

import type { ContainerSpace, PoolDetails, PoolReport, PoolSpace, RankSpace, SpaceReport, TargetSpace } from '../src/reports';
import { formatBytes, formatCount, plural } from './format';
import { rebuildSummary } from './rebuild';
import { TIERS, UsageBar, isInService, targetsInService, totalOf, usageText } from './usage';
import { Badge, Failures, STATUS, Section } from './widgets';

/** The others start collapsed. The worst pools come first. */
const OPEN_POOLS_MAX = 2;

export function Pools({ pools, space }: { readonly pools: readonly PoolReport[]; readonly space: SpaceReport | undefined }): ReactNode {
  return (
    <Section title="Pools">
      {pools.length === 0 && (
        <p className="card muted">
          There is no pool. Create one with <code>dmg pool create --size=80% tank</code>
        </p>
      )}
      {pools.map((pool, index) => (
        <Pool key={pool.uuid} pool={pool} space={space?.pools.find(({ uuid }) => uuid === pool.uuid)} startsOpen={index < OPEN_POOLS_MAX} />
      ))}
    </Section>
  );
}

interface PoolProps {
  readonly pool: PoolReport;
  readonly space: PoolSpace | undefined;
  readonly startsOpen: boolean;
}

function Pool({ pool: { uuid, name, status, tolerance, details }, space, startsOpen }: PoolProps): ReactNode {
  const [isOpen, setOpen] = useState(startsOpen);
  const targets = targetsInService(space ? [space] : []);
  const usage = TIERS.map((tier) => totalOf(targets, tier)).find(({ totalBytes }) => totalBytes > 0);
  return (
    <details className="card pool" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <h3>{name}</h3>
        <Badge {...STATUS[status]} />
        {usage && (
          <span className="used">
            <span className="muted">{usageText(usage)}</span>
            <UsageBar usage={usage} subject={name} />
          </span>
        )}
      </summary>
      {!details && <p className="muted">The pool service does not respond.</p>}
      {isOpen && details && (
        <>
          <dl className="facts">
            <dt>UUID</dt>
            <dd>
              <code>{uuid}</code>
            </dd>
            <dt>Pool service</dt>
            <dd>
              rank {details.serviceRanks.join(', ')} · leader {details.serviceLeader} · failures tolerated{' '}
              <Failures count={tolerance.poolService} />
            </dd>
            <dt>Rebuild</dt>
            <dd>{details.rebuild ? rebuildSummary(details.rebuild) : 'unknown'}</dd>
          </dl>
          {space && space.ranks.length > 0 && <Targets ranks={space.ranks} />}
          <Containers {...details} />
          {space && details.containerCount > 0 && <ContainerUse containers={space.containers} total={details.containerCount} />}
        </>
      )}
    </details>
  );
}

function Targets({ ranks }: { readonly ranks: readonly RankSpace[] }): ReactNode {
  return (
    <>
      <h4>
        Space per target <span className="muted">data above, metadata below</span>
      </h4>
      <div className="scroll targets" tabIndex={0} role="group" aria-label="Space per target">
        {ranks.map(({ rank, targets }) => (
          <div key={rank}>
            <span>Rank {rank}</span>
            <ul>
              {targets?.map((target, index) => <Target key={index} rank={rank} index={index} target={target} />) ?? (
                <li className="absent">no response</li>
              )}
            </ul>
          </div>
        ))}
      </div>
    </>
  );
}

function Target({ rank, index, target }: { readonly rank: number; readonly index: number; readonly target: TargetSpace }): ReactNode {
  const tiers = isInService(target) ? TIERS.filter((tier) => target[tier].totalBytes > 0) : [];
  return (
    <li className={isInService(target) ? undefined : 'absent'}>
      <span className="muted">{index}</span>
      <div>
        {target.state !== 'up_in' && <span className="warn toned">{target.state}</span>}
        {tiers.map((tier) => (
          <UsageBar key={tier} usage={target[tier]} subject={`Rank ${rank}, target ${index}, ${tier}`} />
        ))}
      </div>
    </li>
  );
}

function Containers({ containers, containerCount }: PoolDetails): ReactNode {
  const note = containers.length < containerCount ? `the ${formatCount(containers.length)} that tolerate the least` : '';
  return (
    <>
      <h4>
        {plural(containerCount, 'container')} <span className="muted">{note}</span>
      </h4>
      {containers.length > 0 && (
        <div className="scroll" tabIndex={0} role="group" aria-label="Containers">
          <table>
            <thead>
              <tr>
                <th>Name</th>
                <th className="number">Redundancy factor</th>
                <th className="number">Failures tolerated</th>
              </tr>
            </thead>
            <tbody>
              {containers.map(({ name, redundancyFactor, failures }) => (
                <tr key={name}>
                  <td>{name}</td>
                  <td className="number">{redundancyFactor}</td>
                  <td className="number">
                    <Failures count={failures} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </>
  );
}

function ContainerUse({ containers, total }: { readonly containers: readonly ContainerSpace[]; readonly total: number }): ReactNode {
  if (containers.length === 0) return <p className="muted">The pool did not report the space of its containers.</p>;
  return (
    <>
      <h4>
        Space per container{' '}
        <span className="muted">{containers.length < total ? `the ${formatCount(containers.length)} fullest` : ''}</span>
      </h4>
      <div className="scroll" tabIndex={0} role="group" aria-label="Space per container">
        <table>
          <thead>
            <tr>
              <th>Name</th>
              <th className="number">Used</th>
              <th className="number">Quota</th>
              <th>Share of quota</th>
              <th className="number">Snapshots and old versions</th>
              <th className="number">Total quota</th>
            </tr>
          </thead>
          <tbody>
            {containers.map(({ name, usedBytes, quotaBytes, retainedBytes, totalQuotaBytes }) => (
              <tr key={name}>
                <td>{name}</td>
                <td className="number">{formatBytes(usedBytes)}</td>
                <td className="number">{quotaBytes === 0 ? 'none' : formatBytes(quotaBytes)}</td>
                <td>
                  {quotaBytes > 0 && (
                    <UsageBar usage={{ usedBytes: Math.min(usedBytes, quotaBytes), totalBytes: quotaBytes }} subject={name} />
                  )}
                </td>
                <td className="number">{formatBytes(retainedBytes)}</td>
                <td className="number">{totalQuotaBytes === 0 ? 'none' : formatBytes(totalQuotaBytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
