import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem, WORKSPACE, outsideNx, printedBlocks } from '../src/index.js';

const run = promisify(execFile);

it('the client library, installed from a git URL, has types and runs the program of the README', async () => {
  const temp = await TempSystem.shared();
  try {
    const cwd = temp.work;
    await writeFile(join(cwd, 'package.json'), '{}');
    const env = { ...outsideNx(), npm_config_ignore_scripts: 'false', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    await run('npm', ['install', '--no-audit', '--no-fund', `git+file://${WORKSPACE}`], { cwd, env });
    expect(existsSync(join(cwd, 'node_modules/daos/dist/index.d.ts'))).toBe(true);
    const [program = ''] = await printedBlocks('README.md', 'js');
    await writeFile(join(cwd, 'hello.mjs'), program);
    expect((await run(process.execPath, ['hello.mjs'], { cwd, env })).stdout).toBe('it works\n');
  } finally {
    await temp.remove();
  }
}, 900_000);
