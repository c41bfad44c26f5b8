import { GurtError } from '../error.js';
import type { Metric, MetricNodeType } from './metric.js';

/** A branch whose metrics are counted and dropped together: the root, or an ephemeral directory. */
export interface MetricRegion {
  readonly metricsMax: number;
  metrics: number;
}

const PATH_LENGTH_MAX = 256;
const NAME_RE = /^[A-Za-z0-9_.:;+@-]+$/;

/**
 * A place in the tree of metrics. It may hold a metric and have places below it at the same time, as the gauge of a
 * histogram does. An ephemeral directory is a link to the top of a region of its own; paths lead through it.
 */
export class MetricNode {
  private readonly children = new Map<string, MetricNode>();
  private held: Metric | undefined;
  private target: MetricNode | undefined;

  constructor(
    readonly name: string,
    readonly path: string,
    readonly region: MetricRegion,
  ) {}

  get type(): MetricNodeType {
    return this.target ? 'link' : (this.held?.type ?? 'directory');
  }

  get metric(): Metric | undefined {
    return this.held;
  }

  /** Where a link leads; any other node leads to itself. */
  followLink(): MetricNode {
    return this.target ?? this;
  }

  /** Nodes right below, in the order in which they were made. */
  list(): readonly MetricNode[] {
    return [...this.followLink().children.values()];
  }

  /** This node and all below it, those above before those below. */
  *walk(): Generator<MetricNode> {
    yield this;
    for (const child of this.followLink().children.values()) yield* child.walk();
  }

  find(names: readonly string[]): MetricNode | undefined {
    return names.reduce<MetricNode | undefined>((node, name) => node?.followLink().children.get(name), this);
  }

  /** The node at the end of the names, made with all on the way where they are not there yet. */
  obtain(names: readonly string[]): MetricNode {
    return names.reduce<MetricNode>((node, name) => node.followLink().child(name), this);
  }

  /** Puts a metric at the end of the names, where there is none. Throws NO_SHMEM when the region there is full. */
  place(names: readonly string[], metric: Metric): void {
    const { region } = this.deepest(names);
    if (region.metrics >= region.metricsMax) {
      throw new GurtError('NO_SHMEM', `cannot add metric ${metric.path}: limit of ${region.metricsMax} reached`);
    }
    this.obtain(names).held = metric;
    region.metrics++;
  }

  /** Makes this node a link to an empty region. */
  linkRegion(region: MetricRegion): void {
    this.target = new MetricNode(this.name, this.path, region);
  }

  /** Drops a child and all below it. */
  remove(name: string): void {
    const child = this.followLink().children.get(name);
    if (!child) return;
    // What lies in regions of its own is gone with them.
    for (const node of child.walk()) if (node.held) node.region.metrics--;
    this.followLink().children.delete(name);
  }

  /** The last node on the way along the names that is there. */
  private deepest(names: readonly string[]): MetricNode {
    let node = this.followLink();
    for (const name of names) {
      const next = node.children.get(name);
      if (!next) break;
      node = next.followLink();
    }
    return node;
  }

  private child(name: string): MetricNode {
    let child = this.children.get(name);
    if (!child) {
      child = new MetricNode(name, this.path === '' ? name : `${this.path}/${name}`, this.region);
      this.children.set(name, child);
    }
    return child;
  }
}

/** The levels of a path. Throws EXCEEDS_PATH_LEN, or INVAL. */
export function metricPathNames(path: string): string[] {
  if (path.length > PATH_LENGTH_MAX) {
    throw new GurtError('EXCEEDS_PATH_LEN', `invalid metric path "${path}": longer than ${PATH_LENGTH_MAX} characters`);
  }
  const names = path.split('/');
  if (!names.every((name) => NAME_RE.test(name))) throw new GurtError('INVAL', `invalid metric path "${path}"`);
  return names;
}
