import { existsSync, statSync } from 'node:fs';
import { chown } from 'node:fs/promises';

import { RawDevice, withDevice } from '@daos/bio/internal';
import { DaosError } from '@daos/common';
import { loadConfig } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { errorMessage } from '@daos/gurt';

import { faultBadPciAddress } from '../config/config_faults.js';
import { tiersOf } from '../config/engine_config.js';
import { serverSchema, type ServerFile } from '../config/schema.js';
import { SERVER_CONFIG_PATH } from '../config_options.js';
import { requireRoot } from '../privileged/client.js';
import { bindToKernel, handOver } from '../privileged/devices.js';
import { devicePathOf, nvmeControllers } from './nvme.js';
import { parsePciAddress } from './pci_address.js';
import { userId } from './run_tool.js';

interface Selection {
  readonly addresses: readonly string[];
  /** Those that the user has named, or that a data tier lists. */
  readonly forData: readonly string[];
}

/** `daos_server nvme prepare`. */
export async function runNvmePrepare(context: VerbContext): Promise<VerbResult> {
  const { addresses, forData } = select(context);
  const { targetUser } = context.options;
  requireRoot('nvme prepare');
  const owner = typeof targetUser === 'string' ? await userId(targetUser) : undefined;
  if (owner !== undefined && forData.length === 0)
    throw new Error('--target-user needs the addresses of SSDs, or a configuration that lists them');
  return forEachSsd(context, addresses, async (address) => {
    await bindToKernel(address);
    if (owner !== undefined && forData.includes(address)) await handOver(address, owner);
  });
}

/** `daos_server nvme reset`. */
export function runNvmeReset(context: VerbContext): Promise<VerbResult> {
  const { addresses } = select(context);
  requireRoot('nvme reset');
  return forEachSsd(context, addresses, async (address) => {
    await bindToKernel(address);
    const path = devicePathOf(address);
    if (statSync(path).uid !== 0) await withDevice(RawDevice.open(path, { isExclusive: true }), () => chown(path, 0, -1));
  });
}

/** One that fails does not stop the others. */
async function forEachSsd({ io }: VerbContext, addresses: readonly string[], run: (address: string) => Promise<void>): Promise<VerbResult> {
  const failures: string[] = [];
  if (addresses.length === 0) io.print('No NVMe devices found\n');
  for (const address of addresses) {
    await run(address).then(
      () => io.print(`${address}: ${devicePathOf(address)}\n`),
      (error: unknown) => failures.push(error instanceof DaosError ? error.detail : `${address}: ${errorMessage(error)}`),
    );
  }
  if (failures.length > 0) throw new Error(failures.join('; '));
  return undefined;
}

function select({ args, options }: VerbContext): Selection {
  const given = options['config'] ?? (options['ignoreConfig'] !== true && existsSync(SERVER_CONFIG_PATH) ? SERVER_CONFIG_PATH : undefined);
  const file = typeof given === 'string' ? loadConfig<ServerFile>(given, serverSchema) : undefined;
  const named = parseList(args.join(' '));
  const tiers = file?.engines.flatMap(({ storage }) => storage.filter((tier) => tier.class === 'nvme')) ?? [];
  const configured = parseList(tiers.flatMap((tier) => tier.bdev_list ?? []).join(' '));
  const blocked = parseList([options['pciBlockList'] ?? '', ...(named.length > 0 ? [] : (file?.bdev_exclude ?? []))].join(' '));
  const chosen = [named, configured].find((list) => list.length > 0) ?? nvmeControllers().map(({ address }) => address);
  const forData = named.length > 0 ? named : (file?.engines.flatMap((_, index) => tiersOf(file, index).data?.addresses ?? []) ?? []);
  return { addresses: chosen.filter((address) => !blocked.includes(address)), forData };
}

function parseList(text: string): string[] {
  const words = text.split(/[\s,]+/).filter((word) => word !== '');
  return words.map((word) => {
    const address = parsePciAddress(word);
    if (address === undefined) throw faultBadPciAddress(word);
    return address;
  });
}
