import { mkdirSync, openSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** Where a background process logs. */
export interface BackgroundLog {
  /** Its standard error, which gets the stack trace of a crash. */
  readonly stderr: number | 'ignore';
  readonly env: NodeJS.ProcessEnv;
  readonly notices: readonly string[];
}

/** Opens the default log of a background process that serves `directory`, unless D_LOG_FILE names another one. */
export function backgroundLog(directory: string): BackgroundLog {
  if (process.env['D_LOG_FILE']) return { stderr: 'ignore', env: {}, notices: [] };
  try {
    const path = defaultLogPath();
    mkdirSync(dirname(path), { recursive: true });
    // the logger checks and rotates its file by path, which would deadlock inside this process's own mount
    const env = path.startsWith(join(directory, '/')) ? {} : { D_LOG_FILE: path };
    return { stderr: openSync(path, 'a', 0o600), env, notices: [] };
  } catch (error) {
    return {
      stderr: 'ignore',
      env: {},
      notices: [`running without a log: ${(error as Error).message}; set D_LOG_FILE to a writable file`],
    };
  }
}

/** Not in /var/log/daos: that directory belongs to the server's user. */
function defaultLogPath(): string {
  const stateHome = process.env['XDG_STATE_HOME'];
  if (stateHome) return join(stateHome, 'daos/dfuse.log');
  return process.getuid?.() === 0 ? '/var/log/dfuse.log' : join(homedir(), '.local/state/daos/dfuse.log');
}
