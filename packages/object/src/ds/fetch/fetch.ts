import { performance } from 'node:perf_hooks';

import { DATA_BYTES_MAX, type RpcReply, type RpcRequest } from '@daos/cart';
import { Cond, DaosError, isDaosError, objectIdToString, type Epoch, type Iod, type Checksummer } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { VosFetch, VosFetchedIod, VosLoan } from '@daos/vos';

import { checksummerOf } from '../../checksum.js';
import { iodRecords } from '../../chunks.js';
import { ObjFlag, type ObjFetchOut, type ObjUpdateIn } from '../../rpc.js';
import { dataOf, fetchedIodReply } from './fetch_reply.js';
import { iodsOf, verifyKeys } from '../iods.js';
import { refuseIfPunched } from '../punched.js';
import { answerOf, type AdmittedRead, type ObjTarget } from '../target.js';

type FetchRequest = Pick<RpcRequest<ObjUpdateIn>, 'input' | 'hlc' | 'peer'>;
type FetchReply = RpcReply<ObjFetchOut>;

/** A fetch as VOS takes it, with what its reply needs. */
interface Fetching extends VosFetch {
  readonly loans: VosLoan[];
  readonly target: ObjTarget;
  readonly request: FetchRequest;
  readonly admitted: AdmittedRead;
  readonly checksummer: Checksummer | undefined;
  readonly startMs: number;
}

const FETCH_CONDITIONS = Cond.DKEY_FETCH | Cond.AKEY_FETCH | Cond.PER_AKEY;
/** A key's first bytes are enough to find it. */
const LOGGED_KEY_BYTES = 64;
const log = getLogger('object');

/** Serves OBJ_FETCH: data, sizes only, existence only, or a client's report of corruption. */
export function serveFetch(target: ObjTarget, request: FetchRequest): FetchReply | Promise<FetchReply> {
  return target.read(request, fetchAdmitted);
}

function fetchAdmitted(admitted: AdmittedRead, request: FetchRequest, target: ObjTarget): FetchReply | Promise<FetchReply> {
  const { input } = request;
  const { head, dkey } = input;
  if ((head.flags & ObjFlag.CSUM_REPORT) !== 0) return corruptionReported(target, request, admitted);
  if ((head.apiFlags & ~FETCH_CONDITIONS) !== 0) throw new DaosError('INVAL', 'invalid flags for a fetch');
  const iods = iodsOf(input, admitted);
  const checksummer = checksummerOf(admitted.handle);
  if (checksummer && input.checksumType !== 0) verifyKeys(input, checksummer);
  const fetch: Fetching = {
    oid: admitted.unit,
    flavours: admitted.flavours,
    epoch: admitted.epoch,
    flags: head.apiFlags,
    dkey,
    iods,
    sizeOnly: (head.flags & (ObjFlag.EMPTY_SGL | ObjFlag.CHECK_EXISTENCE)) !== 0,
    bytesMax: DATA_BYTES_MAX,
    loans: [],
    onFileIo: target.metrics.fileRead,
    target,
    request,
    admitted,
    checksummer,
    startMs: performance.now(),
  };
  let found: VosFetchedIod[] | Promise<VosFetchedIod[]>;
  try {
    found = admitted.handle.container.fetch(fetch, admitted.dtx);
  } catch (error) {
    return fail(fetch, error);
  }
  return found instanceof Promise ? replyLater(fetch, found) : reply(fetch, found);
}

async function replyLater(fetch: Fetching, coming: Promise<VosFetchedIod[]>): Promise<FetchReply> {
  let found: VosFetchedIod[];
  try {
    found = await coming;
  } catch (error) {
    return fail(fetch, error);
  }
  return reply(fetch, found);
}

function fail({ target, request, loans }: Fetching, error: unknown): never {
  giveBack(loans);
  if (isDaosError(error, 'CSUM')) target.onSuspect?.(request.input.head, request.input.dkey);
  throw error;
}

function reply({ target, request, admitted, iods, sizeOnly, loans, checksummer, startMs }: Fetching, list: VosFetchedIod[]): FetchReply {
  const { flags } = request.input.head;
  const data = dataOf(list);
  let bytes = 0;
  for (const { length } of data) bytes += length;
  target.metrics.stage('vos_fetch', bytes, startMs);
  try {
    if ((flags & ObjFlag.TAKES_PARTS) === 0) checkWhole(list);
    if ((flags & ObjFlag.OF_THIS_EPOCH) !== 0) checkEpoch(list, iods, admitted.epoch);
    if ((flags & ObjFlag.UNLESS_PUNCHED) !== 0 && !hasAllRecords(list, iods)) refuseIfPunched(admitted, request.input.head);
    const out = list.map((found, i) => {
      const iod = iods[i];
      if (!iod) throw new DaosError('IO', 'more results than descriptors');
      return fetchedIodReply(iod, found, sizeOnly ? undefined : checksummer);
    });
    const output = fetchOut(admitted, out, checksummer !== undefined);
    return loans.length > 0 ? { output, data, onSent: () => giveBack(loans) } : { output, data };
  } catch (error) {
    giveBack(loans);
    if (isDaosError(error, 'CSUM')) reportCorruption(target, request, 'stored data does not match its checksums', error);
    throw error;
  }
}

function hasAllRecords(list: readonly VosFetchedIod[], iods: readonly Iod[]): boolean {
  return list.every(({ pieces }, i) => pieces.reduce((sum, { recx }) => sum + recx.nr, 0n) === BigInt(iodRecords(iods[i] as Iod)));
}

/** DER_FETCH_AGAIN unless all records are there, as they were written at an epoch. */
function checkEpoch(list: readonly VosFetchedIod[], iods: readonly Iod[], epoch: Epoch): void {
  const isWhole = hasAllRecords(list, iods) && list.every(({ pieces }) => pieces.every((piece) => piece.epoch === epoch));
  if (!isWhole) throw new DaosError('FETCH_AGAIN', `the data written at epoch ${epoch} has since been overwritten`);
}

/** Parts are nothing to clients that know of none. */
function checkWhole(list: readonly VosFetchedIod[]): void {
  for (const { wholeSize } of list) {
    if (wholeSize !== undefined)
      throw new DaosError('NOTSUPPORTED', 'the value is split over several shards: this client is too old to read it');
  }
}

function giveBack(loans: readonly VosLoan[]): void {
  for (const loan of loans) loan.release();
}

function fetchOut(admitted: AdmittedRead, iods: ObjFetchOut['iods'], withChecksums: boolean): ObjFetchOut {
  const kind = withChecksums ? admitted.handle.checksum : undefined;
  // a spread of the answer would take longer than all else here
  const { mapVersion, epoch, enqueueId } = answerOf(admitted, admitted.epoch);
  return {
    mapVersion,
    epoch,
    enqueueId,
    checksumType: kind?.type ?? 0,
    checksumChunk: kind?.chunkBytes ?? 0,
    iods,
  };
}

/** A client's report reads nothing: it is there to be noticed. */
function corruptionReported(target: ObjTarget, request: FetchRequest, admitted: AdmittedRead): FetchReply {
  reportCorruption(target, request, 'a client found corrupted data from this target');
  return { output: fetchOut(admitted, [], false) };
}

function reportCorruption(target: ObjTarget, request: FetchRequest, what: string, error?: DaosError): void {
  const {
    peer,
    input: { head, dkey },
  } = request;
  const oid = objectIdToString(head.oid);
  target.onSuspect?.(head, dkey);
  target.corruptions.run(`${head.container}/${oid}/${what}`, (suppressed) => {
    log.error(what, {
      peer,
      target: target.xs.target,
      container: head.container,
      oid,
      suppressed,
      dkey: Buffer.from(dkey.subarray(0, LOGGED_KEY_BYTES)).toString('hex'),
      ...(error && { error: error.detail }),
    });
  });
}
