import type { Container, PropValues, Tx } from '@daos/client';
import { withNamedOid } from '@daos/client/internal';
import {
  ClassHint,
  objectClassById,
  objectIdClassId,
  objectIdEquals,
  objectIdParse,
  objectIdToString,
  objectIdType,
  type Epoch,
  type ObjectId,
} from '@daos/common';
import { OTYPE_FILE, dfsMount, sharedName } from '@daos/dfs';
import {
  AKEY_INODE,
  AnnotationOffset,
  CustodyKind,
  CustodyOffset,
  InodeOffset,
  OTYPE_DIRECTORY,
  ROOT_NAME,
  SUPERBLOCK_DKEY,
  TreeView,
  Xattr,
  decodeOid,
  encodeOid,
  hintOf,
  isHistoryName,
  isReference,
  sharedIdOf,
  xattrKey,
} from '@daos/dfs/internal';

import { superblockOf, type ObjectRecord, type Progress, type PunchRecord, type ValueRecord } from '../records.js';
import type { Translation } from './importer.js';

const AKEY_ANNOTATION = xattrKey(Xattr.annotation);
const AKEY_MARK = xattrKey(Xattr.mark);
const OID_BYTES = 16;

/** What a copy with more redundancy could not keep. */
export interface Uncarried {
  /** IDs of objects that have neither a path nor a name, and whose class is too weak. */
  readonly objects: Set<string>;
  /** Names of default classes that were reset, because they are too weak. */
  readonly classes: Set<string>;
}

interface Source {
  readonly container: Container;
  /** All that are copied. An object has the same new ID in each. */
  readonly snapshots: readonly Epoch[];
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/**
 * Copies into a container with a higher `rd_fac`. An object's class is part of its ID, so files, directories and named objects get new IDs,
 * which replace the old ones in inodes and in the table of names. Only its application could do that for any other object.
 */
export class MoreRedundancy implements Translation {
  props: PropValues = {};
  /** By the old ID. */
  private readonly ids = new Map<string, ObjectId>();
  /** The dkeys of the superblock's object that are copied, by the old dkey. */
  private readonly sharedKeys = new Map<string, Buffer>([ROOT_NAME, SUPERBLOCK_DKEY].map((key) => [key.toString(), key]));
  private superblock: ObjectId | undefined;

  private constructor(
    private readonly source: Source,
    private readonly copy: Container,
    private readonly factor: number,
    private readonly uncarried: Uncarried,
  ) {}

  /** Chooses all new IDs, and keeps them in memory. */
  static async plan(source: Source, copy: Container, uncarried: Uncarried): Promise<Translation> {
    const { container, snapshots } = source;
    const plan = new MoreRedundancy(source, copy, (await copy.query()).redundancyFactor, uncarried);
    const props = Object.fromEntries((await container.getProps(['layout_type', 'root_oids'])).map(({ name, value }) => [name, value]));
    const [superblock, roots] = [superblockOf(props), props['root_oids']];
    for (const snapshot of snapshots) {
      await plan.addNamed(container.txOpenSnap(snapshot));
      if (superblock) await plan.addFiles(superblock, snapshot);
    }
    if (typeof roots === 'object') plan.props = { root_oids: roots.map((text) => objectIdToString(plan.newId(objectIdParse(text)))) };
    return plan;
  }

  apply(record: ObjectRecord): ObjectRecord | undefined {
    if (record.kind === 'epochs') {
      const objects = record.objects.filter(({ oid }) => this.isCarried(oid));
      return { ...record, objects: objects.map(({ oid, epoch }) => ({ oid: this.newId(oid), epoch })) };
    }
    if (record.kind !== 'times') return record.kind === 'punch' ? this.punch(record) : this.value(record);
    const { directory } = record;
    const entries = record.entries.flatMap((entry) => {
      const name = this.newKey(directory, entry.name);
      return name ? { ...entry, oid: this.newId(entry.oid), name } : [];
    });
    return this.isCarried(directory) && entries.length > 0 ? { ...record, directory: this.newId(directory), entries } : undefined;
  }

  private async addNamed(tx: Tx): Promise<void> {
    const { container, signal } = this.source;
    const table = container.kvOpen(container.namesOid, { mode: 'ro' });
    this.ids.set(objectIdToString(container.namesOid), this.copy.namesOid);
    for await (const name of table.keys({ tx, signal })) {
      const entry = await table.get(name, { tx, signal });
      if (entry) withNamedOid(entry, (oid) => this.assign(oid, oid, 0));
    }
  }

  private async addFiles(superblock: ObjectId, snapshot: Epoch): Promise<void> {
    const { container, signal, progress } = this.source;
    await using mount = await dfsMount(container, { snapshot });
    const { hints } = mount.fs.superblock;
    this.superblock = superblock;
    this.assign(superblock, superblock, 0);
    // With IDs of the copy's own, its files are bounded.
    const lo = await (this.copy.allocFileOids?.() ?? this.copy.allocOids(1));
    await new TreeView(container, container.txOpenSnap(snapshot), signal, progress).walk(superblock, ({ directory, name, inode }) => {
      if (isReference(inode)) return;
      const { oid } = inode;
      const [isRoot, isFile] = [name.equals(ROOT_NAME), objectIdType(oid) === OTYPE_FILE];
      const isWide = !isFile && (objectClassById(objectIdClassId(oid))?.groupCount ?? 1) > 1;
      const id = this.assign(oid, isRoot ? oid : { hi: BigInt(this.ids.size), lo }, isWide ? ClassHint.SHARDS_MAX : hintOf(hints, isFile));
      if (isRoot || !objectIdEquals(directory, superblock)) return;
      this.ids.set(objectIdToString(sharedIdOf(oid)), sharedIdOf(id));
      this.sharedKeys.set(name.toString(), isHistoryName(name) ? name : sharedName(sharedIdOf(id)));
    });
  }

  private assign(old: ObjectId, user: ObjectId, hints: number): ObjectId {
    const known = this.ids.get(objectIdToString(old));
    if (known) return known;
    const classId = objectIdClassId(old);
    const oid = this.copy.generateOid(user, objectIdType(old), this.suffices(classId) ? { class: classId } : { hints });
    this.ids.set(objectIdToString(old), oid);
    return oid;
  }

  private punch(record: PunchRecord): PunchRecord | undefined {
    if (!this.isCarried(record.oid)) return undefined;
    const oid = this.newId(record.oid);
    if (!record.dkey) return { ...record, oid };
    const dkey = this.newKey(record.oid, record.dkey);
    return dkey && { ...record, oid, dkey };
  }

  private value(record: ValueRecord): ValueRecord | undefined {
    const oid = this.ids.get(objectIdToString(record.oid));
    if (oid) {
      const dkey = this.newKey(record.oid, record.dkey);
      return dkey && { ...record, oid, dkey, data: this.newData(record) };
    }
    if (this.suffices(objectIdClassId(record.oid))) return record;
    this.uncarried.objects.add(objectIdToString(record.oid));
    return undefined;
  }

  private newData({ oid, dkey, akey, data }: ValueRecord): Uint8Array {
    if (objectIdEquals(oid, this.source.container.namesOid)) return withNamedOid(data, (old) => this.newId(old));
    if (objectIdType(oid) !== OTYPE_DIRECTORY) return data;
    const bytes = Buffer.from(data);
    const replaceId = (offset: number): void => bytes.set(encodeOid(this.newId(decodeOid(bytes, offset))), offset);
    if (AKEY_INODE.equals(akey) && bytes.length > InodeOffset.HLC) {
      replaceId(InodeOffset.OID);
      this.resetWeakClass(bytes, InodeOffset.CLASS);
    }
    if (AKEY_ANNOTATION.equals(akey) && bytes.length >= AnnotationOffset.PAYLOAD) replaceId(AnnotationOffset.OID);
    const isCustody = bytes[CustodyOffset.KIND] === CustodyKind.HELD && bytes.length === CustodyOffset.HOLDER + OID_BYTES;
    if (isCustody && AKEY_MARK.equals(akey)) replaceId(CustodyOffset.HOLDER);
    if (SUPERBLOCK_DKEY.equals(dkey) && /^DFS_\w*OBJ_CLASS$/.test(Buffer.from(akey).toString())) this.resetWeakClass(bytes, 0);
    return bytes;
  }

  private resetWeakClass(bytes: Buffer, offset: number): void {
    const classId = bytes.readUInt32LE(offset);
    if (classId === 0 || this.suffices(classId)) return;
    this.uncarried.classes.add(objectClassById(classId)?.name ?? String(classId));
    bytes.writeUInt32LE(0, offset);
  }

  private newKey(object: ObjectId, dkey: Uint8Array): Uint8Array | undefined {
    return this.superblock && objectIdEquals(object, this.superblock) ? this.sharedKeys.get(Buffer.from(dkey).toString()) : dkey;
  }

  private newId(old: ObjectId): ObjectId {
    return this.ids.get(objectIdToString(old)) ?? old;
  }

  private isCarried(old: ObjectId): boolean {
    return this.ids.has(objectIdToString(old)) || this.suffices(objectIdClassId(old));
  }

  private suffices(classId: number): boolean {
    return (objectClassById(classId)?.allowedFailures ?? 0) >= this.factor;
  }
}
