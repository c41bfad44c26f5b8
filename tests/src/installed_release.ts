import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS } from './artifacts.js';

const run = promisify(execFile);

/** A release archive of this checkout, unpacked into an empty root directory. */
export class InstalledRelease {
  readonly root: string;

  private constructor(readonly directory: string) {
    this.root = join(directory, 'root');
  }

  static async make(archive = ARTIFACTS.archive): Promise<InstalledRelease> {
    const release = new InstalledRelease(await mkdtemp(join(tmpdir(), 'daos-release-')));
    await mkdir(release.root);
    await run('tar', ['-C', release.root, '--strip-components=1', '-xzf', archive]);
    return release;
  }

  get programsDir(): string {
    return join(this.root, 'usr/bin');
  }

  /** Runs a program with nothing of the workspace but its Node.js, and returns its standard output. */
  async run(name: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const { stdout } = await run(join(this.programsDir, name), args, { env: { PATH: '/bin', DAOS_NODE: process.execPath, ...env } });
    return stdout;
  }

  remove(): Promise<void> {
    return rm(this.directory, { recursive: true, force: true });
  }
}
