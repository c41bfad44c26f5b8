import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { TempSystem, WORKSPACE } from '../src/index.js';

/** Unlike a stopwatch, what a command has loaded says on any machine whether it starts quickly. */
interface Loaded {
  readonly files: number;
  readonly bytes: number;
  /** Built-in modules of Node.js. */
  readonly modules: readonly string[];
}

const OBSERVER = `
  const found = { files: 0, bytes: 0 };
  const session = new (require('node:inspector').Session)();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params }) => {
    if (decodeURI(params.url).includes(process.env.WORKSPACE)) { found.files++; found.bytes += params.length; }
  });
  process.on('exit', () => {
    session.post('Debugger.enable');
    const modules = process.moduleLoadList.map((name) => name.replace('NativeModule ', ''));
    process.stderr.write('\\n' + JSON.stringify({ ...found, modules }) + '\\n');
    session.disconnect();
  });`;

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'daos-quick-'));
  await writeFile(join(directory, 'observer.cjs'), OBSERVER);
});
afterAll(() => rm(directory, { recursive: true, force: true }));

async function loadedBy(app: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<Loaded> {
  const env = { ...process.env, ...variables, NODE_OPTIONS: '', WORKSPACE };
  const program = ['--require', join(directory, 'observer.cjs'), join(WORKSPACE, 'apps', app, 'bin', `${app}.mjs`)];
  const child = spawn(process.execPath, [...program, ...args], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let text = '';
  for await (const chunk of child.stderr) text += String(chunk);
  return JSON.parse(/^\{"files".*$/m.exec(text)?.[0] ?? text) as Loaded;
}

it.each([
  ['dmg', 'version'],
  ['dmg', '--help'],
  ['daos', 'version'],
  ['daos', '--help'],
])('%s %s loads a small part of its bundle, and no gRPC', async (app, word) => {
  const { files, bytes, modules } = await loadedBy(app, [word]);
  expect(files).toBeGreaterThan(3);
  expect(files).toBeLessThan(25);
  expect(bytes).toBeLessThan(800_000);
  expect(modules).not.toContain('http2');
});

it('dmg loads gRPC when it calls a server', async () => {
  const server = createServer((_request, response) => {
    response.writeHead(200, { 'content-type': 'application/grpc', 'grpc-status': '12', 'grpc-message': 'not here' }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const config = join(directory, 'daos_control.yml');
  await writeFile(config, `hostlist: [127.0.0.1]\nport: ${port}\ntransport_config: {allow_insecure: true}\n`);
  const { modules } = await loadedBy('dmg', ['-o', config, 'system', 'leader-query']).finally(() => server.close());
  expect(modules).toContain('http2');
});

it('daos queries a pool without gRPC', async () => {
  const temp = await TempSystem.shared();
  const env = { DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
  const { files, modules } = await loadedBy('daos', ['pool', 'query', 'tank'], env).finally(() => temp.remove());
  expect(modules).toContain('net');
  expect(modules).not.toContain('http2');
  expect(files).toBeLessThan(50);
});
