import { mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { ControlLog } from '@daos/control';
import { DrpcModule, DrpcServer, drpcCall } from '@daos/drpc';
import { NotifyReadyReq } from '@daos/proto/srv/srv';

import type { EngineConfig } from '../../src/config/engine_config.js';
import { EngineClient } from '../../src/harness/engine_client.js';
import { EngineProcess } from '../../src/harness/engine_process.js';
import { EngineInstance, type InstanceHooks } from '../../src/harness/instance.js';
import { TestSystem } from '../server_harness.js';

let system: TestSystem;
let drpc: DrpcServer | undefined;
beforeEach(async () => {
  system = await TestSystem.create();
});
afterEach(async () => {
  await drpc?.close();
  drpc = undefined;
  await system.remove();
});

/** An instance with storage that is formatted, and a server around it that does nothing but what `hooks` say. */
async function startInstance(hooks: Partial<InstanceHooks>, change: Partial<EngineConfig> = {}): Promise<EngineInstance> {
  await system.start({ autoFormat: true });
  await system.waitJoined();
  await system.stop();
  const config = system.config();
  const [engine] = config.engines;
  if (!engine) throw new Error('no engine is configured');
  const nothing = () => undefined;
  const instance = new EngineInstance(
    { ...engine, ...change },
    {
      systemName: config.systemName,
      socketDir: config.socketDir,
      certificates: config.transport,
      fabricHost: '127.0.0.1',
      faultDomain: config.faultDomain.toString(),
      log: await ControlLog.open({ mask: 'DISABLED' }),
      clientFor: (path) => new EngineClient(path, drpcCall),
      hooks: {
        formatRequired: nothing,
        storageReady: () => Promise.resolve(),
        join: () => Promise.reject(new Error('nobody joins here')),
        provideGroup: () => Promise.resolve(),
        ready: nothing,
        exited: nothing,
        ...hooks,
      },
    },
  );
  drpc = DrpcServer.listen(join(config.socketDir, 'daos_server.sock'));
  drpc.register(DrpcModule.SRV, async (_method, body) => {
    instance.notifyReady(NotifyReadyReq.decode(body));
    return new Uint8Array(0);
  });
  instance.start();
  return instance;
}

describe('storage with pools', () => {
  it('does not start with another number of targets, and says which it has', async () => {
    await system.start({ autoFormat: true });
    await system.waitJoined();
    await system.stop();
    mkdirSync(join(system.mount(), '11111111-2222-4333-8444-555555555555'));
    const reasons: string[] = [];
    await startInstance({ exited: (_instance, { reason }) => reasons.push(reason) }, { targets: 3 });
    await system.waitFor(() => reasons.length > 0);
    expect(reasons[0]).toMatch(/has pools on 2 targets, but the configuration sets targets: 3; the number cannot change after a format/);
  });
});

const never = <T>() => new Promise<T>(() => undefined);

describe('an engine of this host', () => {
  it('is stopped also while the system database waits for other replicas', async () => {
    let isWaiting = false;
    const instance = await startInstance({
      storageReady: () => {
        isWaiting = true;
        return never();
      },
    });
    await system.waitFor(() => isWaiting);
    await instance.stop('SIGINT', 1_000);
    expect(instance.state).toBe('Stopped');
  });

  it('does not go on asking to join when its process has ended', async () => {
    let asked: AbortSignal | undefined;
    const instance = await startInstance({
      join: (_instance, _notify, _superblock, signal) => {
        asked = signal;
        return never();
      },
    });
    await system.waitFor(() => asked !== undefined);
    process.kill(instance.pid, 'SIGKILL');
    await instance.waitState(['Stopped'], 10_000);
    expect([instance.state, asked?.aborted]).toEqual(['Stopped', true]);
  });

  it('is not left running when its server cannot note who it is', async () => {
    const word = `marked-${process.pid}`;
    const command = { program: process.execPath, args: ['-e', 'setInterval(() => {}, 1000)', word], env: process.env };
    mkdirSync(join(system.dir, 'engine.pid'));
    const started = EngineProcess.start(command, 0, system.dir, await ControlLog.open({ mask: 'DISABLED' }));
    await expect(started).rejects.toThrow(/EISDIR/);
    expect(commandLines().filter((line) => line.includes(word))).toEqual([]);
  });
});

function commandLines(): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        return [readFileSync(`/proc/${pid}/cmdline`, 'utf8')];
      } catch {
        return [];
      }
    });
}
