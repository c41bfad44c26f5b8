import { targetTag, type CallResult, type RpcDef } from '@daos/cart';
import { ComponentStatus, DaosError, isDaosError, Retry, type Epoch, type PoolDomain, type PoolTarget } from '@daos/common';
import { isInService } from '@daos/common/internal';
import type { DcCont } from '@daos/container/dc';

import { PAGE_ITEMS_MAX, type ObjAnswer, type ObjEnumerateIn } from '../../rpc.js';
import { clientIdOf, requestHead } from '../head.js';
import { OPERATION_TIMEOUT_MS, callRetrying, type ObjOptions, type ShardTarget } from '../retry.js';

/** A listing starts over when the pool map changes under it; a membership change takes two maps. */
const PASSES_MAX = 8;
/** What these should hold is elsewhere, or not all here yet. */
const INCOMPLETE = ComponentStatus.UP | ComponentStatus.DOWN;
/** How long a target is waited for when others know its objects as well. */
const DISPENSABLE_TIMEOUT_MS = 5000;

/** A listing of what one target holds of a container, of everything after an epoch. */
export interface TargetListing<Page> {
  readonly rpc: RpcDef<ObjEnumerateIn, Page>;
  readonly epochLo: Epoch;
  /** `ObjFlag` bits. */
  readonly flags?: number;
  readonly options: ObjOptions;
}

interface AnyPage extends ObjAnswer {
  readonly next?: Uint8Array | undefined;
}

/** The targets of a pool, addressed one by one. */
function targetAt(cont: DcCont, { rank, index }: PoolTarget): ShardTarget {
  const endpoint = { rank, tag: targetTag(index) };
  const client = clientIdOf(cont);
  return {
    cont,
    subject: `container ${cont.label ?? cont.uuid}, rank ${rank} target ${index}`,
    address: () => ({ shard: 0, endpoint }),
    head: (parts) => requestHead(cont, client, { hi: 0n, lo: 0n }, cont.pool.map.version, parts),
  };
}

/**
 * Fault domains that cannot tell all that they should hold. As many as the container's redundancy factor are not missed, less those that
 * have left the pool: their shards may have moved to a domain that has another one of the same object.
 */
class LostDomains {
  private readonly domains: readonly PoolDomain[];
  private readonly lost: Set<PoolDomain>;
  private readonly dispensable: number;

  constructor(cont: DcCont) {
    const { map } = cont.pool;
    this.domains = map.domainsOf(map.faultLevel(cont.redundancyLevel));
    this.lost = new Set(this.domains.filter((domain) => map.targetsOf(domain).some(({ status }) => (status & INCOMPLETE) !== 0)));
    const present = this.domains.filter((domain) => this.lost.has(domain) || map.targetsOf(domain).some(isInService));
    this.dispensable = cont.redundancyFactor - Math.max(0, map.space(cont.redundancyLevel).domainCount - present.length);
  }

  /** Whether a target is in such a domain, and others know all its objects. */
  covers(target: PoolTarget): boolean {
    const domain = this.domainOf(target);
    return domain !== undefined && this.lost.has(domain) && this.lost.size <= this.dispensable;
  }

  /** Whether the replicas in all other domains would still do without one more. */
  get mayGrow(): boolean {
    return this.lost.size < this.dispensable;
  }

  add(target: PoolTarget): void {
    const domain = this.domainOf(target);
    if (domain) this.lost.add(domain);
  }

  private domainOf({ position }: PoolTarget): PoolDomain | undefined {
    return this.domains.find(({ targetStart, targetCount }) => position >= targetStart && position < targetStart + targetCount);
  }
}

/**
 * The pages of all targets, some of them more than once. Targets that do not answer are left out as long as replicas of all objects are
 * elsewhere; else the error names the rank. DER_STALE when the pool map keeps changing.
 */
export async function* listAllTargets<Page extends AnyPage>(cont: DcCont, listing: TargetListing<Page>): AsyncIterable<CallResult<Page>> {
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const { version } = cont.pool.map;
    yield* listPages(cont, listing);
    // otherwise objects may have moved to targets that were passed already, or that the earlier map did not list
    if (cont.pool.map.version === version) return;
  }
  throw new DaosError('STALE', `the pool map kept changing while the objects of container ${cont.label ?? cont.uuid} were listed; retry`);
}

/** One pass over the targets of the present pool map. It ends early when the map changes. */
async function* listPages<Page extends AnyPage>(cont: DcCont, listing: TargetListing<Page>): AsyncIterable<CallResult<Page>> {
  const lost = new LostDomains(cont);
  const { targets, version } = cont.pool.map;
  for (const target of targets) {
    if (!isInService(target) || lost.covers(target)) continue;
    let anchor: Uint8Array | undefined;
    do {
      if (cont.pool.map.version !== version) return;
      const page: CallResult<Page> | undefined = await listPage(cont, target, anchor, lost, listing);
      if (page) yield page;
      anchor = page?.output.next;
    } while (anchor);
  }
}

/** Undefined when the target does not answer or its disk fails, and it is not missed, or a newer map ends the pass anyway. */
async function listPage<Page extends AnyPage>(
  cont: DcCont,
  target: PoolTarget,
  anchor: Uint8Array | undefined,
  lost: LostDomains,
  { rpc, epochLo, flags = 0, options }: TargetListing<Page>,
): Promise<CallResult<Page> | undefined> {
  const isDispensable = lost.mayGrow;
  const { version } = cont.pool.map;
  const { timeoutMs = OPERATION_TIMEOUT_MS } = options;
  try {
    return await callRetrying({
      obj: targetAt(cont, target),
      group: 0,
      write: false,
      rpc,
      flags,
      apiFlags: 0,
      options: isDispensable ? { ...options, timeoutMs: Math.min(timeoutMs, DISPENSABLE_TIMEOUT_MS) } : options,
      make: (head) => ({ head, epochLo, limit: PAGE_ITEMS_MAX, anchor }),
    });
  } catch (error) {
    const mayGoOn = isDispensable || cont.pool.map.version !== version;
    if (!mayGoOn || !(Retry.isSilent(error) || isDaosError(error, 'NVME_IO'))) throw error;
    lost.add(target);
    return undefined;
  }
}
