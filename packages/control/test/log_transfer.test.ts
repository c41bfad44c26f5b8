import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { splitArguments, transferLogs } from '../src/support/log_transfer.js';

describe('collected logs', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-transfer-'));
  const program = join(dir, 'send');
  afterAll(() => rmSync(dir, { recursive: true }));

  function programThat(lines: string): void {
    writeFileSync(program, `#!/bin/sh\n${lines}\n`);
    chmodSync(program, 0o700);
  }

  it('are sent by the configured program, which gets the folder and the arguments', async () => {
    programThat(`for arg in "$@"; do echo "$arg"; done > ${dir}/got`);
    await transferLogs({ folder: '/logs', adminHost: 'admin', program, args: `--to "a b" $(touch ${dir}/hacked) ; c` });
    expect(readFileSync(join(dir, 'got'), 'utf8')).toBe(`/logs\n--to\na b\n$(touch\n${dir}/hacked)\n;\nc\n`);
  });

  it('stay where they are when the program fails, and its words say why', async () => {
    programThat('echo "no such bucket" >&2; exit 3');
    await expect(transferLogs({ folder: '/logs', adminHost: '', program, args: '' })).rejects.toThrow(
      /send failed to transfer the logs: no such bucket/,
    );
  });

  it('need no way to the host that they are on', async () => {
    await expect(transferLogs({ folder: '/logs', adminHost: hostname(), program: '', args: '' })).resolves.toBeUndefined();
  });

  it('are not sent with arguments that nobody reads, nor to what is no host', async () => {
    await expect(transferLogs({ folder: '/logs', adminHost: '', program: '', args: '-x' })).rejects.toThrow(
      /file_transfer_exec in daos_server.yml/,
    );
    await expect(transferLogs({ folder: '/logs', adminHost: '-e sh', program: '', args: '' })).rejects.toThrow(
      /"-e sh" is not a valid host name/,
    );
  });
});

it('arguments are split as a shell does', () => {
  expect(splitArguments(`  a "b c" d'e f'g "" `)).toEqual(['a', 'b c', 'de fg', '']);
  expect(splitArguments('')).toEqual([]);
  expect(() => splitArguments('a "b')).toThrow(/unterminated quote in "a "b"/);
  expect(() => splitArguments("it's")).toThrow(/unterminated quote/);
});
