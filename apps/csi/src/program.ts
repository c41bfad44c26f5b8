import { Upkeep, errorMessage, getLogger } from '@daos/gurt';
import { writeFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';

import { versionLine } from '@daos/common';
import {
  ControllerService,
  IdentityService,
  NodeService,
  PluginCapability_Service_Type,
  PluginCapability_VolumeExpansion_Type,
} from '@daos/proto/csi/csi';
import { MounterService } from '@daos/proto/csi/mounter';
import type { Server } from '@grpc/grpc-js';
import { Command, InvalidArgumentError } from 'commander';

import { Copies } from './controller/copy/copies.js';
import { controllerMethods } from './controller/service.js';
import { System } from './controller/system.js';
import { Mounter } from './node/mounter.js';
import { MounterClient } from './node/mounter_client.js';
import { nodeMethods } from './node/service.js';
import { nodeLabel } from './node_label.js';
import { addService, listen } from './server.js';

const DRIVER_NAME = 'csi.daos.io';
/** After SIGTERM, for calls and then for closing. All calls can be repeated after a crash, so none has to finish. */
const DRAIN_MS = 10_000;
const SWEEP_MS = 300_000;

interface PluginFlags {
  readonly endpoint: string;
  readonly driverName: string;
}

export function csiProgram(): Command {
  const program = new Command('daos_csi')
    .description('Provides POSIX containers to Kubernetes as volumes. The Helm chart runs these commands.')
    .version(versionLine('daos_csi'), '--version', 'show the version')
    .helpOption('-h, --help', 'print this help');
  const server = (name: string, description: string): Command =>
    program
      .command(name)
      .description(description)
      .requiredOption('--endpoint <socket>', 'path of the Unix socket to listen on', socketPath);
  const plugin = (name: string, description: string): Command =>
    server(name, description).option('--driver-name <name>', 'name of the driver in Kubernetes', driverName, DRIVER_NAME);
  plugin('controller', 'create, delete, expand, snapshot and clone volumes')
    .option('-G, --sys-name <name>', 'system name')
    .action(runController);
  plugin('node', 'publish volumes to the pods of this node; needs root')
    .requiredOption('--node-id <name>', 'name of this node')
    .requiredOption('--mounter <socket>', "the mounter's endpoint", socketPath)
    .action(runNode);
  server('mounter', "run this node's dfuse processes, which outlive the node plugin; needs root")
    .option('--dfuse <program>', 'path of dfuse', 'dfuse')
    .option('-G, --sys-name <name>', 'system name')
    .action(runMounter);
  program
    .command('node-label <node> <label> <file>')
    .description("write the value of a node's label to a file, for a server's fault domain")
    .action(async (node: string, label: string, file: string) => writeFile(file, await nodeLabel(node, label)));
  return program;
}

async function runController(flags: PluginFlags & { readonly sysName?: string }): Promise<void> {
  const system = new System(flags.sysName);
  const copies = new Copies(system);
  const onFailure = (error: unknown): void => getLogger('misc').warn(`cannot look for interrupted copies: ${errorMessage(error)}`);
  // It is never done: the handles of a crashed controller may be evicted later.
  const sweeps = new Upkeep(() => copies.sweep().then(() => false), { retryMs: SWEEP_MS, onFailure });
  sweeps.start();
  await servePlugin(flags, (server) => addService(server, ControllerService, controllerMethods(system, copies))).finally(
    () => void sweeps.stop(),
  );
  await Promise.race([system.close().catch(() => undefined), setTimeout(DRAIN_MS)]);
}

function runNode(flags: PluginFlags & { readonly nodeId: string; readonly mounter: string }): Promise<void> {
  return servePlugin(flags, (server) => addService(server, NodeService, nodeMethods(flags.nodeId, new MounterClient(flags.mounter))));
}

async function runMounter(flags: { readonly endpoint: string; readonly dfuse: string; readonly sysName?: string }): Promise<void> {
  const mounter = new Mounter(flags.dfuse, flags.sysName === undefined ? [] : [`--sys-name=${flags.sysName}`]);
  await serve(flags.endpoint, (server) => addService(server, MounterService, mounter.methods));
  await mounter.close();
}

function servePlugin({ endpoint, driverName: name }: PluginFlags, add: (server: Server) => void): Promise<void> {
  return serve(endpoint, (server) => {
    addService(server, IdentityService, {
      getPluginInfo: () => ({ name, vendorVersion: versionLine('daos_csi') }),
      getPluginCapabilities: () => ({
        capabilities: [
          { service: { type: PluginCapability_Service_Type.CONTROLLER_SERVICE }, volumeExpansion: undefined },
          { service: undefined, volumeExpansion: { type: PluginCapability_VolumeExpansion_Type.ONLINE } },
        ],
      }),
      probe: () => ({}),
    });
    add(server);
  });
}

/** Resolves after a signal, when the calls in progress have ended. */
async function serve(endpoint: string, add: (server: Server) => void): Promise<void> {
  const stopped = new Promise((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, resolve);
    if (process.env['DAOS_PARENT_WATCH'] === '1') process.stdin.on('end', resolve).on('error', resolve).resume();
  });
  const server = await listen(endpoint, add);
  process.stdout.write(`Listening on ${endpoint}\n`);
  await stopped;
  await Promise.race([new Promise((resolve) => server.tryShutdown(resolve)), setTimeout(DRAIN_MS)]);
}

function socketPath(text: string): string {
  const path = text.replace(/^unix:(\/\/)?/, '');
  if (path.startsWith('/')) return path;
  throw new InvalidArgumentError('Expected an absolute path, such as /csi/csi.sock.');
}

function driverName(text: string): string {
  if (/^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/i.test(text)) return text;
  throw new InvalidArgumentError('Expected a domain name of at most 63 characters.');
}
