import { constants, existsSync, lstatSync, statSync } from 'node:fs';
import { access, lstat, mkdir, readFile, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { isPoolDirectory, isUuid } from '@daos/common';
import { Fault } from '@daos/control';
import { fileSystemSpace } from '@daos/gurt';

import { FORMER_NAME, hasFormerSuperblock, hasSuperblock } from './superblock.js';

const NAMES_SHOWN_MAX = 5;
/** Unit of `blocks` in the result of `stat`. */
const BLOCK_BYTES = 512n;
const LABEL = 'device';
const LABEL_MAGIC = 'daos-device ';
const LABEL_BYTES_MAX = 128;
/** See `ReplacedData`. */
export const KEPT_NAME = 'daos_replaced';

/** How DAOS recognizes its files in the directory of a tier. */
export interface TierKind {
  /** The entry that proves that the directory is in use as such a tier. It is removed last. */
  readonly mark: string;
  readonly isMarked: (path: string) => boolean | Promise<boolean>;
  /** Entries that only DAOS creates. */
  readonly distinctive: RegExp;
  /** Entries that are DAOS's only in a marked directory, like those of pools. */
  readonly common: RegExp;
}

export const METADATA_TIER: TierKind = {
  mark: FORMER_NAME,
  isMarked: (path) => hasSuperblock(path) || hasFormerSuperblock(path),
  distinctive: /^(superblock(\.(new|tmp|old))?|daos_nvme\.conf(\.(new|tmp))?|control_raft|engine\.pid)$/,
  common: /^((clock|device)(\.new)?|device-\d+|smd\.mdb(-lock)?|kdev|NEWBORNS|ZOMBIES(\..+)?)$/,
};

export const DATA_TIER: TierKind = {
  mark: LABEL,
  isMarked: async (path) => {
    const found = statSync(join(path, LABEL), { throwIfNoEntry: false });
    if (!found?.isFile() || found.size > LABEL_BYTES_MAX) return false;
    return (await readFile(join(path, LABEL), 'latin1')).startsWith(LABEL_MAGIC);
  },
  distinctive: /^device\.new$/,
  common: /^device(-\d+)?$/,
};

/**
 * The directory of one tier. It belongs to the administrator: it can be a mount point or a symbolic link, and its parent need not be
 * writable. So it is never removed or replaced, and neither is an entry that DAOS did not create.
 */
export class TierDirectory {
  /** `neighbors`: the directories of the other tier, which may be inside this one. */
  constructor(
    readonly path: string,
    private readonly kind: TierKind,
    private readonly neighbors: readonly string[] = [],
  ) {}

  get exists(): boolean {
    return statSync(this.path, { throwIfNoEntry: false })?.isDirectory() ?? false;
  }

  async isMarked(): Promise<boolean> {
    return this.exists && (await this.kind.isMarked(this.path));
  }

  /** Fault 105 unless it can become a tier. A directory with other content was most likely named by mistake. */
  async checkFormattable(): Promise<void> {
    const { path, nearest } = this;
    if (!statSync(nearest, { throwIfNoEntry: false })) {
      throw notFormattable(path, `the symbolic link ${nearest} leads nowhere`, 'mount its disk, or create its target');
    }
    if (!statSync(nearest).isDirectory())
      throw notFormattable(path, `${nearest} is a file`, 'specify a directory in the server config file');
    await access(nearest, constants.W_OK).catch(() => {
      throw notFormattable(path, `${nearest} is not writable`, 'create the directory, and make the user of daos_server its owner');
    });
    const { foreign } = await this.entries();
    if (foreign.length === 0 || (await this.isMarked())) return;
    const more = foreign.length > NAMES_SHOWN_MAX ? ` and ${foreign.length - NAMES_SHOWN_MAX} more` : '';
    const names = foreign.slice(0, NAMES_SHOWN_MAX).map((name) => JSON.stringify(name));
    const remedy = 'specify an empty or new directory in the server config file, or move these files elsewhere';
    throw notFormattable(path, `it contains ${names.join(', ')}${more}`, remedy);
  }

  async create(): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
  }

  /** Removes what DAOS has created. After an interruption the directory is still marked. */
  async clear(): Promise<void> {
    for (const name of await this.ownEntries()) await rm(join(this.path, name), { recursive: true, force: true });
  }

  /** What DAOS has created, with the mark last. */
  async ownEntries(): Promise<string[]> {
    const { own } = await this.entries();
    const { mark } = this.kind;
    return own.sort((a, b) => Number(a === mark) - Number(b === mark));
  }

  /** What a format frees, at once or when the rank is refilled. */
  async ownBytes(): Promise<bigint> {
    return usedBytes(this.path, [...(await this.entries()).own, KEPT_NAME]);
  }

  /** Identifies the file system that it is on, or will be. */
  get device(): number {
    return statSync(this.nearest).dev;
  }

  /** The directory, or else its closest ancestor that exists, if only as a link. */
  get nearest(): string {
    let path = this.path;
    while (!existsSync(path) && !isLink(path)) path = dirname(path);
    return path;
  }

  private async entries(): Promise<{ own: string[]; foreign: string[] }> {
    const { path, kind } = this;
    const found = { own: [] as string[], foreign: [] as string[] };
    if (!this.exists) return found;
    const isMarked = await this.isMarked();
    for (const name of (await readdir(path)).sort()) {
      if (name === 'lost+found' || name === KEPT_NAME || this.neighbors.some((other) => `${other}/`.startsWith(`${join(path, name)}/`)))
        continue;
      const entry = join(path, name);
      const isOwn =
        kind.distinctive.test(name) ||
        (isMarked ? kind.common.test(name) || (await isPoolDirectory(entry)) : await isFormatLeftover(entry));
      (isOwn ? found.own : found.foreign).push(name);
    }
    return found;
  }
}

export function notFormattable(path: string, why: string, resolution: string): Fault {
  return new Fault({ domain: 'storage', code: 105, description: `${path} cannot be formatted: ${why}`, resolution });
}

export async function freeBytesAt(path: string): Promise<bigint> {
  return BigInt((await fileSystemSpace(path)).freeBytes);
}

/** A format creates the blob stores before the superblock. A store with a pool has a subdirectory. */
async function isFormatLeftover(path: string): Promise<boolean> {
  if (basename(path) !== 'kdev' || !lstatSync(path).isDirectory()) return false;
  for (const store of await readdir(path, { withFileTypes: true })) {
    if (!store.isDirectory() || !isUuid(store.name)) return false;
    if ((await readdir(join(path, store.name), { withFileTypes: true })).some((entry) => entry.isDirectory())) return false;
  }
  return true;
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink();
  } catch {
    return false;
  }
}

/** An engine may be changing the files. */
async function usedBytes(directory: string, names: readonly string[]): Promise<bigint> {
  let sum = 0n;
  for (const name of names) {
    const path = join(directory, name);
    const found = await lstat(path, { bigint: true }).catch(() => undefined);
    if (found) sum += found.blocks * BLOCK_BYTES;
    if (found?.isDirectory()) sum += await usedBytes(path, await readdir(path).catch(() => []));
  }
  return sum;
}
