import { existsSync } from 'node:fs';
import { basename, join, relative } from 'node:path';

import { commandDirectory, toldError, versionLine } from '@daos/common';
import { WebConsole } from '@daos/console-app';
import { ControlClient, loadControlConfig } from '@daos/control';
import { parseSize, sizeComplaint } from '@daos/control/arguments';
import { errorMessage, steadyOutput, unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError } from 'commander';

import { runDemo } from './demo.js';
import { LocalMount, type LocalMountOptions } from './mount.js';
import { CONTAINER_LABEL, LocalSystem, POOL_LABEL, type LocalSystemOptions } from './local_system.js';
import { LocalGateway } from './s3.js';

const EXIT_INTERRUPTED = 130;

function buildProgram(): Command {
  const unsigned = unsignedOption(InvalidArgumentError);
  const port = unsignedOption(InvalidArgumentError, 0, 65_535);
  const program = new Command('daos_local').description('Runs a complete DAOS system on this host, in one directory.');
  program.version(versionLine('daos_local'), '--version', 'show the version');
  program
    .command('version')
    .description('show the version')
    .action(() => void process.stdout.write(`${versionLine('daos_local')}\n`));
  program
    .command('start', { isDefault: true })
    .description('run a system in the foreground; Ctrl-C shuts it down cleanly')
    .option('--dir <dir>', 'directory of the system: configuration, sockets, logs, data', '.daos')
    .option('--targets <n>', 'targets (threads) per engine, first start only; default 2', unsigned)
    .option('--engines <n>', 'engines (processes) of each server, first start only; default 1', unsigned)
    .option('--servers <n>', 'servers, each a replica of the management service, first start only; default 1', unsigned)
    .option('--size <size>', `size of the pool ${POOL_LABEL}, such as 100GB; a later start can raise it`, poolSize)
    .option('--port <port>', 'TCP port of the control plane; default: a free one', unsigned)
    .option('--fabric-port <port>', 'first TCP port of the engines; default: a free range', unsigned)
    .option('--mount <directory>', 'mount the container there while the system runs')
    .option('--async', 'with --mount: files are durable at fsync and unmount rather than at close, as on a local disk')
    .option('--s3 <port>', 'serve S3 at this port of 127.0.0.1, and write the endpoint and a key to DIR/s3.env', port)
    .action((options: StartOptions) => startCommand(options));
  program
    .command('demo')
    .description('copy a directory in, kill every process, restart, copy it out and compare')
    .argument('<directory>', 'directory to copy')
    .option('--keep', 'keep the temporary directory')
    .option('--engines <n>', 'with 4 or more: lose two of them permanently and rebuild their replicas', unsigned)
    .action(async (folder: string, options: { keep?: boolean; engines?: number }) => {
      process.exitCode = await runDemo(folder, options);
    });
  return program;
}

function poolSize(text: string): bigint {
  const bytes = parseSize(text);
  if (bytes === undefined) throw new InvalidArgumentError(sizeComplaint(text));
  if (bytes === 0n) throw new InvalidArgumentError('the size must be larger than zero');
  return bytes;
}

type StartOptions = LocalSystemOptions & LocalMountOptions & { readonly mount?: string; readonly s3?: number };

async function startCommand({ mount: folder, async, s3, ...options }: StartOptions): Promise<void> {
  if (async && folder === undefined) throw new Error('--async is an option of the mount: add --mount DIRECTORY, or omit --async');
  steadyOutput();
  const started = Date.now();
  const system = new LocalSystem({ ...options, onStep: (step) => process.stdout.write(`  ${step}\n`) });
  const interrupted = new Promise<'interrupted'>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => resolve('interrupted'));
  });
  const starting = system.start();
  if ((await Promise.race([starting, interrupted])) === 'interrupted') {
    system.cancelStart();
    await starting.catch(() => undefined);
    await stopSystem(system);
    process.exitCode = EXIT_INTERRUPTED;
    return;
  }
  // a script that waits for "ready" and then writes to the folder must not get below the mount
  const mount = folder === undefined ? undefined : await mountAt(system, folder, { async });
  const gateway = s3 === undefined ? undefined : await serveS3(system, s3, mount);
  using client = new ControlClient(await loadControlConfig(system.controlConfig));
  // The system is usable without a console.
  const webConsole = await WebConsole.start(client, { listen: '127.0.0.1:0' }).catch((error: unknown) => {
    process.stderr.write(`ERROR: no web console: ${errorMessage(error)}\n`);
  });
  printReady(system, Date.now() - started, webConsole?.loginUrl);
  const reason = await Promise.race([interrupted, system.unexpectedExit(), ...(gateway ? [gateway.unexpectedExit()] : [])]);
  if (reason !== 'interrupted') process.stderr.write(`ERROR: ${reason}\n`);
  await webConsole?.close();
  await gateway?.stop();
  await mount?.stop();
  const orderly = await stopSystem(system);
  process.exitCode = reason === 'interrupted' && orderly ? 0 : 1;
}

/** Stops the system if the mount fails. */
async function mountAt(system: LocalSystem, directory: string, options: LocalMountOptions): Promise<LocalMount> {
  try {
    const mount = await LocalMount.start(system, directory, options);
    process.stdout.write(`Container ${CONTAINER_LABEL} is mounted at ${mount.directory}\n`);
    return mount;
  } catch (error) {
    await stopSystem(system);
    throw error;
  }
}

/** Stops the mount and the system if the gateway fails. */
async function serveS3(system: LocalSystem, port: number, mount: LocalMount | undefined): Promise<LocalGateway> {
  try {
    const gateway = await LocalGateway.start(system, port);
    process.stdout.write(`S3 is served at ${gateway.url}; for its credentials run: . ${shellWord(gateway.envFile)}\n`);
    return gateway;
  } catch (error) {
    await mount?.stop();
    await stopSystem(system);
    throw error;
  }
}

async function stopSystem(system: LocalSystem): Promise<boolean> {
  process.stdout.write('\nStopping ... ');
  const orderly = await system.stop();
  process.stdout.write(orderly ? 'stopped\n' : 'stopped, but not cleanly: see the logs\n');
  return orderly;
}

function printReady(system: LocalSystem, ms: number, consoleUrl: string | undefined): void {
  const folder = system.folder.dir;
  const isDefault = relative(process.cwd(), folder) === '.daos';
  const dmgOption = isDefault ? '' : ` -o ${shellWord(system.controlConfig)}`;
  const agentEnv = isDefault ? '' : `DAOS_AGENT_DRPC_DIR=${shellWord(system.agentDir)} `;
  const sample = existsSync('docs') ? 'docs' : system.folder.logDir;
  const copy = `--src ${shellWord(sample)} --dst daos://${POOL_LABEL}/${CONTAINER_LABEL}/${basename(sample)}`;
  process.stdout.write(
    [
      `DAOS system ready in ${(ms / 1000).toFixed(1)} s: pool ${POOL_LABEL}, container ${CONTAINER_LABEL}, data in ${folder}`,
      ...(consoleUrl === undefined ? [] : [`Web console: ${consoleUrl}`]),
      'Try in another shell, from this directory:',
      `  ${programPath('dmg')}${dmgOption} pool query ${POOL_LABEL}`,
      `  ${agentEnv}${programPath('daos')} filesystem copy ${copy}`,
      `  ${agentEnv}${programPath('daos')} container query ${POOL_LABEL} ${CONTAINER_LABEL}`,
      'Ctrl-C stops it; the data stays for the next start.',
      '',
    ].join('\n'),
  );
}

/** Elsewhere `npx` would ask the npm registry for programs of these names, which are not ours. */
function programPath(name: string): string {
  const path = join(commandDirectory(), name);
  const below = relative(process.cwd(), path);
  if (below.startsWith('..')) return shellWord(path);
  return shellWord(below.includes('/') ? below : `./${below}`);
}

function shellWord(text: string): string {
  return /^[\w./:@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

buildProgram()
  .parseAsync()
  .catch((error: unknown) => {
    process.stderr.write(`ERROR: ${errorMessage(toldError(error))}\n`);
    process.exitCode = 1;
  });
