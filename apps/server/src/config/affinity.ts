import { readFileSync } from 'node:fs';

import { RankSet, Sysfs, readTopology } from '@daos/control';

import type { Affinity, EngineConfig } from './engine_config.js';

/** A physical core, with those of its hardware threads that this process may use. */
export interface Core {
  readonly node: number;
  readonly cpus: readonly number[];
}

type Engine = Pick<EngineConfig, 'index' | 'targets' | 'helpers' | 'firstCore' | 'pinnedNumaNode'>;

/** The cores of this process's cpuset, node by node. */
export function usableCores(sys = new Sysfs(), status = readFileSync('/proc/self/status', 'utf8')): Core[] {
  // The kernel's lists of CPUs have the syntax of ranks.
  const left = new Set(RankSet.parse(/^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1] ?? '').ranks);
  return readTopology(sys).nodes.flatMap(({ id: node, cores }) =>
    RankSet.parse(cores).ranks.flatMap((cpu) => {
      const siblings = RankSet.parse(sys.read(`devices/system/cpu/cpu${cpu}/topology/thread_siblings_list`) ?? String(cpu));
      const cpus = siblings.ranks.filter((sibling) => left.delete(sibling));
      return cpus.length > 0 ? [{ node, cpus }] : [];
    }),
  );
}

/** Applies `first_core` and `pinned_numa_node` of a server's engines, so that no two targets are pinned to one core. */
export class CorePlan {
  private readonly taken = new Set<Core>();

  constructor(
    private readonly notice: (text: string) => void,
    private cores?: readonly Core[],
  ) {}

  /** Undefined if the engine is not pinned. */
  assign({ index, targets, helpers, firstCore, pinnedNumaNode: node }: Engine): Affinity | undefined {
    if (firstCore === undefined && node === undefined) return undefined;
    const scope = (this.cores ??= usableCores()).filter((core) => node === undefined || core.node === node);
    const needed = 1 + helpers + targets;
    const free = scope.slice(firstCore).filter((core) => !this.taken.has(core));
    const own = free.length < needed ? [] : free.slice(0, needed);
    const cpus = (node === undefined ? own : scope).flatMap((core) => core.cpus);
    const subject = `engines[${index}].${node === undefined ? 'first_core' : 'pinned_numa_node'}`;
    if (own.length === 0) {
      const effect = cpus.length === 0 ? 'has no effect' : 'gives the targets no cores of their own';
      this.notice(`${subject} ${effect}: the engine needs ${needed} cores, and the cpuset has ${free.length} left there`);
    } else if (firstCore !== undefined && own[0] !== scope[firstCore]) {
      this.notice(`engines[${index}].first_core names a core of another engine, so the next free ones are used`);
    }
    for (const core of own) this.taken.add(core);
    return cpus.length === 0 ? undefined : { cpus, targetCpus: own.slice(-targets).map((core) => core.cpus) };
  }
}
