import { readFileSync } from 'node:fs';

import { DaosError } from '@daos/common';
import type { AutoFaulty, DataTier, EngineOptions } from '@daos/engine';

interface Call {
  readonly method?: string;
  readonly params?: Readonly<Record<string, unknown>>;
}

interface Section {
  readonly config?: readonly Call[];
}

interface BdevFile {
  readonly daos_data?: Section;
  readonly subsystems?: readonly Section[];
}

const CHECKSUM_ERRORS_MAX = 2 ** 32 - 1;
const IO_ERRORS_MAX_DEFAULT = 10;

/** What the block-device configuration says: the devices of the data tier, and when one is faulty. DER_INVAL. */
export function bdevConfig(path: string): Pick<EngineOptions, 'dataTier' | 'autoFaulty'> {
  const file = read(path);
  const autoFaulty = autoFaultyOf(file, path);
  return { dataTier: dataTier(file, path), ...(autoFaulty && { autoFaulty }) };
}

function read(path: string): BdevFile | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as BdevFile | null;
  } catch (error) {
    throw new DaosError('INVAL', `block-device configuration ${path}: ${(error as Error).message}`, { cause: error });
  }
}

function dataTier(file: BdevFile | null, path: string): DataTier {
  const sections = Array.isArray(file?.subsystems) ? file.subsystems : [];
  const devices = sections.flatMap(callsOf).filter(({ method }) => method === 'bdev_aio_create');
  const paths = devices.map(({ params }) => params?.['filename']);
  if (paths.length === 0 || !paths.every((name) => typeof name === 'string')) {
    throw new DaosError('INVAL', `block-device configuration ${path} specifies no file or directory (bdev_aio_create)`);
  }
  const {
    class: storageClass,
    direct_io: isDirect,
    other_devices: others,
    link_directory: linkDirectory,
  } = callsOf(file?.daos_data).find(({ method }) => method === 'data_tier')?.params ?? {};
  const otherPaths = Array.isArray(others) ? others.map(String) : [];
  const links = typeof linkDirectory === 'string' ? { linkDirectory } : {};
  return { storageClass: storageClass === 'kdev' ? 'kdev' : 'file', paths, otherPaths, isDirect: isDirect === true, ...links };
}

function autoFaultyOf(file: BdevFile | null, path: string): AutoFaulty | undefined {
  const params = callsOf(file?.daos_data).find(({ method }) => method === 'auto_faulty')?.params;
  if (!params) return undefined;
  const count = (name: string, fallback: number): number => {
    const value = params[name] ?? fallback;
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value;
    throw new DaosError('INVAL', `block-device configuration ${path}: ${name} of auto_faulty is ${String(value)}, not a number of errors`);
  };
  return {
    enable: params['enable'] !== false,
    ioErrorsMax: count('max_io_errs', IO_ERRORS_MAX_DEFAULT),
    checksumErrorsMax: count('max_csum_errs', CHECKSUM_ERRORS_MAX),
  };
}

function callsOf(section: Section | undefined): readonly Call[] {
  return Array.isArray(section?.config) ? section.config : [];
}
