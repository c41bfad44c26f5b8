// `user.c`, `user.py` and `user.go` take a scratch file as their argument, and use the container tank/home. Each prints a line when it has
// connected, and then answers each line `VERB PATH OTHER OFFSET LENGTH` with a number, or a negative errno. Data passes through the scratch file.
import { execFile, spawnSync, type ChildProcess } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { getSystemErrorName, promisify } from 'node:util';

import { assert } from '@daos/gurt';

import { CSdk } from '../c_sdk.js';
import { WORKSPACE } from '../commands.js';
import type { FileUser } from './file_user.js';

const run = promisify(execFile);
const SOURCES = join(WORKSPACE, 'tests/src/open_files');
const PYTHON = process.env['DAOS_PYTHON'] ?? 'python3';

export type Language = 'c' | 'python' | 'go';

/** Whether the Python of the tests has fsspec. */
export function hasFsspec(): boolean {
  return spawnSync(PYTHON, ['-c', 'import fsspec']).status === 0;
}

/** Builds the program of a language in a directory, with the SDK of this checkout. Returns its command. */
export async function buildUser(language: Language, dir: string): Promise<string[]> {
  const program = join(dir, `${language}_user`);
  const { prefix } = CSdk.PLAIN;
  if (language === 'python') {
    await run(PYTHON, ['-m', 'zipfile', '-e', join(prefix, 'python', readdirSync(join(prefix, 'python'))[0] ?? ''), program]);
    await run('chmod', ['-R', 'a+rx', program]);
    return ['env', `PYTHONPATH=${program}`, PYTHON, join(SOURCES, 'user.py')];
  }
  if (language === 'c') await CSdk.PLAIN.compile(program, [join(SOURCES, 'user.c')]);
  else {
    const cwd = join(dir, 'go');
    mkdirSync(cwd);
    cpSync(join(SOURCES, 'user.go'), join(cwd, 'user.go'));
    const env = {
      ...process.env,
      GOTOOLCHAIN: 'local',
      GOPROXY: 'off',
      CGO_ENABLED: '1',
      CC: 'cc',
      PKG_CONFIG_PATH: join(prefix, 'lib64/pkgconfig'),
    };
    await run('go', ['mod', 'init', 'user'], { cwd, env });
    await run('go', ['mod', 'edit', '-require', 'daos@v0.0.0', '-replace', `daos=${join(WORKSPACE, 'bindings/go')}`], { cwd, env });
    await run('go', ['build', '-o', program], { cwd, env });
  }
  return [program];
}

/** Of such a program that has printed its first line. */
export function programUser({ stdin, stdout }: ChildProcess, scratch: string): FileUser {
  assert(stdin && stdout, 'the program has pipes');
  stdin.on('error', () => undefined);
  const lines = createInterface({ input: stdout })[Symbol.asyncIterator]();
  const call = async (verb: string, { path = '-', other = '-', offset = 0, length = 0 } = {}): Promise<number> => {
    stdin.write(`${verb} /${path} /${other} ${offset} ${length}\n`);
    const line = await lines.next();
    if (line.done) throw new Error(`the program has ended during ${verb}`);
    const result = Number(line.value);
    if (result >= 0) return result;
    // libuv has no name for this one
    const code = result === -116 ? 'ESTALE' : getSystemErrorName(result);
    throw Object.assign(new Error(`${code}: ${verb}`), { code });
  };
  return {
    open: async (path) => void (await call('open', { path })),
    read: async (offset, length) => ((await call('read', { offset, length })) === 0 ? Buffer.alloc(0) : readFile(scratch)),
    size: () => call('size'),
    close: async () => void (await call('close')),
    async write(path, offset, data) {
      await writeFile(scratch, data);
      await call('write', { path, offset, length: data.length });
    },
    truncate: async (path, offset) => void (await call('truncate', { path, offset })),
    rename: async (path, other) => void (await call('rename', { path, other })),
    remove: async (path) => void (await call('remove', { path })),
  };
}
