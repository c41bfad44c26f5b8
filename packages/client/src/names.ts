import { ClassHint, DaosError, ObjectType, type ObjectId } from '@daos/common';

import type { Container, NamedObject, NamedOptions } from './container/container_types.js';
import type { ArrayObject, KvObject, OpOptions, Transaction } from './types.js';

/** Allocated ids never have 0 as their lower half. */
const TABLE_OID: ObjectId = { hi: 2n, lo: 0n };
const ENTRY_BYTES = 64;
const KINDS = ['kv', 'array'] as const;
const CHUNK_BYTES = 1_048_576;

/** The names of a container's objects: a key-value store whose id follows from the container. An entry is that of DAOS's Python containers. */
export class ContainerNames {
  readonly tableOid: ObjectId;
  private readonly table: KvObject;

  constructor(private readonly container: Container) {
    // One group of targets: the id stays the same when the pool grows.
    this.tableOid = container.generateOid(TABLE_OID, ObjectType.KV_HASHED, { hints: ClassHint.SHARDS_TINY });
    this.table = container.kvOpen(this.tableOid);
  }

  async kv(name: string, options: NamedOptions): Promise<KvObject> {
    const found = await this.find(name, 'kv', options);
    if (found) return this.container.kvOpen(found);
    const oid = await this.claim(name, 'kv', options, async () => (await this.container.kvCreate(options)).oid);
    return this.container.kvOpen(oid);
  }

  async array(name: string, { cellSize, chunkSize, ...options }: NamedOptions & ArrayWish): Promise<ArrayObject> {
    const size = cellSize ?? 1;
    const shape = { cellSize: size, chunkSize: chunkSize ?? Math.max(1, Math.floor(CHUNK_BYTES / size)) };
    const oid =
      (await this.find(name, 'array', options)) ??
      (await this.claim(name, 'array', options, async (tx) => (await this.container.arrayCreate({ ...options, ...shape, tx })).oid));
    const array = await this.container.arrayOpen(oid);
    if (cellSize === undefined || array.cellSize === cellSize) return array;
    throw new DaosError('INVAL', `the cell size of ${this.place(name)} is ${array.cellSize} bytes, not ${cellSize}`);
  }

  async *list(options: OpOptions): AsyncGenerator<NamedObject> {
    for await (const key of this.table.keys(options)) {
      const entry = await this.table.get(key, options);
      if (entry) yield { name: Buffer.from(key).toString(), ...decodeEntry(entry) };
    }
  }

  async destroy(name: string, options: OpOptions): Promise<void> {
    await this.container.runTx(async (tx) => {
      const found = await this.table.get(name, { tx });
      if (!found) throw new DaosError('NONEXIST', `${this.place(name)} does not exist`);
      await this.container.objOpen(decodeEntry(found).oid).punch(tx);
      await this.table.remove(name, { tx });
    }, options);
  }

  private async find(name: string, kind: NamedObject['kind'], options: OpOptions & { create?: boolean; tx?: Transaction }) {
    const entry = await this.table.get(name, options);
    if (!entry) {
      if (options.create !== false && this.container.writable) return undefined;
      throw new DaosError('NONEXIST', `${this.place(name)} does not exist`);
    }
    const found = decodeEntry(entry);
    if (found.kind !== kind) throw new DaosError('INVAL', `${this.place(name)} is of type "${found.kind}", not "${kind}"`);
    return found.oid;
  }

  /** Of two who make an object of that name one gets its own, and the other the same. */
  private claim(
    name: string,
    kind: NamedObject['kind'],
    { signal, timeoutMs }: OpOptions,
    make: (tx: Transaction) => Promise<ObjectId>,
  ): Promise<ObjectId> {
    const body = async (tx: Transaction): Promise<ObjectId> => {
      const found = await this.find(name, kind, { tx });
      if (found) return found;
      const oid = await make(tx);
      await this.table.put(name, encodeEntry(oid, kind), { tx });
      return oid;
    };
    return this.container.runTx(body, { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) });
  }

  private place(name: string): string {
    return `"${name}" in container ${this.container.label ?? this.container.uuid}`;
  }
}

interface ArrayWish {
  readonly cellSize?: number;
  readonly chunkSize?: number;
}

/** An entry of the table, for an object that has been given another ID. */
export function withNamedOid(entry: Uint8Array, replace: (oid: ObjectId) => ObjectId): Buffer {
  const { oid, kind } = decodeEntry(entry);
  return encodeEntry(replace(oid), kind);
}

function encodeEntry({ hi, lo }: ObjectId, kind: NamedObject['kind']): Buffer {
  const entry = Buffer.alloc(ENTRY_BYTES);
  entry.writeBigUInt64LE(lo, 0);
  entry.writeBigUInt64LE(hi, 8);
  entry.writeUInt32LE(KINDS.indexOf(kind), 16);
  return entry;
}

function decodeEntry(data: Uint8Array): Omit<NamedObject, 'name'> {
  const entry = Buffer.from(data.buffer, data.byteOffset, data.length);
  const kind = entry.length === ENTRY_BYTES ? KINDS[entry.readUInt32LE(16)] : undefined;
  if (!kind) throw new DaosError('DF_INVAL', 'an entry in the index of named objects is corrupt');
  return { kind, oid: { lo: entry.readBigUInt64LE(0), hi: entry.readBigUInt64LE(8) } };
}
