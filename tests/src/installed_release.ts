import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { WORKSPACE } from './commands.js';

const run = promisify(execFile);

/** The Debian packages of this checkout or, without dpkg, its archive, unpacked into an empty root directory. */
export class InstalledRelease {
  readonly root: string;

  private constructor(
    readonly directory: string,
    readonly debs: readonly string[],
  ) {
    this.root = join(directory, 'root');
  }

  static async make(): Promise<InstalledRelease> {
    const directory = await mkdtemp(join(tmpdir(), 'daos-release-'));
    await run(process.execPath, [join(WORKSPACE, 'scripts/release.mjs'), '--built', '--no-node', '--quick', '--to', directory]);
    const files = (await readdir(directory)).map((name) => join(directory, name));
    const release = new InstalledRelease(
      directory,
      files.filter((path) => path.endsWith('.deb')),
    );
    await mkdir(release.root);
    for (const path of files) {
      if (path.endsWith('.deb')) await run('dpkg-deb', ['-x', path, release.root]);
      else await run('tar', ['-C', release.root, '--strip-components=1', '-xzf', path]);
    }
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
