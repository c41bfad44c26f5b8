import { constants } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

import { DaosError, type Epoch } from '@daos/common';
import { syncFolder } from '@daos/gurt';
import { reserveBlocks } from '@daos/native/internal';

/** The progress of this storage, and the last known progress of its peers. */
export interface Marks {
  readonly own: Epoch;
  readonly peers: ReadonlyMap<number, Epoch>;
}

const VERSION = 1;
const HEADER_BYTES = 20;
const PEER_BYTES = 12;
const COPIES = [0, 1];

/**
 * The files `mark.0` and `mark.1`, which are overwritten in turn, so that a crash tears only one. Little-endian: the CRC-32 of
 * the rest, the version and the number of peers (u32 each), the own mark (u64), then each peer's number (u32) and mark (u64).
 */
export class MarkFile {
  private next = 0;
  private readonly linked = new Set<number>();

  constructor(private readonly dir: string) {}

  /** The newer intact copy; mark 0 without one. DER_DF_INCOMPT for an unknown version. */
  async read(): Promise<Marks> {
    const [first, second] = await Promise.all(COPIES.map((copy) => this.readCopy(copy)));
    const isSecondNewer = (second?.own ?? -1n) > (first?.own ?? -1n);
    this.next = isSecondNewer ? 0 : 1;
    return (isSecondNewer ? second : first) ?? { own: 0n, peers: new Map() };
  }

  /** One call at a time. */
  async write({ own, peers }: Marks): Promise<void> {
    const bytes = Buffer.alloc(HEADER_BYTES + PEER_BYTES * peers.size);
    bytes.writeUInt32LE(VERSION, 4);
    bytes.writeUInt32LE(peers.size, 8);
    let at = bytes.writeBigUInt64LE(own, 12);
    for (const [rank, mark] of peers) at = bytes.writeBigUInt64LE(mark, bytes.writeUInt32LE(rank, at));
    bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
    const file = await open(this.path(this.next), constants.O_WRONLY | constants.O_CREAT);
    try {
      if (!this.linked.has(this.next)) await reserveBlocks(file.fd, bytes.length);
      await file.writeFile(bytes);
      await file.datasync();
    } finally {
      await file.close();
    }
    if (!this.linked.has(this.next)) await syncFolder(this.dir);
    this.linked.add(this.next);
    this.next = 1 - this.next;
  }

  private async readCopy(copy: number): Promise<Marks | undefined> {
    const bytes = await readFile(this.path(copy)).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    });
    if (!bytes || bytes.length < HEADER_BYTES) return undefined;
    const end = HEADER_BYTES + PEER_BYTES * bytes.readUInt32LE(8);
    if (end > bytes.length || crc32(bytes.subarray(4, end)) !== bytes.readUInt32LE(0)) return undefined;
    const version = bytes.readUInt32LE(4);
    if (version !== VERSION)
      throw new DaosError('DF_INCOMPT', `${this.path(copy)} has version ${version}; this release supports ${VERSION}`);
    const peers = new Map<number, Epoch>();
    for (let at = HEADER_BYTES; at < end; at += PEER_BYTES) peers.set(bytes.readUInt32LE(at), bytes.readBigUInt64LE(at + 4));
    return { own: bytes.readBigUInt64LE(12), peers };
  }

  private path(copy: number): string {
    return join(this.dir, `mark.${copy}`);
  }
}
