import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { runCli } from '@daos/control/cli';

import { PROGRAM } from '../src/program.js';

describe('daos_agent without servers', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-agent-verbs-'));
  beforeAll(() => {
    mkdirSync(join(dir, 'log'));
    writeFileSync(join(dir, 'log', 'agent.log'), 'h INFO 2026/01/01 10:00:00 first\nh INFO 2026/01/02 10:00:00 second\n');
    writeFileSync(join(dir, 'log', 'client.log.123'), 'of a client 2026/01/02 11:00:00\n');
    writeFileSync(join(dir, 'agent.yml'), `log_file: ${dir}/log/agent.log\n`);
    process.env['D_LOG_FILE'] = join(dir, 'log', 'client.log');
  });
  afterAll(() => {
    delete process.env['D_LOG_FILE'];
    rmSync(dir, { recursive: true });
  });

  async function agent(line: string): Promise<string> {
    let err = '';
    const streams = { stdout: { write: () => undefined }, stderr: { write: (text: string) => (err += text) } };
    await runCli(PROGRAM, ['-o', join(dir, 'agent.yml'), ...line.split(' ')], streams);
    return err;
  }

  it('collects its configuration, the logs of a period, and the output of its verbs', async () => {
    expect(await agent(`support collect-log -t ${dir}/all -D 2026-01-02 -F 2026-01-02`)).toBe('');
    const read = (path: string) => readFileSync(join(dir, 'all', hostname().split('.')[0] ?? '', path), 'utf8');
    expect(read('AgentConfig/agent.yml')).toContain('log_file');
    expect(read('AgentLogs/agent.log')).toBe('h INFO 2026/01/02 10:00:00 second\n');
    expect(read('ClientLogs/client.log.123')).toContain('of a client');
    expect(read('DaosAgentCmdInfo/daos_agent_dump-topology')).toMatch(/^NUMA Node/);
  });

  it('archives what it has collected', async () => {
    expect(await agent(`support collect-log -t ${dir}/packed -z`)).toBe('');
    expect(readdirSync(dir).filter((name) => name.startsWith('packed'))).toEqual(['packed.tar.gz']);
  });

  it('refuses a secondary provider and a transfer', async () => {
    expect(await agent('dump-attachinfo --provider_idx 1')).toContain('only the primary provider');
    expect(await agent('support collect-log -T x')).toContain('use --archive');
  });
});
