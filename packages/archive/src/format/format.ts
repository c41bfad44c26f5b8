// The framing of an archive (docs/reference/archive-format.md). Each frame ends with a digest that also covers the previous digest, so a
// record is verified before it is used, together with its position in the archive.
import { createHash } from 'node:crypto';

import { DaosError, isDaosError } from '@daos/common';

import { decodeRecord, encodeRecord, versionOf, type EncodedRecord } from './record_codec.js';
import type { ArchiveRecord, RecordSink } from '../records.js';

/** As in PNG, the first and last bytes reveal a transfer in text mode. */
const MAGIC = Buffer.from('\x89DAOSARC\r\n\x1a\n', 'latin1');
export const VERSIONS = [1, 2, 3];
const PREAMBLE_BYTES = MAGIC.length + 4;
/** Type (1 byte), length of the body (4), length of the data (4). */
const HEADER_BYTES = 9;
const DIGEST_BYTES = 32;
const BODY_BYTES_MAX = 4 * 1024 * 1024;
/** The largest single value. */
const DATA_BYTES_MAX = 64 * 1024 * 1024;
/** Small frames are collected into writes of this size. */
const WRITE_BYTES = 256 * 1024;

/** Records appear in the order of these numbers. */
const SECTIONS: Readonly<Record<ArchiveRecord['kind'], number>> = {
  container: 0,
  attribute: 1,
  punch: 2,
  single: 3,
  extents: 3,
  times: 4,
  epochs: 4,
  end: 5,
};

/** A sink that writes an archive. `write` is called once at a time, and has received everything when the `end` record resolves. */
export function archiveWriter(write: (bytes: Uint8Array) => Promise<void>): RecordSink {
  let digest: Buffer | undefined;
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  let written = Promise.resolve();
  return (record) => {
    if (!digest) {
      const preamble = Buffer.alloc(PREAMBLE_BYTES);
      preamble.writeUInt32LE(versionOf(record), MAGIC.copy(preamble));
      pending.push(preamble);
      digest = digestOf(pending);
    }
    const { type, body, data } = encodeRecord(record);
    const header = Buffer.alloc(HEADER_BYTES, type);
    header.writeUInt32LE(body.length, 1);
    header.writeUInt32LE(data.length, 5);
    digest = digestOf([digest, header, body, data]);
    pending.push(header, body, data, digest);
    pendingBytes += HEADER_BYTES + body.length + data.length + DIGEST_BYTES;
    if (pendingBytes >= WRITE_BYTES || record.kind === 'end') {
      const parts = pending;
      [pending, pendingBytes] = [[], 0];
      written = written.then(() => write(Buffer.concat(parts)));
    }
    return written;
  };
}

/** `dataOffset`: where the record's data begins in the archive. */
export type ArchiveSink = (record: ArchiveRecord, dataOffset: number) => Promise<void>;

/**
 * Passes the records of an archive to a sink, each after its checksum has been verified, and `end` only if the input ends there. Throws
 * DER_DF_INVAL for input that is not an archive, is truncated or is malformed, DER_DF_INCOMPT for another version, and DER_CSUM for damage.
 */
export async function readArchive(input: AsyncIterable<Uint8Array>, sink: ArchiveSink): Promise<void> {
  const frames = new FrameReader(input[Symbol.asyncIterator]());
  await frames.readPreamble();
  let previous: ArchiveRecord | undefined;
  do {
    const { offset } = frames;
    const record = decodeAt(await frames.readFrame(), offset);
    const isInOrder = previous
      ? record.kind !== 'container' && SECTIONS[record.kind] >= SECTIONS[previous.kind]
      : record.kind === 'container';
    if (!isInOrder) throw malformed(offset, `a record of type "${record.kind}" is out of order`);
    if (record.kind === 'end') await frames.expectEnd();
    await sink(record, frames.offset - DIGEST_BYTES - ('data' in record ? record.data.length : 0));
    previous = record;
  } while (previous.kind !== 'end');
}

class FrameReader {
  /** Bytes consumed so far. */
  offset = 0;
  private unread: Buffer = Buffer.alloc(0);
  private digest: Uint8Array = new Uint8Array(0);

  constructor(private readonly input: AsyncIterator<Uint8Array>) {}

  async readPreamble(): Promise<void> {
    const magic = await this.takeUpTo(MAGIC.length);
    if (magic.length === 0) throw new DaosError('DF_INVAL', 'the archive is empty');
    if (!magic.equals(MAGIC.subarray(0, magic.length))) {
      throw new DaosError('DF_INVAL', 'not a container archive; decompress it first if it is compressed');
    }
    const version = await this.take(PREAMBLE_BYTES - MAGIC.length);
    if (!VERSIONS.includes(version.readUInt32LE())) {
      throw new DaosError(
        'DF_INCOMPT',
        `the archive has version ${version.readUInt32LE()} and this release reads ${VERSIONS.join(', ')}; upgrade daos`,
      );
    }
    this.digest = digestOf([magic, version]);
  }

  async readFrame(): Promise<EncodedRecord> {
    const { offset } = this;
    const damaged = (): DaosError => new DaosError('CSUM', `the archive is damaged in the record at byte ${offset}; use another copy`);
    const header = await this.take(HEADER_BYTES);
    const [bodyBytes, dataBytes] = [header.readUInt32LE(1), header.readUInt32LE(5)];
    if (bodyBytes > BODY_BYTES_MAX || dataBytes > DATA_BYTES_MAX) throw damaged();
    const rest = await this.take(bodyBytes + dataBytes + DIGEST_BYTES);
    const content = rest.subarray(0, -DIGEST_BYTES);
    this.digest = digestOf([this.digest, header, content]);
    if (!rest.subarray(-DIGEST_BYTES).equals(this.digest)) throw damaged();
    return { type: header.readUInt8(0), body: content.subarray(0, bodyBytes), data: content.subarray(bodyBytes) };
  }

  async expectEnd(): Promise<void> {
    const { offset } = this;
    if ((await this.takeUpTo(1)).length > 0) throw malformed(offset, 'data follows the last record');
  }

  private async take(length: number): Promise<Buffer> {
    const bytes = await this.takeUpTo(length);
    if (bytes.length === length) return bytes;
    throw new DaosError('DF_INVAL', `the archive is truncated after ${this.offset} bytes: its backup or its transfer did not complete`);
  }

  /** Returns fewer bytes only at the end of the input. */
  private async takeUpTo(length: number): Promise<Buffer> {
    const parts: Uint8Array[] = [this.unread];
    for (let available = this.unread.length; available < length;) {
      const next = await this.input.next();
      if (next.done === true) break;
      parts.push(next.value);
      available += next.value.length;
    }
    const bytes = parts.length === 1 ? this.unread : Buffer.concat(parts);
    this.unread = bytes.subarray(length);
    this.offset += bytes.length - this.unread.length;
    return bytes.subarray(0, length);
  }
}

function decodeAt(encoded: EncodedRecord, offset: number): ArchiveRecord {
  try {
    return decodeRecord(encoded);
  } catch (error) {
    throw isDaosError(error) ? malformed(offset, error.detail) : error;
  }
}

function malformed(offset: number, reason: string): DaosError {
  return new DaosError('DF_INVAL', `the archive is malformed at byte ${offset}: ${reason}`);
}

function digestOf(parts: readonly Uint8Array[]): Buffer {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
}
