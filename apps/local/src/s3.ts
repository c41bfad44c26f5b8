import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

import { readPem } from '@daos/gurt';
import { shellExports } from '@daos/gurt/internal';
import type { AccessKey, Credentials } from '@daos/s3/keys';

import { ensureContainer } from './administrator.js';
import { spawnOn, type ClientHost } from './clients/client_host.js';
import { probeGateway } from './clients/probes.js';
import { ensureAccessKey } from './clients/s3_key.js';
import type { Restartable } from './clients/supervisor.js';
import { POOL_LABEL } from './local_system.js';
import { LOOPBACK } from './network.js';
import type { ManagedProcess } from './process.js';
import { writeState } from './state_file.js';

const SERVING = /^Serving pool \S+ at (\S+):(\d+)(?:, metrics at (\S+))?(?:, web page at \S+:(\d+)\/)?\n/m;
const ALL_ADDRESSES = ['0.0.0.0', '[::]'];

/** Those without a comment are the options of `daos_s3`. */
export interface LocalGatewayOptions {
  /** Default: loopback. An IPv6 address has brackets. */
  readonly host?: string;
  /** Default: generated ones. */
  readonly credentials?: Credentials | undefined;
  /** Created unless they exist. */
  readonly bucket?: readonly string[];
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly allowAnonymous?: boolean;
  readonly ignorePublicAcls?: boolean;
  readonly corsOrigin?: readonly string[];
  readonly domain?: readonly string[];
  readonly accessLog?: string;
  readonly metrics?: string;
  readonly web?: string;
  /** Receives notices about access keys. */
  readonly onStep?: (step: string) => void;
  /** Cancels the start. */
  readonly signal?: AbortSignal;
}

/** A `daos_s3` for the system's pool, with an access key of the current user. */
export class LocalGateway implements Restartable {
  warning: string | undefined;
  private constructor(
    /** For clients on this host. */
    readonly url: string,
    /** Of the web page, if it is served. */
    readonly webUrl: string | undefined,
    readonly key: AccessKey,
    /** Sets the endpoint and the credentials when a shell sources it. */
    readonly envFile: string,
    public process: ManagedProcess,
    private readonly relaunch: (signal: AbortSignal) => Promise<ManagedProcess>,
  ) {}

  /** Port 0 is any free one. The key and the buckets exist before the port opens. */
  static async start(
    system: ClientHost,
    port: number,
    addedEnv: NodeJS.ProcessEnv = {},
    options: LocalGatewayOptions = {},
  ): Promise<LocalGateway> {
    const { folder } = system;
    const key = await ensureAccessKey(folder, options.credentials, options.onStep);
    for (const bucket of options.bucket ?? []) await ensureContainer(folder.runDir, POOL_LABEL, bucket);
    const launch = async (at: number, web: string | undefined, signal: AbortSignal | undefined): Promise<ManagedProcess> => {
      const process = spawnOn(system, ['s3', 'daos_s3', ...argumentsOf(at, { ...options, ...(web !== undefined && { web }) })], {
        env: addedEnv,
        readsOutput: true,
      });
      await process.untilReady(() => SERVING.test(process.output), 'the S3 gateway did not start', signal);
      return process;
    };
    const process = await launch(port, options.web, options.signal);
    try {
      const servedPort = Number(SERVING.exec(process.output)?.[2]);
      const url = `${originOf(options)}:${servedPort}`;
      const env = { AWS_ENDPOINT_URL: url, AWS_ACCESS_KEY_ID: key.id, AWS_SECRET_ACCESS_KEY: key.secret, AWS_REGION: 'us-east-1' };
      await writeState(folder.s3Env, shellExports(env));
      const [webHost, webPort] = [options.web?.replace(/:\d+$/, ''), SERVING.exec(process.output)?.[4]];
      const webUrl = webHost && `${originOf({ ...options, host: webHost })}:${webPort}/`;
      const relaunch = (signal: AbortSignal): Promise<ManagedProcess> => launch(servedPort, webHost && `${webHost}:${webPort}`, signal);
      return new LocalGateway(url, webUrl, key, folder.s3Env, process, relaunch);
    } catch (error) {
      await process.stop();
      throw error;
    }
  }

  get metricsUrl(): string | undefined {
    return SERVING.exec(this.process.output)?.[3];
  }

  /** At the address on which it listens: the name in `url` may lead elsewhere. */
  async check(signal: AbortSignal): Promise<void> {
    const [, origin, port] = SERVING.exec(this.process.output) ?? [];
    const url = new URL(`${origin}:${port}`);
    if (ALL_ADDRESSES.includes(url.hostname)) url.hostname = LOOPBACK.address;
    const blocked = await probeGateway(url.origin, signal);
    const where = blocked === 1 ? 'a bucket' : `${blocked} buckets`;
    this.warning = blocked === 0 ? undefined : `the lifecycle rules of ${where} cannot remove all that has expired`;
  }

  async restart(signal: AbortSignal): Promise<void> {
    this.process = await this.relaunch(signal);
  }

  /** Resolves with a message when the gateway ends. */
  unexpectedExit(): Promise<string> {
    return this.process.describeEnd();
  }

  /** True when it ended cleanly. */
  stop(): Promise<boolean> {
    return this.process.stop();
  }
}

function argumentsOf(
  port: number,
  {
    host = LOOPBACK.address,
    tlsCert,
    tlsKey,
    allowAnonymous,
    ignorePublicAcls,
    corsOrigin,
    domain,
    accessLog,
    metrics,
    web,
  }: LocalGatewayOptions,
): string[] {
  const valued = {
    pool: POOL_LABEL,
    listen: `${host}:${port}`,
    'drain-timeout': '5',
    'tls-cert': tlsCert,
    'tls-key': tlsKey,
    'cors-origin': corsOrigin,
    domain,
    'access-log': accessLog,
    metrics,
    web,
  };
  const words = Object.entries(valued).flatMap(([name, values = []]) => [values].flat().flatMap((value) => [`--${name}`, value]));
  return [...words, ...(allowAnonymous ? ['--allow-anonymous'] : []), ...(ignorePublicAcls ? ['--ignore-public-acls'] : [])];
}

/** With TLS, clients need a name that the certificate has. */
function originOf({ host = LOOPBACK.address, tlsCert }: LocalGatewayOptions): string {
  const reachable = ALL_ADDRESSES.includes(host) ? LOOPBACK.address : host;
  if (tlsCert === undefined) return `http://${reachable}`;
  const [certificate, bare] = [new X509Certificate(readPem(tlsCert)), reachable.replace(/[[\]]/g, '')];
  const isCertified = (isIP(bare) ? certificate.checkIP(bare) : certificate.checkHost(bare)) !== undefined;
  const [, firstName = reachable] = /(?:DNS|IP Address):([\w.-]+)(?:,|$)/.exec(certificate.subjectAltName ?? '') ?? [];
  return `https://${isCertified ? reachable : firstName}`;
}
