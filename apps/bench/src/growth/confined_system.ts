import { join } from 'node:path';

import { LocalSystem } from '@daos/local-app';

/** The file by which a process joins a cgroup, in versions 1 and 2. */
export function cgroupProcsFile(cgroup: string): string {
  return join(cgroup, 'cgroup.procs');
}

/** A system whose servers and engines start in a cgroup, so that they size their caches by its limit. The agent and clients stay outside. */
export class ConfinedSystem extends LocalSystem {
  constructor(
    options: ConstructorParameters<typeof LocalSystem>[0],
    private readonly cgroup: string,
  ) {
    super(options);
  }

  override program(app: string, name: string, ...args: string[]): [string, ...string[]] {
    const command = super.program(app, name, ...args);
    return app === 'server' ? ['/bin/sh', '-c', 'echo $$ > "$0" && exec "$@"', cgroupProcsFile(this.cgroup), ...command] : command;
  }
}
