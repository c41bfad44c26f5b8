import { LruMap } from '@daos/gurt';

import type { Context } from '../context.js';
import type { Node } from './node.js';

const KEPT_BYTES_MAX = 16 << 20;
const CHUNKS_MAX = 4096;
/** A larger chunk would delay a small read by more than a second read costs. */
const CHUNK_BYTES_MAX = 64 << 10;
/** Files of up to `CHUNK_BYTES_MAX` that were read ahead: at most 16 MiB. */
const FILES_MAX = 256;
/** Pinned files may take this much, and this share of the inode cache. */
const PINNED_BYTES_MAX = 64 << 20;
const PINNED_NODES_SHARE = 1 / 4;
/** Chunks that may be fetched in a row without a hit. */
const CREDIT_MAX = 256;
/** A hit saves an RPC, which costs about as much as the unneeded bytes of this many chunks. */
const CREDIT_PER_HIT = 4;
/**
 * Without credit, one miss in this many still fetches its chunk, so that a change of the access pattern is noticed. It is prime, because
 * a power of two could meet the last read of a chunk every time.
 */
const PROBE_INTERVAL = 17;
/** Lookups of files that bring their content although none is read, and how many more each read of a small file allows. */
const LOOKUP_CREDIT_MAX = 32;
const LOOKUPS_PER_READ = 2;

interface Chunk {
  readonly buffer: Buffer;
  readonly length: number;
  /** The tick at which its read began. */
  readonly at: number;
}

interface Found {
  readonly length: number;
  readonly hasHoles: boolean;
}

/** Whether a file has content, and so little that it is read ahead. */
export function isSmall({ content: { size } }: Node): boolean {
  return size > 0n && size <= CHUNK_BYTES_MAX;
}

/**
 * The checksum chunks of recent small reads. A target has to read and verify a whole chunk for any part of it, so a read that lies within
 * one fetches all of it, and later reads of that chunk need no RPC. A chunk is valid under the file's lease, until this client stores a change.
 * While reads do not return to their chunks, they fetch only their range.
 */
export class ChunkCache {
  private readonly chunkBytes: number;
  private readonly chunks: LruMap<string, Chunk>;
  /** Whole files by node ID, until they are read to their end. They are valid as chunks are. */
  private readonly files = new LruMap<number, Chunk>(FILES_MAX);
  /** Files that no other displaces; undefined until their content comes. */
  private readonly pinned = new Map<number, Chunk | undefined>();
  private pinnedBytes = 0;
  /** The buffer of the chunk that was evicted last. */
  private spare: Buffer | undefined;
  private credit = CREDIT_MAX;
  private lookupCredit = LOOKUP_CREDIT_MAX;
  private missesWithoutCredit = 0;

  constructor(private readonly context: Pick<Context, 'cache' | 'store'>) {
    const bytes = context.store.checksumChunkBytes ?? 0;
    this.chunkBytes = bytes <= CHUNK_BYTES_MAX ? bytes : 0;
    this.chunks = new LruMap(Math.min(CHUNKS_MAX, Math.floor(KEPT_BYTES_MAX / this.chunkBytes)), (_, { buffer }) => (this.spare = buffer));
  }

  /** Reads a range that lies within the file, whose size is known under its lease. Buffered changes of the range must have been stored. */
  async read(node: Node, into: Buffer, offset: bigint, size: bigint): Promise<Found> {
    const { chunkBytes, context } = this;
    const file = this.fileOf(node);
    if (offset === 0n && size <= CHUNK_BYTES_MAX) this.lookupCredit = Math.min(LOOKUP_CREDIT_MAX, this.lookupCredit + LOOKUPS_PER_READ);
    const end = Number(offset) + into.length;
    if (file && end <= file.length) {
      if (end === file.length) this.files.delete(node.id);
      return { length: file.buffer.copy(into, 0, Number(offset), end), hasHoles: false };
    }
    const skip = chunkBytes > 0 ? Number(offset % BigInt(chunkBytes)) : 0;
    if (skip + into.length > chunkBytes || into.length === chunkBytes) return context.store.read(node.inode, into, offset);
    const start = offset - BigInt(skip);
    const key = `${node.id} ${start}`;
    const kept = this.chunks.get(key);
    if (kept && this.isValid(node, kept.at) && skip + into.length <= kept.length) {
      this.credit = Math.min(CREDIT_MAX, this.credit + CREDIT_PER_HIT);
      return { length: kept.buffer.copy(into, 0, skip, skip + into.length), hasHoles: false };
    }
    if (this.credit > 0) this.credit--;
    else if (++this.missesWithoutCredit % PROBE_INTERVAL !== 0) return context.store.read(node.inode, into, offset);
    const buffer = this.spare ?? Buffer.allocUnsafeSlow(chunkBytes);
    this.spare = undefined;
    const at = context.cache.tick();
    const { length, hasHoles } = await context.store.read(
      node.inode,
      buffer.subarray(0, Math.min(chunkBytes, Number(size - start))),
      start,
    );
    if (!hasHoles && this.isValid(node, at)) this.chunks.set(key, { buffer, length, at });
    else this.spare = buffer;
    return { length: length > skip ? buffer.copy(into, 0, skip, Math.min(length, skip + into.length)) : 0, hasHoles };
  }

  /** Whether `readAhead` would save a later read its RPC. */
  lacksFile(node: Node): boolean {
    return isSmall(node) && !this.hasFile(node);
  }

  hasFile(node: Node): boolean {
    return this.fileOf(node) !== undefined;
  }

  /** Whether so many more files could be pinned, whatever their sizes. */
  canPin(files: number): boolean {
    const filesMax = this.context.cache.nodesMax * PINNED_NODES_SHARE;
    return this.pinned.size + files <= filesMax && this.pinnedBytes + files * CHUNK_BYTES_MAX <= PINNED_BYTES_MAX;
  }

  pin(node: Node): void {
    const file = this.fileOf(node);
    this.files.delete(node.id);
    this.pinned.set(node.id, undefined);
    if (file) this.keep(node, file.buffer, file.at);
  }

  unpin({ id }: Node): void {
    const file = this.pinned.get(id);
    this.pinned.delete(id);
    if (!file) return;
    this.pinnedBytes -= file.length;
    this.files.set(id, file);
  }

  /** Fetches all of small files, whose sizes are known under their leases. */
  async readAhead(nodes: readonly Node[], onError: (error: unknown) => undefined): Promise<void> {
    const { cache, store } = this.context;
    const [at, sizes] = [cache.tick(), nodes.map(({ content }) => Number(content.size))];
    const contents = await store.readSmall?.(nodes.map(({ oid }) => oid)).catch(onError);
    const read = async (node: Node, i: number): Promise<void> => {
      if (contents?.[i]) return this.keep(node, contents[i], at);
      const buffer = Buffer.allocUnsafe(sizes[i] as number);
      const { length, hasHoles } = await store.read(node.inode, buffer, 0n);
      if (!hasHoles) this.keep(node, buffer.subarray(0, length), at);
    };
    await Promise.all(nodes.map((node, i) => read(node, i).catch(onError)));
  }

  /** Whether programs read the small files that they look up. */
  get expectsReads(): boolean {
    return this.lookupCredit > 0;
  }

  fileLookedUp(): void {
    if (this.lookupCredit > 0) this.lookupCredit--;
  }

  /** Takes in a whole file as it was after the tick `at`. It is copied, so that it does not keep a reply alive. */
  keep({ id }: Node, content: Buffer, at: number): void {
    const { length } = content;
    if (length === 0) return;
    if (!this.pinned.has(id)) return this.files.set(id, { buffer: Buffer.from(content), length, at });
    // A part of Node's buffer pool would keep all of its slab.
    const buffer = Buffer.allocUnsafeSlow(length);
    content.copy(buffer);
    this.pinnedBytes += length - (this.pinned.get(id)?.length ?? 0);
    this.pinned.set(id, { buffer, length, at });
  }

  private fileOf(node: Node): Chunk | undefined {
    const file = this.files.peek(node.id) ?? this.pinned.get(node.id);
    return file && this.isValid(node, file.at) ? file : undefined;
  }

  private isValid(node: Node, at: number): boolean {
    return at > node.dataFloor && this.context.cache.isLeased(at, node.lease);
  }
}
