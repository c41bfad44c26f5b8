import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS } from './artifacts.js';

const run = promisify(execFile);

/** The C SDK of this checkout. */
export class CSdk {
  static readonly PLAIN = new CSdk(ARTIFACTS.sdk, []);
  /** Only programs that `compile` makes can load its libraries. */
  static readonly SANITIZED = new CSdk(ARTIFACTS.sanitizedSdk, ['-g', '-fsanitize=address,undefined', '-fno-sanitize-recover']);

  private constructor(
    readonly prefix: string,
    private readonly cflags: readonly string[],
  ) {}

  /** Compiles and links a program with the flags that pkg-config gives. */
  async compile(program: string, sources: readonly string[], flags: readonly string[] = []): Promise<void> {
    const env = { ...process.env, PKG_CONFIG_PATH: join(this.prefix, 'lib64/pkgconfig') };
    const { stdout } = await run('pkg-config', ['--cflags', '--libs', 'dfs', 'duns'], { env });
    await run('cc', ['-Wall', '-Werror', ...this.cflags, ...flags, ...sources, '-o', program, ...stdout.trim().split(/\s+/)]);
  }
}
