import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { rootCertificates } from 'node:tls';

import { WebConsole, type ConsoleOptions } from '../src/index.js';
import { loadSettings } from '../src/settings.js';
import { FakeSystem } from './fake_system.js';

const TOKEN = 'a-token-of-21-letters';
const AUTHORIZED = { headers: { authorization: `Bearer ${TOKEN}` } };
const directory = mkdtempSync(join(tmpdir(), 'daos-console-'));
const file = (name: string, content: string): string => {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
};

const OTHER_KEY = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));

let system: FakeSystem;
let webConsole: WebConsole;

beforeEach(async () => {
  system = new FakeSystem();
  const tokenFile = file('token', `${TOKEN}\n`);
  webConsole = await WebConsole.start(system.client, { listen: '127.0.0.1:0', tokenFile, allowHosts: ['Console.example'] });
});
afterEach(() => webConsole.close());
afterAll(() => rmSync(directory, { recursive: true }));

async function send(path: string, options: RequestOptions = {}) {
  const [response] = (await once(request(webConsole.url, { path, ...options }).end(), 'response')) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

it('serves the page and all that it refers to, under a content security policy and without querying the system', async () => {
  const { status, headers, body } = await send('/');
  expect([status, headers['content-type']]).toEqual([200, 'text/html; charset=utf-8']);
  expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self';/);
  const assets = await Promise.all([...body.matchAll(/(?:src|href)="\.([^"]+)"/g)].map(([, path]) => send(path!)));
  expect(assets.map((asset) => asset.headers['content-type']?.split(';')[0]).sort()).toEqual([
    'image/svg+xml',
    'text/css',
    'text/javascript',
  ]);
  expect(system.calls).toEqual([]);
});

it('requires the token for every report', async () => {
  for (const name of ['health', 'space', 'activity', 'host']) {
    for (const authorization of ['', TOKEN, `Bearer ${TOKEN}x`]) {
      expect((await send(`/api/${name}`, { headers: { authorization } })).status).toBe(401);
    }
  }
  expect(system.calls).toEqual([]);
  expect(JSON.parse((await send('/api/health', AUTHORIZED)).body)).toMatchObject({ status: 'healthy', ranks: { length: 3 } });
});

it('queries the system once for pages that ask together', async () => {
  await Promise.all(['health', 'health', 'space'].map((name) => send(`/api/${name}`, AUTHORIZED)));
  expect(system.calls.filter((name) => name === 'SystemQuery')).toHaveLength(1);
});

it('names the servers that report no activity', async () => {
  await send('/api/health', AUTHORIZED);
  expect(JSON.parse((await send('/api/activity', AUTHORIZED)).body)).toMatchObject({
    failures: ['host:10001: HostActivity is not implemented'],
  });
});

it.each([
  ['localhost:8080', 200],
  ['[::1]:9190', 200],
  ['CONSOLE.example', 200],
  ['other.example', 421],
  ['localhost.other.example', 421],
  ['127.0.0.1.other.example', 421],
])('responds to the Host header %s with %d', async (host, status) => {
  expect((await send('/api/health', { headers: { ...AUTHORIZED.headers, host } })).status).toBe(status);
});

it('is read-only, and serves nothing but its assets and reports', async () => {
  expect((await send('/api/health', { ...AUTHORIZED, method: 'POST' })).status).toBe(405);
  for (const path of ['/../package.json', '/api/constructor', '//', '/%']) expect((await send(path, AUTHORIZED)).status).toBe(404);
});

it('has a new random token at each start, and names an address that is in use', async () => {
  const [first, second] = await Promise.all([1, 2].map(() => loadSettings({ listen: 'localhost:0' })));
  expect(first?.token).toMatch(/^[\w-]{32}$/);
  expect(first?.token).not.toBe(second?.token);
  await expect(WebConsole.start(system.client, { listen: new URL(webConsole.url).host })).rejects.toThrow(/EADDRINUSE.*--listen/);
});

it.each<[Partial<ConsoleOptions>, RegExp]>([
  [{ listen: '0.0.0.0:9190' }, /not a loopback address: add --tls-cert/],
  [{ listen: '[::]:9190' }, /not a loopback address/],
  [{ listen: '127.example:9190' }, /not a loopback address/],
  [{ listen: '9190' }, /expected HOST:PORT/],
  [{ listen: 'localhost:65536' }, /expected HOST:PORT/],
  [{ tlsKey: 'key' }, /must be given together/],
  [{ tlsCert: file('text', 'text'), tlsKey: file('text', 'text') }, /not a certificate and its key/],
  [{ tlsCert: file('cert', rootCertificates[0]!), tlsKey: file('key', OTHER_KEY) }, /belongs to another certificate/],
  [{ tokenFile: join(directory, 'absent') }, /--token-file: cannot read .*absent/],
  [{ tokenFile: file('short', 'secret\n') }, /one word of 16 to 1024/],
  [{ allowHosts: ['https://console.example'] }, /without scheme or port/],
])('refuses the options of case %#', async (options, message) => {
  await expect(loadSettings({ listen: '127.0.0.1:0', ...options })).rejects.toThrow(message);
});
