import { objectClassByName, type Epoch } from '@daos/common';
import { parseSize, sizeComplaint } from '@daos/control/arguments';

import { parsePropertyList } from './property_names.js';

const TYPES = ['unknown', 'POSIX', 'HDF5', 'PYTHON', 'SPARK', 'DATABASE', 'ROOT', 'SEISMIC', 'METEO'] as const;
export type ContainerType = (typeof TYPES)[number];
const MODES = ['relaxed', 'balanced'] as const;

export function containerType(text: string): ContainerType {
  const found = TYPES.find((type) => type.toLowerCase() === text.toLowerCase());
  if (found === undefined) throw new Error(`unknown container layout ${JSON.stringify(text)}`);
  return found;
}

export function objectClass(text: string): string {
  const name = text.toUpperCase();
  if (!objectClassByName(name)) throw new Error(`unknown object class ${JSON.stringify(text)}`);
  return name;
}

export function chunkSize(text: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined || bytes > BigInt(Number.MAX_SAFE_INTEGER)) throw new Error(sizeComplaint(text, 'chunk-size'));
  return Number(bytes);
}

export function consistencyMode(text: string): 'relaxed' | 'balanced' {
  const found = MODES.find((mode) => mode === text.toLowerCase());
  if (found === undefined) throw new Error(`unknown consistency mode ${JSON.stringify(text)} (valid: ${MODES.join(', ')})`);
  return found;
}

export function createProperties(text: string): Record<string, string> {
  return parsePropertyList(text, 'create');
}

export interface EpochRange {
  readonly lo: Epoch;
  readonly hi: Epoch;
}

/** An epoch as a decimal or hexadecimal number. */
export function epoch(text: string): Epoch {
  const found = epochOf(text);
  if (found === undefined) throw new Error(`failed to parse ${JSON.stringify(text)} as epoch`);
  return found;
}

export function epochRange(text: string): EpochRange {
  const [lo, hi, ...rest] = text.split('-').map(epochOf);
  if (lo !== undefined && hi !== undefined && rest.length === 0) return { lo, hi };
  throw new Error(`failed to parse ${JSON.stringify(text)} as epoch range (expected A-B)`);
}

function epochOf(text: string): Epoch | undefined {
  return /^(0x[0-9a-f]{1,16}|[0-9]{1,20})$/i.test(text) ? BigInt(text) : undefined;
}
