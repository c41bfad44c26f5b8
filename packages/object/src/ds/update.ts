import { performance } from 'node:perf_hooks';

import type { RpcReply } from '@daos/cart';
import { Cond, DaosError, type Epoch, type UnitOid } from '@daos/common';
import type { QuotaCharge } from '@daos/container/ds';
import type { DtxHandle, KeyFlavours, VosObjects, VosUpdate } from '@daos/vos';

import type { ModifiedPart } from './lease/grants.js';
import type { ObjAnswer, ObjUpdateIn, ObjValuesIn } from '../rpc.js';
import { IncomingValues } from './incoming_values.js';
import { checksumsOf, iodsOf, valuesOf } from './iods.js';
import { Charge, awaitAllowance, isSuperblock } from './quota.js';
import { spaceFlagsOf } from './space_wait.js';
import { answerOf, type Admitted, type ObjPart, type ObjTarget } from './target.js';
import { verifyValues, type ObjContent } from './verify_values.js';
import { inAllShards, type ObjWrite, type WriteTask, type WriteMessage } from './write.js';

const CONDITIONS = Cond.DKEY_INSERT | Cond.DKEY_UPDATE | Cond.AKEY_INSERT | Cond.AKEY_UPDATE | Cond.PER_AKEY;

/**
 * Serves an update, and replies when it is durable. An update that waits for nothing is executed in the turn of its admission. After each
 * wait it is admitted again, because its handle may have been closed.
 */
export async function serveUpdate(target: ObjTarget, write: ObjWrite<ObjUpdateIn>): Promise<RpcReply<ObjAnswer>> {
  const { request } = write;
  const { input } = request;
  const { head } = input;
  const admitting = target.admitWrite(head);
  let admitted = admitting instanceof Promise ? await admitting : admitting;
  if ((head.apiFlags & ~CONDITIONS) !== 0) throw new DaosError('INVAL', 'invalid flags for an update');
  let incoming: IncomingValues | undefined;
  const incomingOf = (data: Uint8Array): IncomingValues =>
    (incoming ??= new IncomingValues(target, admitted, input, contentOf(input, admitted, data)));
  try {
    let data = request.data((buffer, bytes) => incomingOf(buffer).received(bytes));
    let content: ObjContent;
    if (data instanceof Promise) {
      const startMs = performance.now();
      data = await data;
      target.metrics.stage('bulk_update', data.length, startMs);
      content = await incomingOf(data).complete();
      admitted = await target.admitWrite(head);
    } else {
      content = contentOf(input, admitted, data);
      const verifying = verifyValues(target, admitted, content);
      if (verifying) {
        await verifying;
        admitted = await target.admitWrite(head);
      }
    }
    const { handle, unit: oid, flavours } = admitted;
    const charge = handle.allowance?.isLimited
      ? new Charge(
          request,
          handle.container,
          [{ oid, flavours, dkey: input.dkey, iods: content.iods }],
          data.length,
          isSuperblock(head.oid),
        )
      : undefined;
    const waiting = charge && awaitAllowance(target, admitted, head, charge);
    if (waiting) admitted = await waiting;
    return await write.run(new UpdateTask(target, write, admitted, content, data, charge));
  } finally {
    incoming?.release();
  }
}

class UpdateTask implements WriteTask<ObjUpdateIn> {
  readonly container: VosObjects;
  readonly unit: UnitOid;
  readonly modifies: readonly ModifiedPart[];
  readonly modificationCount: number;
  private readonly startMs = performance.now();

  constructor(
    private readonly target: ObjTarget,
    private readonly write: ObjWrite<ObjUpdateIn>,
    private readonly admitted: Admitted,
    private readonly content: ObjContent,
    private readonly data: Uint8Array,
    private readonly quota: QuotaCharge | undefined,
  ) {
    this.container = admitted.handle.container;
    this.unit = admitted.unit;
    this.modifies = [{ oid: admitted.unit.oid, dkey: write.request.input.dkey }];
    this.modificationCount = write.shards.length;
  }

  charge(): Promise<never> | undefined {
    return this.quota && this.admitted.handle.allowance?.refusal(this.quota);
  }

  make(dtx: DtxHandle): Promise<void> {
    const { target, write, admitted, content } = this;
    const { head, dkey } = write.request.input;
    const spaceFlags = spaceFlagsOf(head);
    return inAllShards(write.shards, admitted.unit, head.apiFlags, dtx, (oid, conditions) =>
      this.container.update(vosUpdateOf(target, oid, admitted.flavours, dkey, content, conditions | spaceFlags, dtx.epoch), dtx),
    );
  }

  messageFor(): WriteMessage<ObjUpdateIn> {
    return { input: unconditional(this.write.request.input), data: this.data.length > 0 ? [this.data] : [] };
  }

  answer(epoch: Epoch): RpcReply<ObjAnswer> {
    this.target.metrics.stage('vos_update', this.data.length, this.startMs);
    return { output: answerOf(this.admitted, epoch) };
  }
}

export function vosUpdateOf(
  { metrics: { fileWritten: onFileIo } }: ObjTarget,
  oid: UnitOid,
  flavours: KeyFlavours,
  dkey: Uint8Array,
  { iods, values, checksums, intake }: ObjContent,
  flags: number,
  epoch: Epoch,
): VosUpdate {
  // a spread would make objects that the runtime cannot tell to be alike: each property of them is looked for then
  return checksums
    ? { oid, flavours, epoch, flags, dkey, iods, values, onFileIo, intake, checksums }
    : { oid, flavours, epoch, flags, dkey, iods, values, onFileIo, intake };
}

/** What an update writes. Throws DER_INVAL, DER_IO_INVAL or DER_CSUM for one that no client library would send. */
export function contentOf(input: ObjValuesIn, admitted: Pick<Admitted, 'handle'> & ObjPart, data: Uint8Array): ObjContent {
  const iods = iodsOf(input, admitted);
  if (iods.length === 0) throw new DaosError('INVAL', 'an update needs at least one value');
  const checksums = checksumsOf(input, iods, admitted);
  const values = valuesOf(iods, data);
  return checksums ? { iods, values, checksums } : { iods, values };
}

/** The leader alone judges conditions. */
function unconditional(input: ObjUpdateIn): ObjUpdateIn {
  if (!input.iods.some(({ flags }) => flags !== 0)) return input;
  return { ...input, iods: input.iods.map((iod) => ({ ...iod, flags: 0 })) };
}
