import { join } from 'node:path';

import { errorMessage } from '@daos/gurt';
import { shellWord } from '@daos/gurt/internal';

import { ensureSchedule } from '../administrator.js';
import { startConsole, type LocalConsole } from '../clients/console.js';
import { rememberedPort } from '../clients/remembered_port.js';
import { readRecord } from '../disks/record.js';
import { CONTAINER_LABEL, LocalSystem, POOL_LABEL } from '../local_system.js';
import { takeNodeAdvice } from '../node_advice.js';
import { LocalGateway, type LocalGatewayOptions } from '../s3.js';
import { keepStartOptions, useStartOptions } from '../start_options.js';
import { hostReport } from './host_report.js';
import { checkStartFlags, lastingArguments, takeCredentials, type StartFlags } from './options.js';
import { Service, printStep } from './service.js';
import { firstCommands, writeEnvironment } from './shell.js';

/** `daos_local start`. */
export async function runStart(flags: StartFlags): Promise<void> {
  checkStartFlags(flags);
  const credentials = takeCredentials(flags, process.env);
  const [service, startedMs] = [new Service(), performance.now()];
  const { size: capacity, disk: disks, insecure, ...options } = flags;
  const system = new LocalSystem({
    ...options,
    capacity,
    disks,
    secure: !insecure,
    growsWithDisk: true,
    targetsByCores: true,
    takesOver: true,
    onStep: printStep,
    onRequest: service.onRequest,
  });
  const { folder } = system;
  useStartOptions(folder.dir, lastingArguments(flags));
  service.signal.addEventListener('abort', () => system.cancelStart());
  let webConsole: LocalConsole | undefined;

  // Containers that have lost a disk do not open, and only a running system can repair them.
  const omitIfDegraded =
    (name: string) =>
    (error: unknown): 'failed' => {
      if (!flags.degraded || service.signal.aborted) throw error;
      service.omit(name, error);
      return 'failed';
    };
  const start = async (): Promise<string> => {
    if (insecure) printStep('WARNING: with --insecure, every account of this host can administer the system');
    await system.start();
    // a script that waits for "ready" and then writes to the directory must not get below the mount
    await service.mount(system, flags).catch(omitIfDegraded('dfuse'));
    const gateway =
      flags.s3 === undefined
        ? undefined
        : await serveS3(service, system, flags.s3, { ...flags, credentials }).catch(omitIfDegraded('daos_s3'));
    if (flags.snapshots !== undefined) await scheduleSnapshots(system, [CONTAINER_LABEL, ...(flags.bucket ?? [])], flags.snapshots);
    // The system is usable without a console.
    webConsole = await startConsole(folder, printStep, () => hostReport(folder, gateway)).catch(
      (error: unknown) => void printStep(`WARNING: no web console: ${errorMessage(error)}`),
    );
    if (webConsole) service.addresses.console = webConsole.loginUrl;
    const advice = await takeNodeAdvice(folder.dir);
    if (advice !== undefined) printStep(advice);
    await system.keepFiles();
    await keepStartOptions(folder.dir);
    const places = readRecord(folder.dir)?.places.flatMap((place) => place?.path ?? []) ?? [folder.dir];
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    return [
      `DAOS system ready in ${seconds} s: pool ${POOL_LABEL}, container ${CONTAINER_LABEL}, data in ${places.join(', ')}`,
      ...(webConsole ? [`Web console: ${webConsole.loginUrl}`] : []),
      await writeEnvironment(folder, { hasS3: flags.s3 !== undefined }),
      ...(flags.listen === undefined
        ? []
        : [`Listening on ${system.relay?.address ?? flags.listen}; to admit another host, run: daos_local invite FILE`]),
      'Try in another shell, from this directory:',
      ...firstCommands(folder).map((line) => `  ${line}`),
      'Ctrl-C stops it; the data stays for the next start.\n',
    ].join('\n');
  };
  await service.run(start, system).finally(() => webConsole?.close());
}

/** A container that is unclean, or another user's, must not keep the system from starting. */
async function scheduleSnapshots({ agentDir }: LocalSystem, labels: readonly string[], schedule: string): Promise<void> {
  for (const label of labels) {
    await ensureSchedule(agentDir, POOL_LABEL, label, schedule).catch((error: unknown) =>
      printStep(`WARNING: the snapshot schedule of container ${label} was not set: ${errorMessage(error)}`),
    );
  }
}

async function serveS3(service: Service, system: LocalSystem, endpoint: string, options: LocalGatewayOptions): Promise<LocalGateway> {
  const [host = '', port] = endpoint.split(/:(?=\d+$)/);
  const { web = `${host}:${await rememberedPort(join(system.folder.dir, 'web.port'), 'the web page', printStep)}`, ...others } = options;
  const gateway = await LocalGateway.start(
    system,
    Number(port),
    {},
    { ...others, ...(web !== 'off' && { web }), host, onStep: printStep, signal: service.signal },
  );
  service.add(gateway);
  service.addresses.s3 = gateway.url;
  if (gateway.metricsUrl !== undefined) service.addresses.metrics = gateway.metricsUrl;
  const scope = new URL(gateway.url).hostname === host ? '' : ` (listening on ${host})`;
  process.stdout.write(`S3 is served at ${gateway.url}${scope}; for its credentials run: . ${shellWord(gateway.envFile)}\n`);
  if (gateway.webUrl !== undefined) {
    service.addresses.files = gateway.webUrl;
    process.stdout.write(`Files in a browser: ${gateway.webUrl} (sign in with those credentials)\n`);
  }
  return gateway;
}
