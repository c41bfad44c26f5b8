import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { request, type ClientRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';

import { signRequest, type Credentials, type SignedRequest } from '@daos/s3/testing';

import { WORKSPACE } from './commands.js';
import { ended } from './mounts.js';
import type { TempSystem } from './temp_system.js';

export interface RawResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** Of an S3 error. */
  readonly code: string | undefined;
}

export interface RawOptions {
  readonly headers?: Record<string, string>;
  readonly body?: Buffer | string | ((signed: SignedRequest) => Buffer);
  readonly key?: Credentials;
  readonly now?: Date;
}

/** `daos s3 create-key`. */
export function createKey(temp: TempSystem, ...options: string[]): Promise<Credentials> {
  return createKeyOf(temp, 'tank', options);
}

export async function createKeyOf(temp: TempSystem, pool: string, options: readonly string[] = []): Promise<Credentials> {
  const { stdout, stderr } = await temp.daos(['s3', 'create-key', pool, ...options]);
  const [, id, secret] = /^export AWS_ACCESS_KEY_ID=(\w+)\nexport AWS_SECRET_ACCESS_KEY=(\w+)\n$/.exec(stdout) ?? [];
  if (id === undefined || secret === undefined) throw new Error(`no key was created: ${stderr}`);
  return { id, secret };
}

/** Signed requests to a gateway on loopback, also such as no SDK would send. */
export class S3Endpoint {
  constructor(
    readonly url: string,
    private readonly key: Credentials,
  ) {}

  /** `line` is `METHOD PATH`. The caller writes the body. */
  begin(line: string, { headers, key = this.key, now }: RawOptions = {}): { outgoing: ClientRequest; signed: SignedRequest } {
    const [method = '', path = ''] = line.split(' ');
    const { host, port } = new URL(this.url);
    const signed = signRequest({ method, path, headers: { host, ...headers } }, key, now);
    const outgoing = request({ host: '127.0.0.1', port, method, path, headers: signed.headers, agent: false });
    return { outgoing: outgoing.on('error', () => undefined), signed };
  }

  send(line: string, options: RawOptions = {}): Promise<RawResponse> {
    const { outgoing, signed } = this.begin(line, options);
    const body = typeof options.body === 'function' ? options.body(signed) : options.body;
    return responseOf(outgoing.end(typeof body === 'string' ? Buffer.from(body) : body));
  }

  /** The status, and the code of an error: `200` or `404 NoSuchKey`. */
  async outcome(line: string, options: RawOptions = {}): Promise<string> {
    const { status, code } = await this.send(line, options);
    return code === undefined ? String(status) : `${status} ${code}`;
  }
}

/** A `daos_s3` on a free port, which ends with this process. */
export class TestGateway extends S3Endpoint {
  constructor(
    readonly child: ChildProcess,
    url: string,
    readonly metricsUrl: string,
    key: Credentials,
    /** With the option `--web`. */
    readonly webUrl = '',
  ) {
    super(url, key);
  }

  static async start(temp: TempSystem, key: Credentials, options: readonly string[] = [], nodeOptions = ''): Promise<TestGateway> {
    const words = ['--pool', 'tank', '--listen', '127.0.0.1:0', '--metrics', '127.0.0.1:0', ...options];
    const child = spawn(process.execPath, [join(WORKSPACE, 'apps/s3/bin/daos_s3.mjs'), ...words], {
      env: { ...process.env, NODE_OPTIONS: nodeOptions, DAOS_PARENT_WATCH: '1', DAOS_AGENT_DRPC_DIR: temp.system.agentDir },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const [ready] = (await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])) as unknown[];
    const [, url, metricsUrl, webUrl] = /at (\S+), metrics at ([^\s,]+)(?:, web page at (\S+))?/.exec(String(ready)) ?? [];
    if (url === undefined || metricsUrl === undefined) throw new Error(`daos_s3 did not start: ${String(ready)}`);
    return new TestGateway(child, url, metricsUrl, key, webUrl);
  }

  /** Returns the exit status. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (this.child.signalCode !== null) return null;
    this.child.kill(signal);
    return ended(this.child);
  }
}

export async function responseOf(outgoing: ClientRequest): Promise<RawResponse> {
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
  const body = await buffer(incoming);
  const code = /<Error><Code>(\w+)/.exec(body.toString('latin1', 0, 200))?.[1];
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body, code };
}
