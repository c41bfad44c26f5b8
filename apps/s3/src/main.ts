import cluster from 'node:cluster';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';

import { daosInit, type Daos, type Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { pageFile } from '@daos/console-app/page_files';
import { MetricsEndpoint } from '@daos/control/metrics_endpoint';
import { Reloading, errorMessage, getLogger, optimizeSooner, readPem, steadyOutput } from '@daos/gurt';
import { answerHeartbeats } from '@daos/gurt/internal';
import { Gateway, type GatewayOptions } from '@daos/s3';

import { keepHeapSmall } from './heap.js';
import { gatewayProgram, type Address, type GatewayFlags } from './program.js';
import { report, startWorkers, type Service } from './workers.js';

const log = getLogger('s3');

/** After the drain. If the system is down by then, the agent closes the handles later. */
const CLOSE_TIMEOUT_MS = 5000;
/** The page gives a PDF file to the browser's viewer as a blob. */
const PAGE_DIRECTIVES = ['frame-src blob:'];

async function run(flags: GatewayFlags): Promise<void> {
  const hasWorkers = flags.workers > 1 && cluster.isPrimary;
  let onStop = (): void => process.exit(0);
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => onStop());
  if (process.env['DAOS_PARENT_WATCH'] === '1') for (const event of ['end', 'error']) process.stdin.on(event, () => onStop()).resume();

  const service = await (hasWorkers ? startWorkers(flags.workers) : startGateway(flags));
  try {
    const stopped = new Promise<void>((resolve) => (onStop = resolve));
    await (cluster.isPrimary ? announce(flags, service) : report({ ports: service.ports }));
    await Promise.race([stopped, service.failed]);
  } finally {
    await service.stop();
  }
}

async function announce(flags: GatewayFlags, service: Service): Promise<void> {
  const metrics = flags.metrics && (await MetricsEndpoint.listen(flags.metrics.host, flags.metrics.port, () => service.metrics()));
  const metricsNote = flags.metrics && metrics ? `, metrics at ${urlOf('http', flags.metrics, metrics.port)}/metrics` : '';
  const [scheme, { s3, web }] = [flags.tlsCert === undefined ? 'http' : 'https', service.ports];
  const webNote = flags.web && web !== undefined ? `, web page at ${urlOf(scheme, flags.web, web)}/` : '';
  process.stdout.write(`Serving pool ${flags.pool} at ${urlOf(scheme, flags.listen, s3)}${metricsNote}${webNote}\n`);
}

async function startGateway(flags: GatewayFlags): Promise<Service> {
  const tls = loadTls(flags);
  const accessLog = flags.accessLog === undefined ? undefined : await openAccessLog(flags.accessLog);
  const daos = await daosInit(flags.sysName === undefined ? {} : { system: flags.sysName });
  const pool = await connect(daos, flags.pool);
  const domains = [...(flags.domain ?? []), 'localhost'];
  const gateway = await Gateway.start({
    ...{ pool, ...flags.listen, tls, domains, accessLog },
    web: flags.web && { ...flags.web, fileAt: async (path) => pageFile((await import('#assets')).ASSETS, path, PAGE_DIRECTIVES) },
    cacheBytes: flags.cacheSize,
    idleTimeoutMs: flags.idleTimeout * 1000,
    allowsAnonymous: flags.allowAnonymous,
    ignoresPublicAcls: flags.ignorePublicAcls,
    corsOrigins: flags.corsOrigin,
    lifecycleDayMs: flags.lifecycleDay && flags.lifecycleDay * 1000,
  });
  optimizeSooner();
  keepHeapSmall();
  if (cluster.isWorker) process.on('message', () => void gateway.metricValues().then((metrics) => report({ metrics })));
  const stop = async (): Promise<void> => {
    await gateway.drain(flags.drainTimeout * 1000);
    const closing = gateway.close().then(() => daos.close());
    await Promise.race([
      closing.catch((error: unknown) => log.warn(`disconnecting: ${errorMessage(error)}`)),
      setTimeout(CLOSE_TIMEOUT_MS),
    ]);
    if (accessLog) await Promise.race([new Promise((resolve) => accessLog.write('', resolve)), setTimeout(1000)]);
  };
  return {
    ports: { s3: gateway.port, web: gateway.webPort },
    metrics: () => gateway.metrics(),
    failed: new Promise(() => undefined),
    stop,
  };
}

/** A gateway that may not create containers can still serve existing ones. */
function connect(daos: Daos, pool: string): Promise<Pool> {
  return daos.poolConnect(pool, { mode: 'rw', reconnect: true }).catch((error: unknown) => {
    if (!isDaosError(error, 'NO_PERM')) throw error;
    return daos.poolConnect(pool, { mode: 'ro', reconnect: true });
  });
}

function loadTls({ tlsCert, tlsKey }: GatewayFlags): GatewayOptions['tls'] {
  if (tlsCert === undefined && tlsKey === undefined) return undefined;
  if (tlsCert === undefined || tlsKey === undefined) throw new Error('TLS needs both --tls-cert and --tls-key');
  return new Reloading(
    [tlsCert, tlsKey],
    () => readTls(tlsCert, tlsKey),
    (text) => log.error(text),
  );
}

function readTls(certFile: string, keyFile: string): { cert: Buffer; key: Buffer } {
  try {
    const tls = { cert: readPem(certFile), key: readPem(keyFile) };
    if (tls.cert.length === 0 || tls.key.length === 0) throw new Error('a file is empty');
    createSecureContext(tls);
    return tls;
  } catch (error) {
    throw new Error(`cannot use the certificate ${certFile} with the key ${keyFile}: ${errorMessage(error)}`, { cause: error });
  }
}

async function openAccessLog(path: string): Promise<Writable> {
  if (path === '-') return process.stdout;
  const file = await open(path, 'a', 0o640).catch((error: unknown) => {
    throw new Error(`cannot open the access log: ${errorMessage(error)}`, { cause: error });
  });
  return file.createWriteStream().on('error', (error) => log.error(`the access log ${path} is no longer written: ${error.message}`));
}

function urlOf(scheme: string, { host }: Address, port: number): string {
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

steadyOutput();
answerHeartbeats();
run(gatewayProgram().parse().opts<GatewayFlags>()).then(
  () => process.exit(0),
  (error: unknown) => {
    if (cluster.isWorker) void report({ error: errorMessage(error) }).then(() => process.exit(1));
    else process.stderr.write(`ERROR: daos_s3: ${errorMessage(error)}\n`, () => process.exit(1));
  },
);
