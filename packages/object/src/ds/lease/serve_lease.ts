import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, isDaosError, type Epoch, type Iod } from '@daos/common';
import type { VosFetchedIod } from '@daos/vos';

import { LEASED_BYTES_MAX, type ObjLeased, type ObjLeaseIn } from '../../rpc.js';
import { answerOf, type AdmittedRead, type ObjTarget } from '../target.js';
import { compareValues } from '../tx/expect_values.js';
import { contentOf } from '../update.js';
import type { Moment } from './grants.js';

/** Serves OBJ_LEASE. DER_TX_RESTART when the values are not the expected ones. */
export async function serveLease(target: ObjTarget, request: RpcRequest<ObjLeaseIn>): Promise<RpcReply<ObjLeased>> {
  const { input } = request;
  const { head, dkey } = input;
  if (head.dtiHlc === 0n || head.epoch !== 0n)
    throw new DaosError('INVAL', 'a lease request requires a holder and must begin at the current epoch');
  if (request.dataLength > LEASED_BYTES_MAX) throw new DaosError('INVAL', `at most ${LEASED_BYTES_MAX} bytes of values can be leased`);
  const data = await request.data();
  const key = { container: head.container, oid: head.oid, dkey };
  const holder = `${head.dtiClient} ${head.dtiHlc}`;
  return target.read(request, (admitted) => {
    if (input.givesBack) {
      target.leases.takeBack(key, holder);
      return replyOf(admitted);
    }
    const content = contentOf(input, admitted, data);
    const found = readNow(target, admitted, dkey, content.iods);
    if (!found) return replyOf(admitted);
    compareValues(content, found);
    if (admitted.handle.frozenBy) return replyOf(admitted);
    return replyOf(admitted, target.leases.grant(key, holder, lastWritten(found), admitted.epoch));
  });
}

/**
 * Reads as a transaction does, so that nothing older is written afterwards. Undefined when that has to wait, for the disk or for somebody who is
 * undecided: something newer may be there by then.
 */
function readNow(target: ObjTarget, admitted: AdmittedRead, dkey: Uint8Array, iods: readonly Iod[]): VosFetchedIod[] | undefined {
  const { handle, unit: oid, flavours, epoch, dtx } = admitted;
  try {
    const found = handle.container.fetch({ oid, flavours, epoch, flags: 0, dkey, iods, bytesMax: LEASED_BYTES_MAX }, dtx);
    if (!(found instanceof Promise)) return found;
    found.catch(() => undefined);
  } catch (error) {
    if (!isDaosError(error, 'INPROGRESS')) throw error;
    target.readFailed({ pool: handle.poolUuid, container: handle.containerUuid }, error);
  }
  return undefined;
}

function replyOf(admitted: AdmittedRead, granted?: Moment): RpcReply<ObjLeased> {
  return { output: { until: granted?.epoch ?? 0n, ms: granted?.ms ?? 0, ...answerOf(admitted, admitted.epoch) } };
}

function lastWritten(found: readonly VosFetchedIod[]): Epoch {
  return found.flatMap(({ pieces }) => pieces).reduce((last, { epoch }) => (epoch > last ? epoch : last), 0n);
}
