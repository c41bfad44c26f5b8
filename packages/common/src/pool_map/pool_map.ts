import { DaosError } from '../error.js';
import {
  COMPONENT_BYTES,
  ComponentFlag,
  ComponentStatus,
  ComponentType,
  componentRead,
  componentWrite,
  type PoolComponent,
} from './pool_component.js';
import { invalidMap, poolTree, type PoolDomain, type PoolTarget } from './pool_map_tree.js';
import { isInService, isServing, isSurplus } from './target_status.js';

export type { PoolDomain, PoolTarget } from './pool_map_tree.js';

const HEADER_BYTES = 32;
const FORMAT_VERSION = 2;
const FORMAT_VERSION_LEGACY = 1;
/** Most components of one map: far above any pool, low enough that a damaged header cannot exhaust memory. */
const COMPONENTS_MAX = 4_000_000;
const NO_DOMAINS: readonly PoolDomain[] = [];

/**
 * Members of a pool: a tree of fault domains with ranks and, as leaves, targets, at one version. Immutable: a change
 * makes a new map with a higher version. Domains stand in breadth-first order, root first; targets in the same order,
 * so that the targets of any domain are one slice.
 */
export class PoolMap {
  /** The rank that is being replaced, and the one that is being filled for that: see `pool_map_succession.ts`. */
  readonly #succession: { readonly rank: number; readonly successor: number } | undefined;
  readonly #surplus: readonly PoolDomain[];
  readonly #novelty: PoolMap['novelty'];
  /** Targets whose place is not their id: those behind others that were added in between. */
  private readonly displaced = new Map<number, PoolTarget>();
  private readonly rankDomains = new Map<number, PoolDomain>();
  /** Domains of each layer. */
  private readonly layers = new Map<number, readonly PoolDomain[]>();
  /** Results of `space`, which each new object asks for. */
  readonly #spaces = new Map<number, ReturnType<PoolMap['space']>>();

  private constructor(
    readonly version: number,
    readonly domains: readonly PoolDomain[],
    readonly targets: readonly PoolTarget[],
  ) {
    for (const target of targets) if (target.id !== target.position) this.displaced.set(target.id, target);
    for (const domain of domains) if (domain.type === ComponentType.RANK) this.rankDomains.set(domain.id, domain);
    const successor = domains.find(({ type, flags }) => type === ComponentType.RANK && flags === ComponentFlag.SUCCESSOR);
    this.#succession = successor && { rank: successor.rank, successor: successor.id };
    this.#surplus = domains.filter(isSurplus);
    const isHidden = ({ type, status, failSeq, flags, version: since, parent }: PoolDomain): boolean =>
      flags === ComponentFlag.WITHDRAWN ||
      (type === ComponentType.RANK &&
        status === ComponentStatus.UP &&
        failSeq <= 1 &&
        flags === 0 &&
        (domains[parent]?.version ?? since) < since);
    const isOut = ({ status, failSeq }: PoolTarget): boolean =>
      status !== ComponentStatus.UPIN && status !== ComponentStatus.NEW && failSeq > 1;
    if (domains.some(isHidden) && targets.some(isOut)) this.#novelty = 'hiddenRank';
    else if (this.#surplus.length > 0) this.#novelty = successor ? 'replacing' : 'replaced';
    for (let start = 0; start < domains.length;) {
      const type = domains[start]?.type ?? 0;
      let end = start;
      while (domains[end]?.type === type) end++;
      this.layers.set(type, domains.slice(start, end));
      start = end;
    }
  }

  /**
   * Map of components in stored order: upper domains, ranks, targets, each layer breadth-first, root left out.
   * Throws DER_INVAL when they do not form a proper tree, DER_NOSPACE when there are too many.
   */
  static fromComponents(components: readonly PoolComponent[], version: number): PoolMap {
    if (components.length > COMPONENTS_MAX) {
      throw new DaosError('NOSPACE', `pool map: ${components.length} components exceed the limit of ${COMPONENTS_MAX}`);
    }
    let type: number = ComponentType.MAX;
    for (const component of components) {
      if (component.type > type) throw invalidMap('component types increase along the list');
      if (component.version > version) throw invalidMap(`component ${component.id} is newer than the map`);
      type = component.type;
    }
    const inner = components.filter((component) => component.type !== ComponentType.TARGET);
    const leaves = components.filter((component) => component.type === ComponentType.TARGET);
    if (leaves.length === 0) throw invalidMap('no targets');
    if (inner.at(-1)?.type !== ComponentType.RANK) throw invalidMap('no ranks');
    return new PoolMap(version, ...poolTree(inner, leaves));
  }

  /** Reads the stored form. Throws DER_INVAL when it is damaged, DER_DF_INCOMPT when its format is unknown. */
  static decode(bytes: Uint8Array, version: number): PoolMap {
    if (bytes.length < HEADER_BYTES) throw invalidMap(`truncated at ${bytes.length} bytes`);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const word = (i: number): number => view.getUint32(4 * i, true);
    const format = word(0);
    if (format !== FORMAT_VERSION && format !== FORMAT_VERSION_LEGACY) {
      throw new DaosError('DF_INCOMPT', `pool map format ${format} is unknown; this version reads 1 and 2`);
    }
    const [count, domains, ranks, targets] = [word(3), word(4), word(5), word(6)];
    if (count > COMPONENTS_MAX || bytes.length < HEADER_BYTES + count * COMPONENT_BYTES) {
      throw invalidMap(`${count} components do not fit in ${bytes.length} bytes`);
    }
    if (domains + ranks + targets !== count || ranks === 0 || targets === 0) {
      throw invalidMap(`counts disagree: ${domains} domains, ${ranks} ranks, ${targets} targets of ${count}`);
    }
    const components = Array.from({ length: count }, (_, i) => componentRead(view, HEADER_BYTES + i * COMPONENT_BYTES));
    const ranksFound = components.filter((component) => component.type === ComponentType.RANK).length;
    const targetsFound = components.filter((component) => component.type === ComponentType.TARGET).length;
    if (ranksFound !== ranks || targetsFound !== targets) throw invalidMap('counts differ from the components');
    return PoolMap.fromComponents(components, version);
  }

  /** The stored form; the version is kept beside it. */
  encode(): Buffer {
    const components = this.components();
    const out = Buffer.alloc(HEADER_BYTES + components.length * COMPONENT_BYTES);
    const view = new DataView(out.buffer, out.byteOffset, out.byteLength);
    const ranks = this.rankDomains.size;
    const header = [FORMAT_VERSION, 0, 0, components.length, this.domains.length - 1 - ranks, ranks, this.targets.length, 0];
    header.forEach((word, i) => view.setUint32(4 * i, word, true));
    components.forEach((component, i) => componentWrite(view, HEADER_BYTES + i * COMPONENT_BYTES, component));
    return out;
  }

  /** All components in stored order. */
  components(): PoolComponent[] {
    return [...this.domains.slice(1), ...this.targets];
  }

  get succession(): { readonly rank: number; readonly successor: number } | undefined {
    return this.#succession;
  }

  /**
   * Why clients before 0.8.0 compute other layouts. `hiddenRank`: a target is out, and a rank is being added to an older domain, or that
   * was reverted. `replacing`: there is a successor. `replaced`: there was one.
   */
  get novelty(): 'hiddenRank' | 'replacing' | 'replaced' | undefined {
    return this.#novelty;
  }

  get root(): PoolDomain {
    const root = this.domains[0];
    if (!root) throw invalidMap('no root');
    return root;
  }

  targetById(id: number): PoolTarget | undefined {
    const target = this.targets[id];
    return target?.id === id ? target : this.displaced.get(id);
  }

  rankDomain(rank: number): PoolDomain | undefined {
    return this.rankDomains.get(rank);
  }

  /** Target of a rank by its index inside the rank. */
  targetOf(rank: number, index: number): PoolTarget | undefined {
    const domain = this.rankDomains.get(rank);
    if (!domain || index < 0 || index >= domain.targetCount) return undefined;
    const target = this.targets[domain.targetStart + index];
    return target?.index === index ? target : this.targetsOf(domain).find((other) => other.index === index);
  }

  targetsOf(domain: PoolDomain): readonly PoolTarget[] {
    return this.targets.slice(domain.targetStart, domain.targetStart + domain.targetCount);
  }

  /** Domains of one layer, in order; empty when the map has no such layer. */
  domainsOf(type: number): readonly PoolDomain[] {
    return this.layers.get(type) ?? NO_DOMAINS;
  }

  /** The domains of a layer, without those that replacements have added. */
  placeCount(type: number): number {
    return this.#surplus.reduce((count, domain) => count - Number(domain.type === type), this.domainsOf(type).length);
  }

  /** Layer that a redundancy level names: itself when present, else ranks. */
  faultLevel(level: number): number {
    return this.layers.has(level) ? level : ComponentType.RANK;
  }

  /** Targets with a status in the mask, by rising failure sequence. */
  targetsByStatus(mask: number): PoolTarget[] {
    return this.targets.filter((target) => (target.status & mask) !== 0).sort((a, b) => a.failSeq - b.failSeq);
  }

  /** All ranks, in map order. */
  ranks(): number[] {
    return [...this.rankDomains.keys()];
  }

  /** Empty for an unknown rank. */
  targetsOfRank(rank: number): readonly PoolTarget[] {
    const domain = this.rankDomains.get(rank);
    return domain ? this.targetsOf(domain) : [];
  }

  /** Targets that receive writes (UP, UPIN or DRAIN), in map order. */
  servingTargets(): PoolTarget[] {
    return this.targets.filter(isServing);
  }

  /** Serving targets that have all of their data (UPIN or DRAIN), in map order. */
  targetsInService(): PoolTarget[] {
    return this.targets.filter(isInService);
  }

  hasServingTarget(rank: number): boolean {
    return this.targetsOfRank(rank).some(isServing);
  }

  hasTargetInService(rank: number): boolean {
    return this.targetsOfRank(rank).some(isInService);
  }

  /** Ranks of which any target serves, in map order: one with a faulty device is disabled, but still reads and writes. */
  servingRanks(): number[] {
    return this.ranks().filter((rank) => this.hasServingTarget(rank));
  }

  /** Ranks all of whose targets serve, in map order. For display: targets fail one by one, so decisions take `servingRanks`. */
  enabledRanks(): number[] {
    return this.ranks().filter((rank) => this.targetsOfRank(rank).every(isServing));
  }

  /** The complement of `enabledRanks`. */
  disabledRanks(): number[] {
    const enabled = new Set(this.enabledRanks());
    return this.ranks().filter((rank) => !enabled.has(rank));
  }

  /** Targets that hold data for readers and writers (UPIN). */
  activeTargetCount(): number {
    return this.targets.reduce((count, target) => count + (target.status === ComponentStatus.UPIN ? 1 : 0), 0);
  }

  /** Domains of a layer with at least one DOWN target. Throws DER_NONEXIST when the layer is absent. */
  failedDomainCount(type: number): number {
    const layer = this.domainsOf(type);
    if (layer.length === 0) throw new DaosError('NONEXIST', `the pool map has no layer ${type}`);
    const failed = (domain: PoolDomain): boolean => this.targetsOf(domain).some((target) => target.status === ComponentStatus.DOWN);
    return layer.filter(failed).length;
  }

  /** Fault domains (at a redundancy level) and targets that a new object may count on. */
  space(level: number): { readonly domainCount: number; readonly targetCount: number; readonly drainingCount?: number } {
    let space = this.#spaces.get(level);
    if (!space) {
      const counts = (domain: PoolDomain): boolean => domain.status !== ComponentStatus.NEW && !isSurplus(domain);
      const domainCount = this.domainsOf(this.faultLevel(level)).filter(counts).length;
      const drainingCount = this.targetsByStatus(ComponentStatus.DRAIN).length;
      this.#spaces.set(
        level,
        (space = { domainCount, targetCount: this.activeTargetCount(), ...(drainingCount > 0 && { drainingCount }) }),
      );
    }
    return space;
  }
}
