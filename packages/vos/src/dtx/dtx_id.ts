import { DaosError, isUuid, uuidToBytes, type Epoch, type Uuid } from '@daos/common';

/** Identity of a distributed transaction. */
export interface DtxId {
  readonly uuid: Uuid;
  /** Clock value at which its leader began it. */
  readonly hlc: Epoch;
}

const UUID_CHARS = 36;
const HLC_RE = /^(?:0x)?[0-9a-f]{1,16}$/i;

/** `uuid.hlc`, the clock in hexadecimal. */
export function dtxIdText({ uuid, hlc }: DtxId): string {
  return `${uuid}.${hlc.toString(16)}`;
}

/** Reads the text of `dtxIdText`. DER_INVAL for anything else. */
export function dtxIdParse(text: string): DtxId {
  const uuid = text.slice(0, UUID_CHARS);
  const hlc = text.slice(UUID_CHARS + 1);
  if (text[UUID_CHARS] !== '.' || !isUuid(uuid) || !HLC_RE.test(hlc)) {
    throw new DaosError('INVAL', `"${text}" is not a transaction ID: expected UUID.HLC, with the HLC in hexadecimal`);
  }
  return { uuid: uuid.toLowerCase(), hlc: BigInt(/^0x/i.test(hlc) ? hlc : `0x${hlc}`) };
}

export function dtxIdEquals(a: DtxId, b: DtxId): boolean {
  return a.hlc === b.hlc && a.uuid === b.uuid;
}

/** Clients whose UUIDs are kept as bytes: each comes with all of its transactions. */
const CLIENTS_MAX = 4096;
const clients = new Map<Uuid, Uint8Array>();

/** The bytes of the UUID in an id. Shared: they must not be changed. */
export function dtxUuidBytes(uuid: Uuid): Uint8Array {
  let bytes = clients.get(uuid);
  if (!bytes) {
    if (clients.size >= CLIENTS_MAX) clients.clear();
    clients.set(uuid, (bytes = uuidToBytes(uuid)));
  }
  return bytes;
}

/** Words of an id: uuid (4), hlc (2). */
export const DTX_ID_WORDS = 6;

/** Writes the bytes of a UUID as words, for tables that hold many ids. */
export function dtxUuidToWords(uuid: Uint8Array, into: Uint32Array): void {
  for (let i = 0; i < 4; i++) {
    const at = 4 * i;
    into[i] = ((uuid[at] as number) << 24) | ((uuid[at + 1] as number) << 16) | ((uuid[at + 2] as number) << 8) | (uuid[at + 3] as number);
  }
}
