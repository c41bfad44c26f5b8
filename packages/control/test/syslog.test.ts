import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

describe('a control log with syslog', () => {
  let dir: string;
  beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'daos-syslog-'))));
  afterEach(() => rmSync(dir, { recursive: true }));

  /** Runs in a process whose path has only the test's `logger`, if any. */
  function withLog(statements: string): Promise<{ stdout: string; stderr: string }> {
    const program = `const { ControlLog } = await import('${new URL('../src/control_log.js', import.meta.url).href}');
      const log = await ControlLog.open({ syslogTag: 'server' });
      ${statements}`;
    return promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env: { PATH: dir } });
  }

  it('sends the enabled lines with facility daemon and their severities', async () => {
    writeFileSync(join(dir, 'logger'), `#!/bin/sh\necho "$1 $2" > ${dir}/sent\n/bin/cat >> ${dir}/sent\n`, { mode: 0o700 });
    const { stdout } = await withLog("log.error('one'); log.debug('hidden'); log.info('two'); await log.close();");
    expect(readFileSync(join(dir, 'sent'), 'utf8')).toBe('--tag server\n<27>one\n<30>two\n');
    expect(stdout).toBe('two\n');
  });

  it('reports once that logger is missing, and continues', async () => {
    const { stdout, stderr } = await withLog("log.info('one');");
    expect([stdout, stderr]).toEqual(['one\n', expect.stringMatching(/^ERROR: logging to syslog has stopped: cannot run logger.*\n$/)]);
  });
});
