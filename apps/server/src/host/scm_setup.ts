import { RawDevice, withDevice } from '@daos/bio/internal';
import { DaosError } from '@daos/common';
import { Sysfs } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { z } from 'zod';

import { askConsent } from '../consent.js';
import { requireRoot } from '../privileged/client.js';
import { occupantOf } from '../privileged/device_content.js';
import { runTool } from './run_tool.js';
import { checkConfig, runScmScan } from './scans.js';

const NAMESPACES_MAX = 8;
/** A multiple of the kernel's alignment for every usual number of interleaved modules. */
const SIZE_UNIT_BYTES = 16 * 2 ** 20;
const NO_REGION =
  'this host has no region of persistent memory. Optane modules need "ipmctl create -goal PersistentMemoryType=AppDirect" and a ' +
  'reboot; other NVDIMMs are enabled in the firmware, and CXL memory needs "cxl create-region"';

const namespaceSchema = z.object({ dev: z.string(), mode: z.string(), blockdev: z.string().optional() });
const regionSchema = z.object({
  dev: z.string(),
  available_size: z.number(),
  align: z.number().default(SIZE_UNIT_BYTES),
  namespaces: z.array(namespaceSchema).default([]),
});
/** With `--regions --namespaces`, ndctl wraps the list of regions in an object. */
const listSchema = z.union([z.array(regionSchema), z.object({ regions: z.array(regionSchema) }).transform(({ regions }) => regions)]);

type Region = z.infer<typeof regionSchema>;

/** `daos_server scm prepare`. It leaves the namespaces that exist as they are. */
export async function runScmPrepare(context: VerbContext): Promise<VerbResult> {
  const count = Number(context.options['scmNsPerSocket'] ?? 1);
  if (count < 1 || count > NAMESPACES_MAX) throw new Error(`--scm-ns-per-socket is ${count}: use 1 to ${NAMESPACES_MAX}`);
  const regions = await regionsOf(context, 'scm prepare');
  for (const { dev, mode } of regions.flatMap(({ namespaces }) => namespaces).filter((namespace) => namespace.mode !== 'fsdax')) {
    const command = `ndctl create-namespace --force --reconfig ${dev} --mode fsdax`;
    context.io.notice(`${dev} has the mode ${mode}, but class dcpm needs fsdax: "${command}" changes it, and destroys its data`);
  }
  const unfinished = regions.filter((region) => region.namespaces.length < count && region.available_size >= region.align);
  if (unfinished.length > 0)
    await askConsent(context, `Namespaces are created in the free space of ${unfinished.map(({ dev }) => dev).join(', ')}.`);
  for (const { dev, available_size: availableBytes, align, namespaces } of unfinished) {
    const missing = count - namespaces.length;
    const size = String(Math.floor(availableBytes / missing / align) * align);
    for (let left = missing; left > 0; left--) {
      // Its time grows with the size.
      await runTool('ndctl', ['create-namespace', '--region', dev, '--mode', 'fsdax', ...(left > 1 ? ['--size', size] : [])], 0);
    }
  }
  return runScmScan({ ...context, options: { socket: context.options['socket'] } });
}

/** `daos_server scm reset`. It destroys nothing if a namespace is in use, or may hold anything but a metadata tier. */
export async function runScmReset(context: VerbContext): Promise<VerbResult> {
  const namespaces = (await regionsOf(context, 'scm reset')).flatMap((region) => region.namespaces);
  if (namespaces.length === 0) {
    context.io.print('No SCM namespaces found\n');
    return undefined;
  }
  const names = namespaces.map(({ dev, blockdev }) => blockdev ?? dev).join(', ');
  await askConsent(context, `The namespaces ${names} are destroyed, with the metadata of the engines on them.`);
  for (const namespace of namespaces) await checkDispensable(namespace);
  for (const { dev } of namespaces) await runTool('ndctl', ['destroy-namespace', '--force', dev]);
  context.io.print(`Destroyed ${names}. The regions remain; "ipmctl create -goal MemoryMode=100" turns Optane modules into memory.\n`);
  return undefined;
}

export async function checkDispensable({ dev, mode, blockdev }: z.infer<typeof namespaceSchema>): Promise<void> {
  const refusal = (why: string, erase: string): DaosError =>
    new DaosError('EXIST', `nothing was destroyed, because ${why}: give up its data with "${erase}", or select another with --socket`);
  if (blockdev === undefined) throw refusal(`${dev} has the mode ${mode}`, `ndctl destroy-namespace --force ${dev}`);
  const path = `/dev/${blockdev}`;
  const occupant = await withDevice(RawDevice.open(path, { isExclusive: true }), occupantOf);
  if (occupant && occupant.kind !== 'metadata') throw refusal(`${path} holds ${occupant.description}`, occupant.eraseCommand);
}

async function regionsOf(context: VerbContext, command: string, sys = new Sysfs()): Promise<Region[]> {
  checkConfig(context);
  const { socket } = context.options;
  const names = sys.list('bus/nd/devices').filter((name) => name.startsWith('region'));
  if (names.length === 0) throw new DaosError('NONEXIST', NO_REGION);
  const chosen = names.filter((name) => socket === undefined || sys.numaNode(`bus/nd/devices/${name}`) === socket);
  if (chosen.length === 0) throw new DaosError('NONEXIST', `NUMA node ${String(socket)} has no persistent memory: omit --socket`);
  requireRoot(command);
  const regions = listSchema.parse(JSON.parse(String(await runTool('ndctl', ['list', '--regions', '--namespaces'])) || '[]'));
  return regions.filter(({ dev }) => chosen.includes(dev));
}
