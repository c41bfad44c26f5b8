import { useState, type ReactNode } from 'react';

import type { PoolReport, PoolSpace, RankSpace, SpaceReport, TargetSpace } from '../src/reports';
import { Containers } from './containers';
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
          <Containers details={details} spaces={space?.containers ?? []} />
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
