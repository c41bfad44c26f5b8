import { mkdirSync, readFileSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';

/** The scheduler's weight of a process with the niceness 0, and its ratio to that of the next niceness. */
const CPU_SHARES = 1024;
const NICENESS_RATIO = 1.25;

/** A cgroup in each hierarchy of version 1, with all that is created below it. */
export class CgroupTree {
  /** @param directories by the controllers of their hierarchy, such as `cpu,cpuacct` */
  private constructor(readonly directories: ReadonlyMap<string, string>) {}

  /** Below the cgroups of this process, so that their limits still apply. */
  static create(name: string): CgroupTree {
    const lines = readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:([\w,]+):(.*)$/gm);
    const own = new Map([...lines].map(([, controllers = '', path = '']) => [controllers, join('/sys/fs/cgroup', controllers, path)]));
    if (!own.has('memory')) throw new Error('this test needs cgroups of version 1');
    const directories = new Map<string, string>();
    for (const [controllers, parent] of own) {
      const directory = join(parent, name);
      mkdirSync(directory);
      directories.set(controllers, directory);
      const has = (controller: string): boolean => controllers.split(',').includes(controller);
      // A new cpuset is empty, and admits no process.
      if (has('cpuset'))
        for (const file of ['cpuset.cpus', 'cpuset.mems']) writeFileSync(join(directory, file), readFileSync(join(parent, file)));
      // Niceness counts only within a cgroup.
      if (has('cpu')) writeFileSync(join(directory, 'cpu.shares'), `${Math.round(CPU_SHARES / NICENESS_RATIO ** getPriority())}`);
    }
    return new CgroupTree(directories);
  }

  /** Fails while a process is left. */
  remove(): void {
    for (const directory of this.directories.values()) removeCgroup(directory);
  }
}

function removeCgroup(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) if (entry.isDirectory()) removeCgroup(join(directory, entry.name));
  rmdirSync(directory);
}
