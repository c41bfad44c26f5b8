import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { PoolProp } from '@daos/common';
import { ControlClient, getAttachInfo, systemQuery } from '@daos/control';
import { runCli } from '@daos/control/cli';
import { auditSettings, schemaKeys, type SettingsAudit } from '@daos/gurt/testing';
import { z } from 'zod';

import { usableCores } from '../src/config/affinity.js';
import { SERVER_NO_EFFECT } from '../src/config/no_effect.js';
import { serverSchema } from '../src/config/schema.js';
import { loadServerConfig } from '../src/config/server_config.js';
import { engineCommand } from '../src/harness/engine_command.js';
import { EngineStorage } from '../src/harness/storage.js';
import { withSystemScrubbing } from '../src/mgmt/system_scrub.js';
import { PROGRAM } from '../src/program.js';
import { propertyAttributes } from '../src/system/properties.js';
import { newSystem, removeSystems, running } from './server_fixture.js';
import { FAKE_ENGINE, type TestSystem } from './server_harness.js';

afterEach(removeSystems);

const ENGINE_COMMAND = [
  'apps/server: passes the keys of its section to an engine',
  'apps/engine: follow the command line and the environment',
] as const;
const INHERITED = 'apps/server: passes the fabric keys at the top';
const CLIENTS = ['apps/server: gives clients the name', "packages/client: from the servers' crt_timeout and client_env_vars"] as const;
const AFFINITY = ['apps/server: pin an engine only if', 'apps/engine: pins all its threads'] as const;
const LOG = 'apps/server: writes its log as control_log_file';
const REFUSED = 'apps/server: names all that is not supported at once';
const CERTIFICATES = 'apps/server: must exist, be secret and be certificates';
const CAPACITY = ['apps/server: completes a minimal file', 'apps/server: take a share of what is free'] as const;

const TESTS: SettingsAudit['tests'] = {
  name: CLIENTS,
  mgmt_svc_replicas: 'apps/server: joins its engine through the leader',
  mgmt_svc_voters: ['apps/server: lists any number of servers with mgmt_svc_voters', 'apps/server: replaces a silent voter'],
  access_points: 'apps/server: accepts the old name of the replica list',
  port: 'apps/server: a port in use',
  control_iface: 'apps/server: listens on the address of control_iface',
  'transport_config.allow_insecure': 'apps/server: decide who may call what',
  'transport_config.ca_cert': 'apps/server: decide who may call what',
  'transport_config.cert': CERTIFICATES,
  'transport_config.key': CERTIFICATES,
  'transport_config.client_cert_dir': [CERTIFICATES, 'apps/server: proves credentials'],
  'transport_config.secure_fabric': 'tests: does not talk to who shows none',
  'transport_config.server_hosts': 'apps/server: may join when its host is a replica, is listed',
  fault_path: 'apps/server: joins with its fault_path',
  fault_cb: 'apps/server: refuses fault_cb',
  socket_dir: 'apps/server: refuses a second server',
  control_log_mask: LOG,
  control_log_file: LOG,
  control_log_json: LOG,
  telemetry_port: 'apps/server: the metrics of all its engines',
  client_env_vars: CLIENTS,
  core_dump_filter: 'apps/server: starts engines with core_dump_filter',
  'control_metadata.path': 'apps/server: has its metadata below control_metadata',
  'control_metadata.device': 'apps/server: has its metadata below control_metadata',
  helper_log_file: 'tests: formats and mounts for a server without privileges',
  bdev_exclude: 'apps/server: refuses %s with fault %i',
  bypass_health_chk: 'apps/server: reads the SSDs of an engine with bypass_health_chk only on request, and reports nothing',
  'engines[].bypass_health_chk': 'apps/server: reads the SSDs of an engine with bypass_health_chk only on request, and reports nothing',
  mirror_services: ['apps/server: has two replicas only with mirror_services', 'packages/pool: are on both ranks of a mirror'],
  single_file_system: 'tests: with single_file_system grows beyond',
  disable_engine_auto_restart: 'apps/server: with disable_engine_auto_restart',
  engine_auto_restart_min_delay: 'apps/server: restarted again when their restart fails',
  'support_config.file_transfer_exec': 'apps/server: sends them away with the arguments',
  provider: [INHERITED, REFUSED],
  fabric_iface: INHERITED,
  fabric_iface_port: INHERITED,
  crt_timeout: [INHERITED, ...CLIENTS],
  'engines[].provider': ENGINE_COMMAND,
  'engines[].fabric_iface': ENGINE_COMMAND,
  'engines[].fabric_iface_port': ENGINE_COMMAND,
  'engines[].crt_timeout': ENGINE_COMMAND,
  'engines[].targets': ENGINE_COMMAND,
  'engines[].nr_xs_helpers': [...ENGINE_COMMAND, 'apps/engine: starts the helper threads'],
  'engines[].first_core': AFFINITY,
  'engines[].pinned_numa_node': AFFINITY,
  'engines[].log_file': [...ENGINE_COMMAND, 'apps/engine: the name of its log file'],
  'engines[].log_mask': ENGINE_COMMAND,
  'engines[].modules': ENGINE_COMMAND,
  'engines[].env_vars': ENGINE_COMMAND,
  'engines[].env_pass_through': ENGINE_COMMAND,
  'engines[].bdev_auto_faulty': [
    'apps/server: when the device of its data tier is faulty',
    'packages/pool: counts the I/O errors of all targets',
  ],
  'engines[].storage[].class': [...CAPACITY, 'apps/server: is a DAX file system on scm_list'],
  'engines[].storage[].scm_list': 'apps/server: is a DAX file system on scm_list',
  'engines[].storage[].scm_mount': ENGINE_COMMAND,
  'engines[].storage[].scm_size': CAPACITY,
  'engines[].storage[].bdev_list': CAPACITY,
  'engines[].storage[].bdev_size': CAPACITY,
  'engines[].storage[].bdev_direct_io': 'tests: spreads the targets, and uses direct I/O',
  'engines[].storage[].bdev_roles': 'apps/server: has its metadata on the first SSD whose bdev_roles lack data',
};

/** Loads a configuration with one engine; `top` and `engine` add keys or replace the usual ones. */
async function load(top: object, engine: object = {}) {
  const { configPath } = await newSystem();
  const storage = [{ class: 'file', scm_mount: '/x/scm' }];
  const usual = { mgmt_svc_replicas: ['127.0.0.1'], provider: 'ofi+tcp', fabric_iface: 'lo', fabric_iface_port: 31_416 };
  writeFileSync(configPath, JSON.stringify({ ...usual, ...top, engines: [{ targets: 1, storage, ...engine }] }));
  return loadServerConfig(configPath);
}

async function commandOf(top: object, engine: object = {}) {
  const { engines, systemName, socketDir, transport } = await load(top, engine);
  const options = { systemName, socketDir, fabricHost: '127.0.0.1', certificates: transport };
  return engineCommand(engines[0]!, new EngineStorage(engines[0]!), options);
}

/** Runs `daos_server start` until it listens. Returns what it printed on stderr, and the lines of its log. */
async function startAndStop(fields: string): Promise<{ err: string; log: string[] }> {
  const system = await newSystem();
  system.config(fields);
  process.env['DAOS_ENGINE_PATH'] = FAKE_ENGINE;
  let err = '';
  const streams = { stdout: { write: () => true }, stderr: { write: (text: string) => (err += text) } };
  expect(await runCli(PROGRAM, ['start', '-o', system.configPath], streams, AbortSignal.abort())).toBe(0);
  return { err, log: system.logText().trimEnd().split('\n') };
}

const keysOf = (notices: readonly string[]) => notices.map((notice) => /\.yml: (\S+) has no effect: ./.exec(notice)?.[1]);
const enginePid = (system: TestSystem) => Number(/"pid":(\d+)/.exec(readFileSync(join(system.mount(), 'engine.pid'), 'utf8'))?.[1]);

describe('keys of daos_server.yml', () => {
  it('all have a test of their effect, or are declared to have none', () => {
    const settings = schemaKeys(z.toJSONSchema(serverSchema, { io: 'input' }));
    expect(auditSettings({ settings, noEffect: SERVER_NO_EFFECT, tests: TESTS })).toEqual([]);
  });

  it('pin an engine only if they name a core or node', async () => {
    const [first] = usableCores();
    expect((await commandOf({})).args).not.toContain('--cpus');
    expect((await commandOf({}, { pinned_numa_node: first?.node })).args.join(' ')).toContain(`--cpus ${first?.cpus.join()}`);
    expect((await load({}, { first_core: 9999 })).notices.join()).toContain('engines[0].first_core has no effect');
  });

  it('get no notice when they are absent or take effect', async () => {
    expect((await load({ client_env_vars: ['CRT_TIMEOUT=5'] })).noEffectNotices).toEqual([]);
  });

  it('get a notice at any depth when they have no effect, also with the default value', async () => {
    const storage = [{ class: 'file', scm_mount: '/x/scm', scm_hugepages_disabled: true }];
    const { noEffectNotices } = await load(
      { provider: 'ofi+sockets', nr_hugepages: 0, client_env_vars: ['CRT_TIMEOUT=5', 'D_LOG_MASK=INFO'] },
      { storage, disable_srx: true, spdk_iobuf: { small_pool_count: 1 }, bdev_auto_faulty: { enable: true } },
    );
    expect(keysOf(noEffectNotices).sort()).toEqual([
      'client_env_vars[1]',
      'engines[0].bdev_auto_faulty',
      'engines[0].disable_srx',
      'engines[0].spdk_iobuf',
      'engines[0].storage[0].scm_hugepages_disabled',
      'nr_hugepages',
      'provider',
    ]);
  });
});

describe('daos_server', () => {
  it('reports a key without an effect on stderr and in its log when it starts', async () => {
    const { err, log } = await startAndStop('disable_vmd: true');
    expect(err).toMatch(/^NOTICE: \S+: disable_vmd has no effect: [^\n]+\n$/);
    expect(keysOf(log.filter((line) => line.includes('no effect')))).toEqual(['disable_vmd']);
  });

  it('writes its log as control_log_file, control_log_mask and control_log_json say', async () => {
    const { log } = await startAndStop('control_log_mask: NOTICE\ncontrol_log_json: true');
    expect(new Set(log.map((line) => (JSON.parse(line) as { level: string }).level))).toEqual(new Set(['NOTICE']));
  });

  it('passes the keys of its section to an engine', async () => {
    process.env['PASSED_THROUGH'] = 'yes';
    const fabric = { provider: 'ofi+tcp;ofi_rxm', fabric_iface: 'eth7', fabric_iface_port: 20_000, crt_timeout: 9 };
    const logging = { log_file: '/x/engine.log', log_mask: 'ERR' };
    const variables = { env_vars: ['A=b=c'], env_pass_through: ['PASSED_THROUGH'] };
    const { args, env } = await commandOf(
      { crt_timeout: 5 },
      { targets: 3, nr_xs_helpers: 2, modules: 'pool', ...fabric, ...logging, ...variables },
    );
    delete process.env['PASSED_THROUGH'];
    expect(['-t', '-x', '-m', '-s'].map((flag) => args[args.indexOf(flag) + 1])).toEqual(['3', '2', 'pool', '/x/scm']);
    expect(env).toMatchObject({ D_PROVIDER: 'ofi+tcp;ofi_rxm', D_INTERFACE: 'eth7', D_PORT: '20000', CRT_TIMEOUT: '9' });
    expect(env).toMatchObject({ D_LOG_FILE: '/x/engine.log', D_LOG_MASK: 'ERR', A: 'b=c', PASSED_THROUGH: 'yes' });
  });

  it('passes the fabric keys at the top to an engine that has none of its own', async () => {
    const { env } = await commandOf({ crt_timeout: 5 });
    expect(env).toMatchObject({ D_PROVIDER: 'ofi+tcp', D_INTERFACE: 'lo', D_PORT: '31416', CRT_TIMEOUT: '5' });
  });

  it('listens on the address of control_iface', async () => {
    expect((await load({ mgmt_svc_replicas: ['node1'] })).listenHost).toBe('0.0.0.0');
    expect((await load({ mgmt_svc_replicas: ['node1'], control_iface: 'lo' })).listenHost).toBe('127.0.0.1');
  });

  it('refuses fault_cb', async () => {
    await expect(load({ fault_cb: './where.sh' })).rejects.toThrow(/not support.*fault_cb/);
  });

  it('has two replicas only with mirror_services', async () => {
    const pair = { mgmt_svc_replicas: ['127.0.0.1:1', '127.0.0.1:2'] };
    await expect(load(pair)).rejects.toMatchObject({ resolution: expect.stringContaining('odd number') });
    expect((await load({ ...pair, mirror_services: true })).engines[0]?.env).toEqual(['DAOS_MIRROR_SERVICES=1']);
  });

  it('lists any number of servers with mgmt_svc_voters', async () => {
    const pair = { mgmt_svc_replicas: ['127.0.0.1:1', '127.0.0.1:2'] };
    expect((await load({ ...pair, mgmt_svc_voters: 3 })).voterTarget).toEqual({ count: 3, mirrors: false });
    await expect(load({ ...pair, mgmt_svc_voters: 2 })).rejects.toThrow('odd number');
  });

  it('joins with its fault_path', async () => {
    const system = await running(1, 'fault_path: /rack3/host9');
    expect((await systemQuery(system.client)).members).toMatchObject([{ faultDomain: '/rack3/host9' }]);
  });

  it('gives clients the name, crt_timeout and client_env_vars of the system', async () => {
    const system = await newSystem();
    system.client[Symbol.dispose]();
    system.client = new ControlClient({ ...system.controlConfig(), name: 'other' });
    await system.start({ autoFormat: true }, 'name: other\ncrt_timeout: 7\nclient_env_vars: [D_QUOTA_RPCS=8]');
    await system.waitJoined();
    const info = await getAttachInfo(system.client, { allRanks: true });
    expect(info).toMatchObject({ sys: 'other', clientNetHint: { crtTimeout: 7, envVars: ['D_QUOTA_RPCS=8'] } });
  });

  it('starts engines with core_dump_filter', async () => {
    const system = await running(1, 'core_dump_filter: 0x1');
    expect(readFileSync(`/proc/${enginePid(system)}/coredump_filter`, 'utf8')).toBe('00000001\n');
  });

  it('does not restart an engine that died with disable_engine_auto_restart', async () => {
    const system = await running(1, 'disable_engine_auto_restart: true');
    process.kill(enginePid(system), 'SIGKILL');
    await system.waitFor(async () => (await systemQuery(system.client)).members[0]?.state === 'errored');
    expect(system.logText()).not.toMatch(/restart/);
  });

  it('gives a new pool the scrubbing properties of the system, unless it has its own', () => {
    const attributes = new Map(Object.entries(propertyAttributes({ pool_scrub_mode: 'timed', pool_scrub_thresh: '3' })));
    const property = (number: number, value: bigint) => ({ number, value: { $case: 'numval' as const, value } });
    const own = property(PoolProp.SCRUB_MODE, 1n);
    expect(withSystemScrubbing([], attributes)).toEqual([property(PoolProp.SCRUB_MODE, 2n), property(PoolProp.SCRUB_THRESH, 3n)]);
    expect(withSystemScrubbing([], new Map())).toEqual([own, property(PoolProp.SCRUB_THRESH, 0n)]);
    expect(withSystemScrubbing([own], attributes)).toEqual([own, property(PoolProp.SCRUB_THRESH, 3n)]);
  });
});
