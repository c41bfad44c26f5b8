import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { runCli } from '@daos/control/cli';

import { PROGRAM } from '../src/program.js';
import { TestSystem } from './server_harness.js';

async function run(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const result = { code: 0, out: '', err: '' };
  const streams = {
    stdout: { write: (text: string) => (result.out += text) },
    stderr: { write: (text: string) => (result.err += text) },
  };
  result.code = await runCli(PROGRAM, args, streams);
  return result;
}

describe('daos_server cert generate', () => {
  it('makes the files that servers, agents and administrators look for, once', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'daos-certs-'));
    try {
      expect(await run('cert', 'generate', '--dir', dir)).toMatchObject({ code: 0, out: expect.stringContaining('server.key') });
      expect(readdirSync(dir).sort()).toEqual([
        'admin.crt',
        'admin.key',
        'agent.crt',
        'agent.key',
        'client.crt',
        'client.key',
        'clients',
        'daosCA.crt',
        'private',
        'server.crt',
        'server.key',
      ]);
      expect(readdirSync(join(dir, 'clients')).sort()).toEqual(['admin.crt', 'agent.crt']);
      expect(statSync(join(dir, 'server.key')).mode & 0o777).toBe(0o400);
      expect(await run('cert', 'generate', '--dir', dir)).toMatchObject({ code: 1, err: expect.stringContaining('exists') });
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

describe('daos_server ms', () => {
  let system: TestSystem;
  beforeEach(async () => {
    system = await TestSystem.create();
  });
  afterEach(() => system.remove());

  it('refuses while daos_server runs; then shows, recovers and leaves a system that starts', async () => {
    await system.start({ autoFormat: true });
    await system.waitJoined();
    const status = () => run('ms', 'status', '-o', system.configPath);
    expect(await status()).toMatchObject({ code: 1, err: expect.stringContaining('already running') });
    await system.stop();
    const shown = await status();
    expect([shown.err, shown.out]).toEqual(['', expect.stringMatching(/Members, pools\s*: 1, 0/)]);
    expect(await run('ms', 'recover', '-o', system.configPath)).toMatchObject({ code: 1, err: expect.stringContaining('--force') });
    expect(await run('ms', 'recover', '--force', '-o', system.configPath)).toMatchObject({ code: 0, err: '' });
    expect((await status()).out).toContain('generation 1');
    // as under systemd, which removes the folder of sockets with the service
    writeFileSync(
      system.configPath,
      readFileSync(system.configPath, 'utf8').replace(/^socket_dir: .*$/m, `socket_dir: ${system.configPath}/run`),
    );
    expect(await status()).toMatchObject({ code: 0, err: '' });
    await system.start();
    await system.waitJoined();
  });

  it('refuses on a host that is no replica', async () => {
    system.leaderPort = system.port + 1;
    system.config();
    expect(await run('ms', 'status', '-o', system.configPath)).toMatchObject({ code: 1, err: expect.stringContaining('not a replica') });
  });
});
