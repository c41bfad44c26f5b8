import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { hostname, tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DaosError, uuidGenerate } from '@daos/common';
import { ControlLog, Fault, clientFaults } from '@daos/control';
import { DrpcModule, MgmtMethod, drpcCall } from '@daos/drpc';
import { until } from '@daos/gurt/testing';
import type { PoolEvictReq } from '@daos/proto/mgmt/pool';
import { GetAttachInfoReq, GetAttachInfoResp, PoolMonitorReq } from '@daos/proto/mgmt/svc';
import { verifyIdentity, credentialDecode } from '@daos/security/credential';
import { dcSecRequestCredential } from '@daos/security/dc';

import type { Agent } from '../src/agent.js';
import { defaultAgentConfig, type AgentConfig } from '../src/config.js';
import { FakeServers, startAgent } from './fake_servers.js';

let dir: string;
let servers: FakeServers;
let log: ControlLog;
let agent: Agent | undefined;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'agent-'));
  servers = new FakeServers();
  log = await ControlLog.open({ file: join(dir, 'agent.log') });
});
afterEach(async () => {
  await agent?.stop();
  agent = undefined;
  await log.close();
  rmSync(dir, { recursive: true });
});

function start(changes: Partial<AgentConfig> = {}): Agent {
  agent = startAgent(dir, log, servers, changes);
  return agent;
}

async function attach(path: string, request: Partial<GetAttachInfoReq> = {}): Promise<GetAttachInfoResp> {
  const body = GetAttachInfoReq.encode(GetAttachInfoReq.fromPartial(request)).finish();
  return GetAttachInfoResp.decode(await drpcCall(path, DrpcModule.MGMT, MgmtMethod.GET_ATTACH_INFO, body));
}

const POOL = uuidGenerate();

async function notify(path: string, method: number, handle = ''): Promise<void> {
  const body = PoolMonitorReq.encode(PoolMonitorReq.fromPartial({ poolUUID: POOL, poolHandleUUID: handle })).finish();
  expect(await drpcCall(path, DrpcModule.MGMT, method, body)).toHaveLength(0);
}

describe('listening', () => {
  it('makes its folder, lets every user connect, and removes its socket at the end', async () => {
    const { socketPath } = start();
    expect(socketPath).toBe(join(dir, 'run', 'daos_agent.sock'));
    expect(statSync(socketPath).mode & 0o777).toBe(0o666);
    await agent?.stop();
    expect(existsSync(socketPath)).toBe(false);
  });

  it('refuses a socket in use, and starts without certificates only when told to', () => {
    start();
    expect(() => start()).toThrow(expect.objectContaining({ code: 6 }));
    const { transport_config: transport } = defaultAgentConfig();
    const key = join(dir, 'agent.key');
    expect(() => start({ runtime_dir: join(dir, 'other'), transport_config: { ...transport, key } })).toThrow(
      `missing certificate file: ${key}`,
    );
  });
});

describe('credentials', () => {
  it("names the caller's real user, group and machine", async () => {
    const { socketPath } = start();
    const credential = credentialDecode(await dcSecRequestCredential(socketPath));
    const who = await verifyIdentity(credential, { insecure: true });
    expect(who).toMatchObject({
      user: `${userInfo().username}@`,
      machineName: hostname().split('.')[0],
      group: expect.stringMatching(/.@$/),
    });
    expect(credential.origin).toBe('agent');
  });

  const isRoot = process.getuid?.() === 0;
  (isRoot ? it : it.skip)('cannot be had for another user, and uses the map or the number for an unknown one', async () => {
    const map = { '54321': { user: 'mapped', group: 'team', groups: ['extra'] } };
    const { socketPath } = start({ credential_config: { cache_expiration: 60_000, client_user_map: map } });
    const module = new URL('../../../../packages/security/dist/src/dc/index.js', import.meta.url).href;
    const native = new URL('../../../../packages/native/dist/src/index.js', import.meta.url).href;
    const ask = async (uid: number): Promise<unknown> => {
      // The addon is loaded before the identity changes: the tree may be closed to other users.
      const code = `const { dcSecRequestCredential } = await import(${JSON.stringify(module)});
        (await import(${JSON.stringify(native)})).userNames(0, 0);
        process.setgid(${uid}); process.setuid(${uid});
        process.stdout.write(Buffer.from(await dcSecRequestCredential(${JSON.stringify(socketPath)})).toString('hex'));`;
      const { stdout: child } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code]);
      return verifyIdentity(credentialDecode(Buffer.from(child, 'hex')), { insecure: true });
    };
    chmodSync(dir, 0o755);
    // the path to the modules must be readable to that user: as it is in this tree, unless its parents are closed
    const reachable = spawnSync('true', { uid: 54321, cwd: new URL('..', import.meta.url).pathname }).status === 0;
    if (!reachable) return;
    expect(await ask(54321)).toMatchObject({ user: 'mapped@', group: 'team@', groups: ['extra@'] });
    expect(await ask(54322)).toMatchObject({ user: '54322@', group: '54322@', groups: [] });
  });
});

describe('attach info', () => {
  it('comes from the servers once, with an interface of their class filled in', async () => {
    const { socketPath } = start();
    const info = await attach(socketPath);
    expect(info.rankUris).toEqual(servers.info.rankUris);
    expect(info.clientNetHint).toMatchObject({ provider: 'ofi+tcp', interface: 'lo', domain: 'lo' });
    expect(await attach(socketPath, { sys: 'daos_server' })).toEqual(info);
    expect(servers.calls.map((call) => call.path)).toEqual(['/mgmt.MgmtSvc/GetAttachInfo']);
    expect(servers.calls[0]?.request).toMatchObject({ allRanks: true });
    agent?.refresh();
    await attach(socketPath);
    expect(servers.calls).toHaveLength(2);
  });

  it('is asked for once by many clients at once', async () => {
    const { socketPath } = start({ disable_caching: true });
    await Promise.all(Array.from({ length: 20 }, () => attach(socketPath)));
    expect(servers.calls.length).toBeLessThan(20);
  });

  it.each([
    ['another system', { sys: 'other' }, undefined, 'INVAL'],
    ['an interface that is not there', { interface: 'nope0' }, undefined, 'NONEXIST'],
    ['servers out of reach', {}, clientFaults.faultRefused('127.0.0.1:10001'), 'UNREACH'],
    ['servers of another version', {}, new Fault({ domain: 'server', code: 616, description: 'incompatible' }), 'CONTROL_INCOMPAT'],
    ['a bad certificate', {}, new Fault({ domain: 'security', code: 903, description: 'expired' }), 'BAD_CERT'],
  ])('answers a status for %s', async (_, request, failure, der) => {
    servers.failure = failure;
    const { socketPath } = start();
    const { status } = await attach(socketPath, request);
    expect(DaosError.fromStatus(status).der).toBe(der);
  });

  it('refuses bodies and methods that it does not know, and goes on', async () => {
    const { socketPath } = start();
    const call = (module: number, method: number, hex: string) => drpcCall(socketPath, module, method, Buffer.from(hex, 'hex'));
    await expect(call(DrpcModule.MGMT, MgmtMethod.GET_ATTACH_INFO, 'ffff')).rejects.toMatchObject({ der: 'PROTO' });
    await expect(call(DrpcModule.MGMT, 999, '')).rejects.toMatchObject({ der: 'NOSYS' });
    await expect(call(DrpcModule.SEC_AGENT, 102, '')).rejects.toMatchObject({ der: 'NOSYS' });
    await expect(call(DrpcModule.SRV, 301, '')).rejects.toMatchObject({ der: 'NOSYS' });
    expect((await attach(socketPath)).status).toBe(0);
  });
});

describe('pool handles', () => {
  const [first, second] = [uuidGenerate(), uuidGenerate()];
  const evictions = (): unknown[] =>
    servers.calls.filter((call) => call.path.endsWith('PoolEvict')).map((call) => call.request as PoolEvictReq);

  it('closes what a process held when it says that it ends', async () => {
    const { socketPath } = start();
    await notify(socketPath, MgmtMethod.NOTIFY_POOL_CONNECT, first);
    await notify(socketPath, MgmtMethod.NOTIFY_POOL_CONNECT, second);
    await notify(socketPath, MgmtMethod.NOTIFY_POOL_DISCONNECT, first);
    await notify(socketPath, MgmtMethod.NOTIFY_EXIT);
    expect(evictions()).toMatchObject([{ id: POOL, handles: [second] }]);
    await notify(socketPath, MgmtMethod.NOTIFY_EXIT);
    expect(evictions()).toHaveLength(1);
  });

  it('closes what a process held that was killed', async () => {
    const { socketPath } = start();
    const drpc = new URL('../../../../packages/drpc/dist/src/index.js', import.meta.url).href;
    const notices = [first, second].map((poolHandleUUID) =>
      Buffer.from(PoolMonitorReq.encode(PoolMonitorReq.fromPartial({ poolUUID: POOL, poolHandleUUID })).finish()).toString('hex'),
    );
    const code = `const { drpcCall } = await import(${JSON.stringify(drpc)});
      for (const notice of ${JSON.stringify(notices)}) {
        await drpcCall(${JSON.stringify(socketPath)}, ${DrpcModule.MGMT}, ${MgmtMethod.NOTIFY_POOL_CONNECT}, Buffer.from(notice, 'hex'));
      }
      process.stdout.write('open');
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', code], { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(child.stdout, 'data');
    child.kill('SIGKILL');
    await until(() => evictions().length > 0, 50);
    expect(evictions()).toMatchObject([{ id: POOL, handles: [first, second] }]);
  });

  it('closes them when it stops itself, unless told not to', async () => {
    for (const disable_auto_evict of [true, false]) {
      const { socketPath } = start({ disable_auto_evict });
      await notify(socketPath, MgmtMethod.NOTIFY_POOL_CONNECT, first);
      await agent?.stop();
    }
    expect(evictions()).toMatchObject([{ handles: [first] }]);
  });

  it('are named by UUIDs (DER_PROTO)', async () => {
    const { socketPath } = start();
    await expect(notify(socketPath, MgmtMethod.NOTIFY_POOL_CONNECT, 'x'.repeat(1000))).rejects.toMatchObject({ der: 'PROTO' });
  });
});
