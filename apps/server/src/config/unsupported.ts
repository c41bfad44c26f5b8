import { providerNamed } from '@daos/common/internal';
import { Fault } from '@daos/control';

import type { EngineSection, ServerFile, StorageTier } from './schema.js';

/** True when the file is for DAOS's way of keeping metadata on SSDs: the usual one for servers without persistent memory. */
export function isForMetadataOnSsd({ control_metadata: metadata, engines }: ServerFile): boolean {
  return Boolean(metadata?.path) || engines.some(({ storage }) => storage.some((tier) => tier.bdev_roles?.length));
}

/**
 * Throws one fault that names everything in a file that DAOS does and this release does not, with what to write instead: who
 * corrects one thing should not meet the next.
 */
export function refuseUnsupported(file: ServerFile): void {
  const { control_metadata: metadata, fault_cb: faultCallback } = file;
  const found = [
    ...(metadata?.path || metadata?.device ? ['control_metadata'] : []),
    ...(faultCallback === '' ? [] : ['fault_cb (a script)']),
    ...providers(file)
      .filter((name) => providerNamed(name) === undefined)
      .map((name) => `provider ${name}`),
    ...perEngine(file.engines),
  ];
  if (found.length === 0) return;
  throw new Fault({
    domain: 'storage',
    code: 100,
    description: `the configuration uses settings that this release does not support: ${found.join('; ')}`,
    resolution: adviceFor(file),
  });
}

function providers(file: ServerFile): string[] {
  return [...new Set([file.provider, ...file.engines.map(({ provider }) => provider)])].filter(
    (name) => name !== undefined && name !== '',
  ) as string[];
}

/** Engines that are alike share an entry. */
function perEngine(engines: readonly EngineSection[]): string[] {
  const indices = new Map<string, number[]>();
  for (const [index, { storage }] of engines.entries()) {
    const text = hardwareOf(storage).join(', ');
    if (text !== '') indices.set(text, [...(indices.get(text) ?? []), index]);
  }
  return [...indices].map(([text, which]) => `${which.length === 1 ? 'engine' : 'engines'} ${which.join(', ')}: ${text}`);
}

function hardwareOf(tiers: readonly StorageTier[]): string[] {
  const classes = new Set(tiers.map((tier) => tier.class).filter((name) => name === 'dcpm' || name === 'nvme'));
  return [...[...classes].map((name) => `class ${name}`), ...(tiers.some((tier) => tier.bdev_roles?.length) ? ['bdev_roles'] : [])];
}

/** Storage sections that work as they are; with more room or other disks, change sizes (GiB) and folders. */
function adviceFor(file: ServerFile): string {
  const { control_metadata: metadata, fault_cb: faultCallback, engines } = file;
  const remove = [
    ...(metadata ? ['control_metadata'] : []),
    ...(faultCallback === '' ? [] : ['fault_cb (fault_path does the same for one host)']),
  ];
  const concerned = [...engines.entries()].filter(([, { storage }]) => hardwareOf(storage).length > 0 || metadata);
  const sections = concerned.map(([index]) => `engine ${index}: storage: ${storageText(index)}`);
  return [
    ...(remove.length > 0 ? [`remove ${remove.join(' and ')}`] : []),
    ...(providers(file).some((name) => providerNamed(name) === undefined) ? ['set provider: ofi+tcp'] : []),
    ...(sections.length > 0 ? [`use directories on a file system (sizes in GiB), ${sections.join('; ')}`] : []),
  ].join('; ');
}

function storageText(index: number): string {
  const folder = `/var/lib/daos/engine${index}`;
  return `[{class: file, scm_mount: ${folder}/scm, scm_size: 4}, {class: file, bdev_list: [${folder}/data], bdev_size: 16}]`;
}
