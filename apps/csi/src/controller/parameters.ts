import { CONTAINER_PROPERTIES, objectClassByName } from '@daos/common';
import { isLabelOrUuid } from '@daos/control';
import { parseKeyValues, parseSize } from '@daos/control/arguments';
import type { DfsFormat } from '@daos/dfs';
import { errorMessage } from '@daos/gurt';
import type { CapacityRange } from '@daos/proto/csi/csi';
import { z } from 'zod';

import { CsiError } from '../status.js';

/** Kubernetes adds parameters with this prefix, such as the claim's name. */
const KUBERNETES_PREFIX = 'csi.storage.k8s.io/';
const CAPACITY_BYTES = { min: 1n << 20n, default: 1n << 30n, max: BigInt(Number.MAX_SAFE_INTEGER) };
/** The driver sets these. */
const OWN_PROPERTIES = ['label', 'quota'];

/** What a StorageClass says. */
export interface VolumeParameters {
  readonly pool: string;
  /** Container properties, by name. */
  readonly props: Readonly<Record<string, string>>;
  readonly format: DfsFormat;
}

const objectClass = z
  .string()
  .toUpperCase()
  .refine((name) => objectClassByName(name) !== undefined, 'unknown object class');

const schema = z.strictObject({
  pool: z.string('required').refine(isLabelOrUuid, 'not the label or UUID of a pool'),
  properties: z.string().transform(checked(parseProperties)).default({}),
  objectClass: objectClass.exactOptional(),
  fileClass: objectClass.exactOptional(),
  directoryClass: objectClass.exactOptional(),
  hints: z.string().exactOptional(),
  chunkSize: z.string().transform(checked(parseChunkSize)).exactOptional(),
});

/** INVALID_ARGUMENT names the parameter. */
export function parseVolumeParameters(given: Readonly<Record<string, string>>): VolumeParameters {
  const parsed = schema.safeParse(ownParameters(given));
  if (!parsed.success) {
    const faults = parsed.error.issues.map(({ path, message }) => [...path, message].join(': ')).join('; ');
    throw new CsiError('INVALID_ARGUMENT', `invalid StorageClass: ${faults} (parameters: ${Object.keys(schema.shape).join(', ')})`);
  }
  const { pool, properties: props, ...format } = parsed.data;
  return { pool, props, format };
}

export function checkNoParameters(given: Readonly<Record<string, string>>, owner: string): void {
  const names = Object.keys(ownParameters(given));
  if (names.length > 0) throw new CsiError('INVALID_ARGUMENT', `a ${owner} for DAOS has no parameters: remove ${names.join(', ')}`);
}

/** The smallest quota within the range. OUT_OF_RANGE. */
export function quotaFor({ requiredBytes, limitBytes }: CapacityRange): bigint {
  if (requiredBytes < 0n || limitBytes < 0n) throw new CsiError('INVALID_ARGUMENT', 'a capacity cannot be negative');
  const { min, max } = CAPACITY_BYTES;
  const limit = limitBytes === 0n || limitBytes > max ? max : limitBytes;
  const wanted = requiredBytes > 0n ? requiredBytes : limit < CAPACITY_BYTES.default ? limit : CAPACITY_BYTES.default;
  const quota = wanted < min ? min : wanted;
  if (quota > limit) throw new CsiError('OUT_OF_RANGE', `no size from ${min} to ${max} bytes is within the requested range`);
  return quota;
}

/** The properties that limit a volume of this size. `props`: those of its StorageClass. */
export function limitsFor(quota: bigint, props: VolumeParameters['props'] = {}): Record<string, bigint> {
  const percent = Number.parseInt(props['total_quota'] ?? '');
  if (!percent) return { quota };
  const total = (quota * BigInt(percent)) / 100n;
  return { quota, total_quota: total < CAPACITY_BYTES.max ? total : CAPACITY_BYTES.max };
}

export function isInRange(quotaBytes: bigint, { requiredBytes, limitBytes }: CapacityRange): boolean {
  return quotaBytes >= requiredBytes && (limitBytes === 0n || quotaBytes <= limitBytes);
}

function ownParameters(given: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(given).filter(([name]) => !name.startsWith(KUBERNETES_PREFIX)));
}

function parseProperties(text: string): Record<string, string> {
  const pairs = [...parseKeyValues(text)];
  for (const [name, value] of pairs) {
    if (OWN_PROPERTIES.includes(name)) throw new Error(`the driver sets ${name}`);
    if (name !== 'total_quota') CONTAINER_PROPERTIES.parse(name, value, 'create');
    else if (!/^[1-9]\d{2,5}%$/.test(value)) throw new Error("total_quota is a percentage of the volume's size, from 100%, such as 300%");
  }
  return Object.fromEntries(pairs);
}

function parseChunkSize(text: string): number {
  const bytes = parseSize(text);
  if (!bytes) throw new Error('expected a size, such as 1MiB');
  return Number(bytes);
}

/** A parser that throws, as a transformation. */
function checked<T>(parse: (text: string) => T): (text: string, context: z.RefinementCtx) => T {
  return (text, context) => {
    try {
      return parse(text);
    } catch (error) {
      context.addIssue({ code: 'custom', message: errorMessage(error) });
      return z.NEVER;
    }
  };
}
