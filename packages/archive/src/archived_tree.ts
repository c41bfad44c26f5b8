import { integerKeyValue } from '@daos/client';
import { DaosError, objectIdToString, objectIdType, type Epoch, type ObjectId } from '@daos/common';
import { CHUNK_SIZE_DEFAULT, OTYPE_FILE, decodeInode, sharedName, type Inode } from '@daos/dfs';
import {
  AKEY_INODE,
  AKEY_SYMLINK,
  OTYPE_DIRECTORY,
  ROOT_NAME,
  SUPERBLOCK_DKEY,
  XATTR_PREFIX,
  effectiveTimes,
  isFile,
  isReference,
} from '@daos/dfs/internal';
import { assert, decodeByteText } from '@daos/gurt';

import { NEEDS_ORPHANS, baseIds, resultIds } from './lineage.js';
import {
  superblockOf,
  type ArchiveRecord,
  type ContainerRecord,
  type ExtentsRecord,
  type TimesRecord,
  type ValueRecord,
} from './records.js';

/** Bytes of a file, and where they are. */
export interface ArchivedExtent {
  readonly offset: number;
  readonly length: number;
  /** Counts the archives of the chain from 0. */
  readonly archive: number;
  readonly position: number;
}

export interface ArchivedEntry {
  readonly name: Buffer;
  /** With the times that stat showed. */
  readonly inode: Inode;
  readonly size: number;
  readonly target: Buffer | undefined;
  readonly xattrs: ReadonlyMap<string, Uint8Array>;
  /** Ascending; what is between them is a hole. */
  readonly extents: readonly ArchivedExtent[];
  readonly parent: ArchivedEntry | undefined;
}

/** A directory entry or a chunk. Keys and values are Latin-1, which takes the least memory. */
interface Dkey {
  values?: Map<string, string>;
  times?: Pick<Inode, 'mtimeNs' | 'ctimeNs'>;
  /** Their offsets are relative to the chunk. */
  extents?: ArchivedExtent[];
}

/** The file system in a full archive and its increments. It keeps all metadata in memory, and of file contents only their positions. */
export class ArchivedTree {
  private readonly objects = new Map<string, Map<string, Dkey>>();
  /** Of objects whose times are not in their entries. */
  private readonly epochs = new Map<string, Epoch>();
  private readonly chain: ContainerRecord[] = [];
  private superblock: ObjectId | undefined;

  /** DER_INVAL for an archive without files, or one that does not follow the previous one. */
  add(record: ArchiveRecord, dataOffset: number): void {
    if (record.kind === 'container') this.begin(record);
    else if (record.kind === 'times') this.addTimes(record);
    else if (record.kind === 'epochs') for (const { oid, epoch } of record.objects) this.addEpoch(oid, epoch);
    else if (record.kind === 'single' || record.kind === 'extents') this.addValue(record, dataOffset);
    else if (record.kind === 'punch' && record.dkey) this.objects.get(objectIdToString(record.oid))?.delete(textOf(record.dkey));
    else if (record.kind === 'punch') this.objects.delete(objectIdToString(record.oid));
  }

  root(): ArchivedEntry {
    const root = this.entryOf(this.shared(ROOT_NAME), Buffer.from('.'), undefined);
    if (!root) throw new DaosError('DF_INVAL', 'the archive has no root directory; restore it, and run: daos filesystem fix-root');
    return root;
  }

  /** Sorted by name. DER_DF_INVAL for entries that would lead out of the directory, or into a cycle. */
  *children(directory: ArchivedEntry): Generator<ArchivedEntry> {
    const id = objectIdToString(directory.inode.oid);
    for (let above = directory.parent; above; above = above.parent) {
      if (objectIdToString(above.inode.oid) === id) throw new DaosError('DF_INVAL', 'a directory in the archive contains itself');
    }
    for (const name of [...(this.objects.get(id)?.keys() ?? [])].sort()) {
      const entry = /^\.{0,2}$|[/\0]/.test(name) ? undefined : this.child(directory, bytesOf(name));
      if (!entry) throw new DaosError('DF_INVAL', `the archive has the invalid directory entry ${JSON.stringify(name)}`);
      yield entry;
    }
  }

  child(directory: ArchivedEntry, name: Buffer): ArchivedEntry | undefined {
    const entry = this.entryOf(this.find(directory.inode.oid, name), name, directory);
    return entry && isReference(entry.inode) ? this.entryOf(this.shared(sharedName(entry.inode.oid)), name, directory) : entry;
  }

  private begin(record: ContainerRecord): void {
    const previous = this.chain.at(-1);
    this.superblock = record.snapshot === undefined ? undefined : superblockOf(record.props);
    if (!this.superblock) throw new DaosError('INVAL', 'it has no files, because it is not the backup of a POSIX container');
    const bases = baseIds(record);
    if (previous ? !resultIds(previous).some((id) => bases.includes(id)) : bases.length > 0) {
      const fault = previous ? 'it does not follow the previous archive' : 'it is incremental';
      throw new DaosError('INVAL', `${fault}; give the full backup and then its increments in their order, each with --file`);
    }
    if (previous?.chain?.lineage?.omitsOrphans && !record.chain?.lineage) throw new DaosError('INVAL', NEEDS_ORPHANS);
    this.chain.push(record);
  }

  private addValue(record: ValueRecord, dataOffset: number): void {
    const type = objectIdType(record.oid);
    if (type === OTYPE_FILE && record.kind === 'extents') this.addExtents(record, dataOffset);
    if (type === OTYPE_DIRECTORY) (this.dkeyOf(record).values ??= new Map<string, string>()).set(textOf(record.akey), textOf(record.data));
  }

  private addExtents(record: ExtentsRecord, position: number): void {
    const extents = (this.dkeyOf(record).extents ??= []);
    for (const { idx, nr } of record.recxs) {
      extents.push({ offset: Number(idx), length: Number(nr), archive: this.chain.length - 1, position });
      position += Number(nr);
    }
  }

  private addTimes({ directory, entries }: TimesRecord): void {
    for (const { name, oid, mtimeNs, ctimeNs } of entries) {
      const entry = this.find(directory, name);
      if (entry) entry.times = { mtimeNs, ctimeNs };
      this.epochs.delete(objectIdToString(oid));
    }
  }

  /** A file that was not written since the previous archive keeps its times. */
  private addEpoch(oid: ObjectId, epoch: Epoch): void {
    if (objectIdType(oid) === OTYPE_DIRECTORY || epoch > (this.chain.at(-1)?.chain?.since ?? 0n))
      this.epochs.set(objectIdToString(oid), epoch);
  }

  private entryOf(dkey: Dkey | undefined, name: Buffer, parent: ArchivedEntry | undefined): ArchivedEntry | undefined {
    const [record, target] = [valueOf(dkey, AKEY_INODE), valueOf(dkey, AKEY_SYMLINK)];
    if (!record) return undefined;
    const stored = { ...decodeInode(record), ...dkey?.times };
    const inode = { ...stored, ...effectiveTimes(stored, this.epochs.get(objectIdToString(stored.oid)) ?? 0n) };
    const extents = isFile(inode) ? this.extentsOf(inode) : [];
    const { offset = 0, length = target?.length ?? 0 } = extents.at(-1) ?? {};
    return { name, inode, size: offset + length, target, xattrs: xattrsOf(dkey), extents, parent };
  }

  private extentsOf({ oid, chunkSize }: Inode): ArchivedExtent[] {
    const ofContainer = valueOf(this.shared(SUPERBLOCK_DKEY), Buffer.from('DFS_CHUNK_SIZE'))?.readUInt32LE() ?? 0;
    const chunkBytes = chunkSize || ofContainer || CHUNK_SIZE_DEFAULT;
    const all = [...(this.objects.get(objectIdToString(oid)) ?? [])].flatMap(([dkey, { extents = [] }]) => {
      const start = Number(integerKeyValue(bytesOf(dkey)) - 1n) * chunkBytes;
      return extents.map((extent) => ({ ...extent, offset: start + extent.offset }));
    });
    return all.sort((a, b) => a.offset - b.offset);
  }

  private shared(dkey: Uint8Array): Dkey | undefined {
    assert(this.superblock, 'an archive was added');
    return this.find(this.superblock, dkey);
  }

  private find(oid: ObjectId, dkey: Uint8Array): Dkey | undefined {
    return this.objects.get(objectIdToString(oid))?.get(textOf(dkey));
  }

  private dkeyOf({ oid, dkey }: ValueRecord): Dkey {
    const [id, found] = [objectIdToString(oid), this.find(oid, dkey) ?? {}];
    this.objects.set(id, (this.objects.get(id) ?? new Map<string, Dkey>()).set(textOf(dkey), found));
    return found;
  }
}

function xattrsOf(dkey: Dkey | undefined): Map<string, Uint8Array> {
  const prefix = textOf(XATTR_PREFIX);
  const stored = [...(dkey?.values ?? [])].filter(([akey]) => akey.startsWith(prefix));
  return new Map(stored.map(([akey, value]) => [decodeByteText(bytesOf(akey.slice(prefix.length))), bytesOf(value)]));
}

function valueOf(dkey: Dkey | undefined, akey: Buffer): Buffer | undefined {
  const text = dkey?.values?.get(textOf(akey));
  return text === undefined ? undefined : bytesOf(text);
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}
