/*
 * One rank takes the place of another, so that only the shards of that place move.
 *
 * 1. The successor joins as UP. Like any new rank, it exists only for the layouts after the change. Those are the layouts of the map
 *    of step 3, so it receives the writes of the rank, and a rebuild fills it.
 * 2. If it fails, or a target of the rank changes its status, it becomes NEW again.
 * 3. The end of the rebuild exchanges the two. The rank stays in the map as NEW, so clients of all releases compute the same layouts.
 *
 * Ranks without a place stand in surplus fault domains, which are NEW and last. Inside a real one, even an unused target would change
 * the layouts of objects that take all its targets.
 */
import { DaosError } from '../error.js';
import { ComponentFlag, ComponentStatus, ComponentType, type PoolComponent } from './pool_component.js';
import { PoolMap, type PoolDomain } from './pool_map.js';
import { poolMapGrow } from './pool_map_extend.js';
import type { DomainTree } from './pool_map_build.js';
import { isReplaced } from './target_status.js';

const { NEW, UP, UPIN } = ComponentStatus;
const { SUCCESSOR, SURPLUS } = ComponentFlag;
/** The id of a surplus fault domain is this, plus that of its performance domain. */
const SURPLUS_ID = 0x4000_0000;

/** Step 1. DER_BUSY during another succession or an extension, DER_INVAL unless the rank is in the pool and the successor is not. */
export function successionBegin(map: PoolMap, rank: number, successor: number): PoolMap {
  const old = map.rankDomain(rank);
  if (!old || old.status === NEW) throw new DaosError('INVAL', `rank ${rank} is not in the pool`);
  const joining = map.targets.find(({ status, failSeq }) => status === UP && failSeq <= 1);
  if (joining) throw new DaosError('BUSY', `rank ${joining.rank} is still being added to the pool`);
  const above = ancestorsOf(map, old);
  const surplusId = SURPLUS_ID + (above.find(({ type }) => type >= ComponentType.PERF)?.id ?? 0);
  const known = map.rankDomain(successor);
  if (known && (known.flags !== SURPLUS || isReplaced(known) || known.targetCount !== old.targetCount))
    throw new DaosError('INVAL', `rank ${successor} has been added to the pool before: choose a new rank`);
  const version = map.version + 1;
  let tree: DomainTree = { type: ComponentType.RANK, id: successor, children: [], targetCount: old.targetCount };
  for (const { type, id } of above) tree = { type, id: type < ComponentType.PERF ? surplusId : id, children: [tree], targetCount: 0 };
  const components = (known ? map : poolMapGrow(map, [tree], version)).components();
  const marked = components.map((one) => (one.type > ComponentType.RANK && one.id === surplusId ? { ...one, flags: SURPLUS } : one));
  return changed(marked, version, successor, { status: UP, failSeq: 1, inOutVersion: version }, { flags: SUCCESSOR, rank });
}

/** Step 2. */
export function successionRevert(map: PoolMap): PoolMap {
  const { successor } = requireSuccession(map);
  return changed(map.components(), map.version + 1, successor, { status: NEW, inOutVersion: 0 }, { flags: SURPLUS, rank: successor });
}

/** Step 3. */
export function successionFinish(map: PoolMap, version = map.version + 1): PoolMap {
  const { rank, successor } = requireSuccession(map);
  const [old, next] = [map.rankDomain(rank), map.rankDomain(successor)] as [PoolDomain, PoolDomain];
  const domains: PoolComponent[] = [...map.domains];
  const targets: PoolComponent[] = [...map.targets];
  const exchange = (all: PoolComponent[], from: number, to: number): void => {
    const [leaving, coming] = [all[from], all[to]] as [PoolComponent, PoolComponent];
    all[from] = { ...coming, status: UPIN, inOutVersion: version, flags: 0, rank: successor };
    all[to] = { ...leaving, status: NEW, failSeq: version, inOutVersion: 0, flags: all === domains ? SURPLUS : 0 };
  };
  exchange(domains, old.position, next.position);
  for (let i = 0; i < old.targetCount; i++) exchange(targets, old.targetStart + i, next.targetStart + i);
  for (const above of ancestorsOf(map, old))
    if (above.status !== UP && above.status !== UPIN) domains[above.position] = { ...above, status: UPIN, inOutVersion: version };
  return PoolMap.fromComponents([...domains.slice(1), ...targets], version);
}

/** From the parent upwards, without the root. */
export function ancestorsOf(map: PoolMap, domain: PoolDomain): PoolDomain[] {
  const parent = map.domains[domain.parent];
  return parent && parent.position > 0 ? [parent, ...ancestorsOf(map, parent)] : [];
}

function requireSuccession({ succession }: PoolMap): NonNullable<PoolMap['succession']> {
  if (!succession) throw new DaosError('INVAL', 'no rank of the pool is being replaced');
  return succession;
}

/** `change` applies to the rank and its targets, `ofRank` to the rank alone. */
function changed(
  components: readonly PoolComponent[],
  version: number,
  rank: number,
  change: Partial<PoolComponent>,
  ofRank: Partial<PoolComponent>,
): PoolMap {
  const next = components.map((one) => {
    if (one.type === ComponentType.RANK && one.id === rank) return { ...one, ...change, ...ofRank };
    return one.type === ComponentType.TARGET && one.rank === rank ? { ...one, ...change } : one;
  });
  return PoolMap.fromComponents(next, version);
}
