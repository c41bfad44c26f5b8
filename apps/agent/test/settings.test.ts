import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { ControlClient, ControlLog } from '@daos/control';
import { runCli } from '@daos/control/cli';
import { DrpcModule, MgmtMethod, drpcCall } from '@daos/drpc';
import { auditSettings, schemaKeys, type SettingsAudit } from '@daos/gurt/testing';
import { GetCredResp } from '@daos/proto/security/auth';
import { verifyIdentity } from '@daos/security/credential';
import * as z from 'zod';

import { AttachInfoCache } from '../src/attach_info.js';
import { AGENT_NO_EFFECT, defaultAgentConfig, type AgentConfig } from '../src/config.js';
import { agentConfigSchema } from '../src/config_schema.js';
import { Credentials } from '../src/credentials.js';
import { PROGRAM } from '../src/program.js';
import { connectControl } from '../src/session.js';
import { FakeServers, startAgent } from './fake_servers.js';

const SERVERS = 'apps/agent: calls the servers that name, access_points and port';
const LOG = 'apps/agent: writes its log as log_file';
const CERTIFICATES = [SERVERS, 'apps/server: decide who may call what'] as const;
const PROCESSES = 'apps/agent: goes by the name of the process';

const TESTS: SettingsAudit['tests'] = {
  name: SERVERS,
  access_points: SERVERS,
  port: SERVERS,
  runtime_dir: 'apps/agent: lets every user connect',
  log_file: LOG,
  control_log_mask: LOG,
  'transport_config.allow_insecure': 'apps/agent: starts without certificates only when',
  'transport_config.ca_cert': CERTIFICATES,
  'transport_config.cert': CERTIFICATES,
  'transport_config.key': CERTIFICATES,
  'credential_config.cache_expiration': 'apps/agent: keeps a credential for',
  'credential_config.client_user_map': 'apps/agent: by client_user_map',
  disable_caching: 'apps/agent: with disable_caching',
  cache_expiration: 'apps/agent: older than cache_expiration',
  disable_auto_evict: 'apps/agent: closes them when it stops itself',
  enable_evict_on_start: 'apps/agent: with enable_evict_on_start',
  telemetry_port: 'apps/agent: the metrics of its clients',
  telemetry_enabled: 'apps/agent: when telemetry_enabled is false',
  telemetry_retain: 'apps/agent: go some time after their process',
  telemetry_enabled_procs: PROCESSES,
  telemetry_disabled_procs: PROCESSES,
};

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'agent-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

/** Runs `daos_agent start` until it listens. Returns what it printed on stderr, and its log. */
async function startAndStop(fields: object): Promise<{ err: string; log: string }> {
  const [path, logFile] = [join(dir, 'daos_agent.yml'), join(dir, 'agent.log')];
  const usual = { access_points: ['127.0.0.1'], runtime_dir: dir, log_file: logFile, transport_config: { allow_insecure: true } };
  writeFileSync(path, JSON.stringify({ ...usual, ...fields }));
  writeFileSync(logFile, '');
  let err = '';
  const streams = { stdout: { write: () => true }, stderr: { write: (text: string) => (err += text) } };
  expect(await runCli(PROGRAM, ['-o', path, 'start'], streams, AbortSignal.abort())).toBe(0);
  return { err, log: readFileSync(logFile, 'utf8') };
}

/** The methods that an agent has called at the servers after it answered two requests for attach info. */
async function callsOf(changes: Partial<AgentConfig>): Promise<FakeServers['calls']> {
  const servers = new FakeServers();
  const agent = startAgent(dir, await ControlLog.open({ mask: 'DISABLED' }), servers, changes);
  for (let i = 0; i < 2; i++) await drpcCall(agent.socketPath, DrpcModule.MGMT, MgmtMethod.GET_ATTACH_INFO, new Uint8Array(0));
  await agent.stop();
  return servers.calls;
}

describe('keys of daos_agent.yml', () => {
  it('all have a test of their effect, or are declared to have none', () => {
    const settings = schemaKeys(z.toJSONSchema(agentConfigSchema(defaultAgentConfig()), { io: 'input' }));
    expect(auditSettings({ settings, noEffect: AGENT_NO_EFFECT, tests: TESTS })).toEqual([]);
  });

  it('that have no effect are reported on stderr and in the log when the agent starts', async () => {
    expect((await startAndStop({})).err).toBe('');
    const { err, log } = await startAndStop({ exclude_fabric_ifaces: ['eth1'] });
    expect(err).toMatch(/^NOTICE: \S+\.yml: exclude_fabric_ifaces has no effect: [^\n]+\n$/);
    expect(log).toContain('exclude_fabric_ifaces has no effect');
  });
});

describe('daos_agent', () => {
  it('writes its log as log_file and control_log_mask say', async () => {
    expect((await startAndStop({})).log).toContain('listening on');
    expect((await startAndStop({ control_log_mask: 'ERROR' })).log).toBe('');
  });

  it('calls the servers that name, access_points and port say, with the certificates of transport_config', () => {
    const transport_config = { allow_insecure: true, ca_cert: '/ca', cert: '/cert', key: '/key' };
    using control = connectControl({
      ...defaultAgentConfig(),
      name: 'other',
      access_points: ['127.0.0.7'],
      port: 12_345,
      transport_config,
    });
    expect(control.config).toMatchObject({ name: 'other', hostlist: ['127.0.0.7'], port: 12_345, transport_config });
  });

  it('asks the servers for every client with disable_caching', async () => {
    expect(await callsOf({ disable_caching: true })).toHaveLength(2);
  });

  it('does not use attach info that is older than cache_expiration', async () => {
    const servers = new FakeServers();
    const { name, port, transport_config } = defaultAgentConfig();
    const client = new ControlClient({ name, port, hostlist: ['127.0.0.1'], transport_config, path: undefined }, { transport: servers });
    let nowMs = 0;
    const cache = new AttachInfoCache(client, { disabled: false, expirationMinutes: 2, nowMs: () => nowMs });
    await cache.get();
    servers.info = { ...servers.info, dataVersion: 8n };
    nowMs += 2 * 60_000;
    expect((await cache.get()).dataVersion).toBe(8n);
  });

  it('has the handles of its machine closed at the start with enable_evict_on_start', async () => {
    const cleanups = async (enable_evict_on_start: boolean) =>
      (await callsOf({ enable_evict_on_start })).filter(({ path }) => path.endsWith('SystemCleanup'));
    expect(await cleanups(false)).toEqual([]);
    expect(await cleanups(true)).toMatchObject([{ request: { machine: hostname().split('.')[0] } }]);
  });

  it('keeps a credential for credential_config.cache_expiration', async () => {
    let [nowMs, lookups] = [0, 0];
    const lookUp = async () => ({ user: `user${++lookups}`, group: 'team', groups: [] });
    const credentials = new Credentials({ cache_expiration: 1000, client_user_map: {} }, undefined, lookUp, () => nowMs);
    const users = [];
    for (nowMs of [0, 999, 1000]) users.push((await identityOf(credentials, 5)).user);
    expect(users).toEqual(['user1@', 'user1@', 'user2@']);
  });

  it('names users that the host does not know by client_user_map', async () => {
    const client_user_map = {
      '5': { user: 'five', group: 'team', groups: ['extra'] },
      default: { user: 'guest', group: 'guests', groups: [] },
    };
    const unknown = async () => ({ groups: [] });
    const credentials = new Credentials({ cache_expiration: 0, client_user_map }, undefined, unknown);
    expect(await identityOf(credentials, 5)).toMatchObject({ user: 'five@', group: 'team@', groups: ['extra@'] });
    expect(await identityOf(credentials, 6)).toMatchObject({ user: 'guest@', group: 'guests@' });
  });
});

async function identityOf(credentials: Credentials, uid: number) {
  const { cred } = GetCredResp.decode(await credentials.respond({ pid: 1, uid, gid: uid }));
  return verifyIdentity(cred!, { insecure: true });
}
