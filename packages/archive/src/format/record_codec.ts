// The records of archives (docs/reference/archive-format.md). Archives are kept for years: a change here needs a new version.
import { f, messageCodec } from '@daos/cart';
import type { PropValue } from '@daos/client';
import { DaosError } from '@daos/common';
import { splitTime } from '@daos/dfs';

import { recordCount, type ArchiveRecord } from '../records.js';

/** A record as it is framed. Only `body` is MessagePack, so that values are never copied by the codec. */
export interface EncodedRecord {
  readonly type: number;
  readonly body: Uint8Array;
  readonly data: Uint8Array;
}

const RecordType = {
  container: 1,
  attribute: 2,
  single: 3,
  extents: 4,
  times: 5,
  end: 6,
  chainedContainer: 7,
  punch: 8,
  epochs: 9,
  identifiedContainer: 10,
} as const;
const CONTAINER_TYPES = { 1: RecordType.container, 2: RecordType.chainedContainer, 3: RecordType.identifiedContainer } as const;

const PROPERTY = f.struct({ name: f.str, number: f.nullable(f.u64), text: f.nullable(f.str), list: f.nullable(f.array(f.str)) });
const KEY = { oid: f.oid, dkey: f.bytes, akey: f.bytes };
/** `seconds` is signed, in two's complement. */
const TIME = f.struct({ seconds: f.u64, nanoseconds: f.u32 });

const DESCRIPTION = { uuid: f.uuid, label: f.nullable(f.str), snapshot: f.nullable(f.u64), props: f.array(PROPERTY) };

const CONTAINER = messageCodec(DESCRIPTION);
const CHAINED = { ...DESCRIPTION, since: f.nullable(f.u64), isKept: f.bool };
const CHAINED_CONTAINER = messageCodec(CHAINED);
const LINEAGE = f.struct({ id: f.str, baseId: f.nullable(f.str), omitsOrphans: f.bool, hold: f.nullable(f.str) });
const IDENTIFIED_CONTAINER = messageCodec({ ...CHAINED, lineage: LINEAGE });
const PUNCH = messageCodec({ oid: f.oid, dkey: f.nullable(f.bytes), isLive: f.bool });
const EPOCHS = messageCodec({ objects: f.array(f.struct({ oid: f.oid, epoch: f.u64 })) });
const ATTRIBUTE = messageCodec({ name: f.str });
const SINGLE = messageCodec(KEY);
const EXTENTS = messageCodec({ ...KEY, recordSize: f.u32, recxs: f.array(f.struct({ idx: f.u64, nr: f.u64 })) });
const TIMES = messageCodec({ directory: f.oid, entries: f.array(f.struct({ name: f.bytes, oid: f.oid, mtime: TIME, ctime: TIME })) });
const END = messageCodec({ objects: f.int, bytes: f.int });

const NO_DATA = new Uint8Array(0);
const NS_PER_SECOND = 1_000_000_000n;

interface StoredProperty {
  readonly name: string;
  readonly number?: bigint | undefined;
  readonly text?: string | undefined;
  readonly list?: readonly string[] | undefined;
}

interface StoredTime {
  readonly seconds: bigint;
  readonly nanoseconds: number;
}

/** The version of the archive that begins with a record. */
export function versionOf(first: ArchiveRecord): keyof typeof CONTAINER_TYPES {
  if (first.kind !== 'container' || !first.chain) return 1;
  return first.chain.lineage ? 3 : 2;
}

export function encodeRecord(record: ArchiveRecord): EncodedRecord {
  const type = record.kind === 'container' ? CONTAINER_TYPES[versionOf(record)] : RecordType[record.kind];
  return { type, body: encodeBody(record), data: 'data' in record ? record.data : NO_DATA };
}

/** Throws a `DaosError` for an unknown type, a malformed body, or data of the wrong length. */
export function decodeRecord({ type, body, data }: EncodedRecord): ArchiveRecord {
  const record = decodeBody(type, body, data);
  const expected = record.kind === 'extents' ? recordCount(record.recxs) * BigInt(record.recordSize) : 'data' in record ? data.length : 0;
  if (BigInt(expected) !== BigInt(data.length)) throw new DaosError('PROTO', `${data.length} bytes of data, expected ${expected}`);
  return record;
}

function encodeBody(record: ArchiveRecord): Uint8Array {
  switch (record.kind) {
    case 'container': {
      const fields = { ...record, props: Object.entries(record.props).map(([name, value]) => encodeProperty(name, value)) };
      if (record.chain?.lineage) return IDENTIFIED_CONTAINER.encode({ ...fields, ...record.chain, lineage: record.chain.lineage });
      return record.chain ? CHAINED_CONTAINER.encode({ ...fields, ...record.chain }) : CONTAINER.encode(fields);
    }
    case 'punch':
      return PUNCH.encode(record);
    case 'epochs':
      return EPOCHS.encode(record);
    case 'attribute':
      return ATTRIBUTE.encode(record);
    case 'single':
      return SINGLE.encode(record);
    case 'extents':
      return EXTENTS.encode(record);
    case 'times':
      return TIMES.encode({
        directory: record.directory,
        entries: record.entries.map(({ name, oid, mtimeNs, ctimeNs }) => ({
          name,
          oid,
          mtime: encodeTime(mtimeNs),
          ctime: encodeTime(ctimeNs),
        })),
      });
    case 'end':
      return END.encode(record);
  }
}

function decodeBody(type: number, body: Uint8Array, data: Uint8Array): ArchiveRecord {
  switch (type) {
    case RecordType.container: {
      const { uuid, label, snapshot, props } = CONTAINER.decode(body);
      return { kind: 'container', uuid, label, snapshot, props: Object.fromEntries(props.map(decodeProperty)) };
    }
    case RecordType.chainedContainer:
    case RecordType.identifiedContainer: {
      const codec = type === RecordType.chainedContainer ? CHAINED_CONTAINER : IDENTIFIED_CONTAINER;
      const { uuid, label, snapshot, props, ...chain } = codec.decode(body);
      return { kind: 'container', uuid, label, snapshot, props: Object.fromEntries(props.map(decodeProperty)), chain };
    }
    case RecordType.punch:
      return { kind: 'punch', ...PUNCH.decode(body) };
    case RecordType.epochs:
      return { kind: 'epochs', ...EPOCHS.decode(body) };
    case RecordType.attribute:
      return { kind: 'attribute', ...ATTRIBUTE.decode(body), data };
    case RecordType.single:
      return { kind: 'single', ...SINGLE.decode(body), data };
    case RecordType.extents:
      return { kind: 'extents', ...EXTENTS.decode(body), data };
    case RecordType.times: {
      const stored = TIMES.decode(body);
      const entries = stored.entries.map(({ name, oid, mtime, ctime }) => ({
        name,
        oid,
        mtimeNs: decodeTime(mtime),
        ctimeNs: decodeTime(ctime),
      }));
      return { kind: 'times', directory: stored.directory, entries };
    }
    case RecordType.end:
      return { kind: 'end', ...END.decode(body) };
    default:
      throw new DaosError('PROTO', `unknown record type ${type}`);
  }
}

function encodeProperty(name: string, value: PropValue['value']): StoredProperty {
  if (typeof value === 'bigint') return { name, number: value };
  return typeof value === 'string' ? { name, text: value } : { name, list: value };
}

function decodeProperty({ name, number, text, list }: StoredProperty): [string, PropValue['value']] {
  const value = number ?? text ?? list;
  if (value === undefined) throw new DaosError('PROTO', `property ${name} has no value`);
  return [name, value];
}

function encodeTime(ns: bigint): StoredTime {
  const { sec, nsec } = splitTime(ns);
  return { seconds: BigInt.asUintN(64, sec), nanoseconds: Number(nsec) };
}

function decodeTime({ seconds, nanoseconds }: StoredTime): bigint {
  return BigInt.asIntN(64, seconds) * NS_PER_SECOND + BigInt(nanoseconds);
}
