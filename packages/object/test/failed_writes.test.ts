import { DaosError, IodType, pause } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { dcObjUpdate, type DcObject } from '../src/dc/index.js';
import { Cancellations } from '../src/ds/faults/cancellations.js';
import type { ObjHead } from '../src/rpc.js';
import { ScriptedCont } from './fake/scripted_cont.js';

const IOD = { akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] };
const put = (object: DcObject, text: string, options = {}) => dcObjUpdate(object, Buffer.from('d'), [IOD], [Buffer.from(text)], options);

describe('a write that has failed without a reply', () => {
  it('is cancelled at its leader before the next write to the object is sent, and holds up no other object', async () => {
    const abort = new AbortController();
    let acknowledge: (() => void) | undefined;
    const cancelled: bigint[] = [];
    const system = new ScriptedCont(({ data }) => {
      if (data !== 'A') return undefined;
      abort.abort();
      return new DaosError('CANCELED');
    });
    system.onCancel = ({ dtiHlc }) => {
      cancelled.push(dtiHlc);
      return new Promise((resolve) => (acknowledge = resolve));
    };
    const [object, other] = [system.open(), system.open()];
    await expect(put(object, 'A', { signal: abort.signal })).rejects.toMatchObject({ der: 'CANCELED' });
    const next = put(object, 'B');
    await put(other, 'C');
    await until(() => acknowledge !== undefined);
    await pause(0);
    expect(system.of('OBJ_UPDATE').map(({ data }) => data)).toEqual(['A', 'C']);
    acknowledge!();
    await next;
    expect(cancelled).toEqual([system.asked[0]!.head.dtiHlc]);
  });

  it('gets no further try on the target after its cancellation or its deadline', async () => {
    const cancellations = new Cancellations();
    const headOf = (dtiClient: string, dtiHlc: bigint) => ({ dtiClient, dtiHlc }) as ObjHead;
    const refusal = (head: ObjHead, leftMs: number) => cancellations.refusal({ input: { head }, hlc: 1n, timeLeftMs: () => leftMs });
    cancellations.add({ input: { head: headOf('a', 5n) }, hlc: 1n, timeLeftMs: () => 1000 });
    await expect(refusal(headOf('a', 5n), 9000)).rejects.toMatchObject({ der: 'TIMEDOUT' });
    await expect(refusal(headOf('a', 6n), 1)).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect([refusal(headOf('b', 5n), 9000), refusal(headOf('a', 4n), 9000)]).toEqual([undefined, undefined]);
  });
});
