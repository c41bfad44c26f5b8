import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { WORKSPACE } from './commands.js';

const run = promisify(execFile);

/** The C SDK of this checkout, built into a directory. */
export class CSdk {
  private constructor(
    readonly prefix: string,
    private readonly cflags: readonly string[],
  ) {}

  /** With `sanitize`, only programs that `compile` makes can load the libraries. */
  static async make(prefix: string, { sanitize = false } = {}): Promise<CSdk> {
    await run(process.execPath, [join(WORKSPACE, 'scripts/sdk.mjs'), '--built', '--to', prefix, ...(sanitize ? ['--sanitize'] : [])]);
    return new CSdk(prefix, sanitize ? ['-g', '-fsanitize=address,undefined', '-fno-sanitize-recover'] : []);
  }

  /** Compiles and links a program with the flags that pkg-config gives. */
  async compile(program: string, sources: readonly string[], flags: readonly string[] = []): Promise<void> {
    const env = { ...process.env, PKG_CONFIG_PATH: join(this.prefix, 'lib64/pkgconfig') };
    const { stdout } = await run('pkg-config', ['--cflags', '--libs', 'dfs', 'duns'], { env });
    await run('cc', ['-Wall', '-Werror', ...this.cflags, ...flags, ...sources, '-o', program, ...stdout.trim().split(/\s+/)]);
  }
}
