import { spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync } from 'node:fs';

import { isRunning, type Programs } from '../system/programs.js';
import { ProgramAccess } from './program_access.js';

/** A `dfuse`, and a program that uses it. */
export class MountAccess extends ProgramAccess {
  private dfuse: ChildProcess | undefined;

  constructor(
    name: string,
    programs: Programs,
    readonly directory: string,
    readonly buffers: boolean,
  ) {
    super(name, programs, ['mount', directory]);
    mkdirSync(directory);
  }

  override get process(): ChildProcess | undefined {
    return this.dfuse;
  }

  override async start(): Promise<void> {
    await super.start();
    if (isRunning(this.dfuse)) return;
    this.unmount();
    [this.dfuse] = await this.programs.serve(this.name, [
      'dfuse',
      '-f',
      this.directory,
      'tank',
      'home',
      ...(this.buffers ? ['--async'] : []),
    ]);
  }

  /** For when `dfuse` has been killed. */
  unmount(): void {
    spawnSync('umount', ['--no-canonicalize', '--force', '--lazy', this.directory]);
  }
}
