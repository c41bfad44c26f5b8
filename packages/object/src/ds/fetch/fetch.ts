import { DATA_BYTES_MAX, type RpcReply, type RpcRequest } from '@daos/cart';
import { Cond, DaosError, isDaosError, objectIdToString, type Epoch, type Iod } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { VosFetchedIod, VosLoan } from '@daos/vos';

import { iodRecords } from '../../chunks.js';
import { ObjFlag, type ObjFetchOut, type ObjUpdateIn } from '../../rpc.js';
import { fetchedIodReply, fetchedIodSizes } from './fetch_reply.js';
import { iodsOf, verifyKeys } from '../iods.js';
import { answerOf, checksummerFor, type AdmittedRead, type ObjTarget } from '../target.js';

type FetchRequest = Pick<RpcRequest<ObjUpdateIn>, 'input' | 'hlc' | 'peer'>;
type FetchReply = RpcReply<ObjFetchOut>;

const FETCH_CONDITIONS = Cond.DKEY_FETCH | Cond.AKEY_FETCH | Cond.PER_AKEY;
/** A key's first bytes are enough to find it. */
const LOGGED_KEY_BYTES = 64;
const log = getLogger('object');

/** Serves OBJ_FETCH: data, sizes only, existence only, or a client's report of corruption. */
export function serveFetch(target: ObjTarget, request: FetchRequest): FetchReply | Promise<FetchReply> {
  const { input } = request;
  const { head } = input;
  return target.read(request, (admitted) => {
    if ((head.flags & ObjFlag.CSUM_REPORT) !== 0) return corruptionReported(target, request, admitted);
    if ((head.apiFlags & ~FETCH_CONDITIONS) !== 0) throw new DaosError('INVAL', 'invalid flags for a fetch');
    const iods = iodsOf(input, admitted);
    const checksummer = checksummerFor(admitted);
    if (checksummer && input.checksumType !== 0) verifyKeys(input, checksummer);
    const sizeOnly = (head.flags & (ObjFlag.EMPTY_SGL | ObjFlag.CHECK_EXISTENCE)) !== 0;
    const startMs = performance.now();
    const loans: VosLoan[] = [];
    const failed = (error: unknown): never => {
      giveBack(loans);
      if (isDaosError(error, 'CSUM')) target.onSuspect?.(head, input.dkey);
      throw error;
    };
    let found: VosFetchedIod[] | Promise<VosFetchedIod[]>;
    try {
      found = admitted.handle.container.fetch(
        {
          oid: admitted.unit,
          flavours: admitted.flavours,
          epoch: admitted.epoch,
          flags: head.apiFlags,
          dkey: input.dkey,
          iods,
          sizeOnly,
          bytesMax: DATA_BYTES_MAX,
          loans,
          onFileIo: target.metrics.fileRead,
        },
        admitted.dtx,
      );
    } catch (error) {
      return failed(error);
    }
    const reply = (list: VosFetchedIod[]): FetchReply => {
      target.metrics.stage('vos_fetch', bytesFound(list), startMs);
      const data: Uint8Array[] = [];
      try {
        if ((head.flags & ObjFlag.TAKES_PARTS) === 0) checkWhole(list);
        if ((head.flags & ObjFlag.OF_THIS_EPOCH) !== 0) checkEpoch(list, iods, admitted.epoch);
        const out = list.map((one, i) => {
          const iod = iods[i];
          if (!iod) throw new DaosError('IO', 'more results than descriptors');
          return sizeOnly ? fetchedIodSizes(iod, one) : fetchedIodReply(iod, one, checksummer, data);
        });
        const output = fetchOut(admitted, out, checksummer !== undefined);
        return loans.length > 0 ? { output, data, onSent: () => giveBack(loans) } : { output, data };
      } catch (error) {
        giveBack(loans);
        if (isDaosError(error, 'CSUM')) reportCorruption(target, request, 'stored data does not match its checksums', error);
        throw error;
      }
    };
    return found instanceof Promise ? found.then(reply, failed) : reply(found);
  });
}

/** DER_FETCH_AGAIN unless all records are there, as they were written at an epoch. */
function checkEpoch(list: readonly VosFetchedIod[], iods: readonly Iod[], epoch: Epoch): void {
  const isWhole = list.every(({ pieces }, i) => {
    const records = pieces.reduce((sum, { recx }) => sum + recx.nr, 0n);
    return pieces.every((piece) => piece.epoch === epoch) && records === BigInt(iodRecords(iods[i] as Iod));
  });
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

function bytesFound(list: readonly VosFetchedIod[]): number {
  let bytes = 0;
  for (const { pieces } of list) for (const { data } of pieces) bytes += data.length;
  return bytes;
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
