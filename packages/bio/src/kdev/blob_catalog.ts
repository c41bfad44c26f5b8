import { readFile, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { DaosError } from '@daos/common';

import { blobMapSalvage, type BlobPlace } from './blob_map.js';

/** Listings of a directory whose maps keep being renamed and deleted. */
const LISTINGS_MAX = 1000;

/** The second copy of a map, without its units. No extents: the blob was given up as lost, at this generation. */
export interface CatalogEntry extends BlobPlace {
  /** The path of the map within its store. */
  readonly name: string;
  /** Of the map's file. It survives a rename, and changes with the extents. */
  readonly fileId: string;
}

/** All blobs of a store. Maps are renamed and deleted without its knowledge, so `refresh` comes before any use. An intact map overrules it. */
export class BlobCatalog {
  /** Paths of the maps that `refresh` could neither read nor give up. While there is one, the free space is not known. */
  unknown: readonly string[] = [];

  constructor(
    private readonly root: string,
    public entries: readonly CatalogEntry[],
    /** Of the store. */
    private readonly generation: number,
    /** False when a release without catalogs has allocated since it was written. */
    private readonly isCurrent: boolean,
  ) {}

  find(name: string): CatalogEntry | undefined {
    return this.entries.find((entry) => entry.name === name);
  }

  /** Whether it has the map as it is now. */
  async has(name: string): Promise<boolean> {
    return this.isCurrent && this.find(name)?.fileId === (await this.fileIdOf(name));
  }

  /** After a map has been written. */
  async set(name: string, { generation, extents }: BlobPlace): Promise<void> {
    const entry = { name, fileId: await this.fileIdOf(name), generation, extents };
    this.entries = [...this.entries.filter((other) => other.name !== name), entry];
  }

  /**
   * Follows the directory, and returns its subdirectories. It reads only the maps that it does not know, or that are `isClosed`.
   * A closed blob whose extents are in neither copy is given up. Any other may be in use, and is `unknown`.
   */
  async refresh(isClosed: (name: string) => boolean = () => false): Promise<string[]> {
    for (let listing = 0; listing < LISTINGS_MAX; listing++) {
      const { files, directories } = await listBelow(this.root);
      const entries = await this.entriesOf(files, isClosed).catch(ignoreMissing);
      if (!entries || (await listBelow(this.root)).files.join() !== files.join()) continue;
      const known = new Set(entries.map(({ name }) => name));
      this.entries = entries;
      this.unknown = files.filter((name) => !known.has(name)).map((name) => join(this.root, name));
      return directories.map((name) => join(this.root, name));
    }
    throw new DaosError('AGAIN', `the blob maps in ${this.root} keep changing: try again`);
  }

  private async entriesOf(names: readonly string[], isClosed: (name: string) => boolean): Promise<CatalogEntry[]> {
    const byName = new Map(this.entries.map((entry) => [entry.name, entry]));
    const files = await Promise.all(names.map(async (name) => ({ name, fileId: await this.fileIdOf(name) })));
    const entries: CatalogEntry[] = [];
    for (const { name, fileId } of files) {
      const known = byName.get(name);
      const isUnchanged = this.isCurrent && known?.fileId === fileId && known.extents.length > 0 && !isClosed(name);
      const place = isUnchanged ? known : await this.placeOf(name, this.copyOf(name, fileId, names), isClosed(name));
      if (place) entries.push({ name, fileId, generation: place.generation, extents: place.extents });
    }
    return entries;
  }

  private async placeOf(name: string, copy: BlobPlace | undefined, isClosed: boolean): Promise<BlobPlace | undefined> {
    const path = join(this.root, name);
    const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EIO' || !copy) throw error;
    });
    const stored = bytes ? blobMapSalvage(bytes) : undefined;
    // a lost map must not return when its space may have been reused
    const isReused = copy?.extents.length === 0 && copy.generation < this.generation && stored && stored.generation <= copy.generation;
    return isReused ? copy : (stored ?? copy ?? (isClosed ? { generation: this.generation, extents: [] } : undefined));
  }

  /** In a restored directory all files are new. A name then identifies a map, unless another one may have been renamed to it. */
  private copyOf(name: string, fileId: string, names: readonly string[]): CatalogEntry | undefined {
    const sameFile = this.entries.find((entry) => entry.fileId === fileId);
    if (sameFile || !this.isCurrent) return sameFile;
    const siblings = this.entries.filter((entry) => dirname(entry.name) === dirname(name));
    return siblings.every((entry) => names.includes(entry.name)) ? this.find(name) : undefined;
  }

  /** Inode numbers are reused. Without birth times, any change makes a file a new one. */
  private async fileIdOf(name: string): Promise<string> {
    const { ino, birthtimeNs, ctimeNs } = await stat(join(this.root, name), { bigint: true });
    return `${ino}@${birthtimeNs || ctimeNs}`;
  }
}

/** The files of all subdirectories, and all directories with the root last, relative to it. */
async function listBelow(root: string): Promise<{ files: string[]; directories: string[] }> {
  const [files, directories] = [[] as string[], ['']];
  for (const directory of directories) {
    for (const entry of (await readdir(join(root, directory), { withFileTypes: true }).catch(ignoreMissing)) ?? []) {
      if (entry.isDirectory()) directories.push(join(directory, entry.name));
      else if (entry.isFile() && directory !== '') files.push(join(directory, entry.name));
    }
  }
  return { files: files.sort(), directories: directories.reverse() };
}

export function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
  throw error;
}
