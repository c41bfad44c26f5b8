import { Cond, DaosError, IodType, ObjectType, objectIdEncode, uuidGenerate, type DerName, type Epoch, type ObjectId } from '@daos/common';

import {
  OBJ_REPLICATED_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE,
  OBJ_CPD,
  OBJ_FETCH,
  OBJ_PUNCH_DKEYS,
  OBJ_UPDATE,
  ObjFlag,
  TX_TARGETS_MAX,
  TxOpKind,
  type ObjCpdIn,
  type ObjHead,
  type ObjIod,
  type ObjTxOp,
} from '../src/rpc.js';
import { VosTargets } from './fake/vos_targets.js';

const TARGETS = 3;
const CLIENT = uuidGenerate();
const NO_OBJECT = { hi: 0n, lo: 0n };
const NO_DATA = new Uint8Array(0);

/** An operation on `key` of the test's object, whose shard with the number of a target is there. */
interface Op {
  readonly kind: TxOpKind;
  readonly at: readonly number[];
  readonly key?: string;
  readonly value?: string;
}
const write = (key: string, value: string, ...at: number[]): Op => ({ kind: TxOpKind.UPDATE, key, value, at });
const read = (key: string, ...at: number[]): Op => ({ kind: TxOpKind.READ, key, at });
const expects = (key: string, value: string, ...at: number[]): Op => ({ kind: TxOpKind.EXPECT, key, value, at });
const punchObject = (...at: number[]): Op => ({ kind: TxOpKind.PUNCH_OBJECT, at });

function iodOf(size: number): ObjIod {
  return { akey: Buffer.from('akey'), type: IodType.SINGLE, size, recxs: [], flags: 0, akeyChecksum: undefined, checksums: undefined };
}

describe('a transaction', () => {
  let system: VosTargets;
  let oid: ObjectId;
  let nextObject = 1n;
  /** As of when the test has read all. */
  let readEpoch: Epoch;

  beforeAll(async () => {
    system = await VosTargets.create(TARGETS);
  });
  beforeEach(() => {
    system.onCall = () => undefined;
    system.canWrite = true;
    oid = objectIdEncode({ hi: 0n, lo: nextObject++ }, ObjectType.MULTI_HASHED, 1, 1);
  });
  afterAll(() => system.remove());

  const clock = (): Epoch => BigInt(Date.now() - Date.UTC(2021, 0, 1)) * 16_000_000n + nextObject++;
  const head = (parts: Partial<ObjHead> = {}): ObjHead => ({
    ...system.place,
    mapVersion: 1,
    flags: 0,
    dtiClient: CLIENT,
    dtiHlc: 0n,
    oid,
    shard: 0,
    layoutVersion: 2,
    epoch: 0n,
    apiFlags: 0,
    enqueueId: 0,
    ...parts,
  });

  function request(ops: readonly Op[], parts: Partial<ObjHead> = {}, change: Partial<ObjCpdIn> = {}): [ObjCpdIn, Buffer] {
    const writers = ops.filter(({ kind }) => kind !== TxOpKind.READ && kind !== TxOpKind.EXPECT);
    const targets = [...new Set([...writers, ...ops].flatMap(({ at }) => at))];
    const txOps = ops.map(({ kind, key, value, at }): ObjTxOp => ({
      kind,
      oid,
      places: at.flatMap((target) => [targets.indexOf(target), target]),
      dkey: key === undefined ? undefined : Buffer.from(key),
      dkeyChecksum: undefined,
      iods: key === undefined ? [] : [iodOf(value?.length ?? 0)],
      isExistence: false,
      dataBytes: value?.length ?? 0,
    }));
    const input = {
      head: head({ oid: NO_OBJECT, dtiHlc: clock(), ...parts }),
      participants: targets.flatMap((target) => [0, target, 0]),
      readEpoch,
      checksumType: 0,
      checksumChunk: 0,
      ops: txOps,
      ...change,
    };
    return [input, Buffer.from(ops.map(({ value = '' }) => value).join(''))];
  }

  async function send([input, data]: [ObjCpdIn, Buffer], flags = 0): Promise<Epoch> {
    const { output } = await system.call(input.participants[1] ?? 0, OBJ_CPD.lead, { ...input, head: { ...input.head, flags } }, data);
    return output.epoch;
  }
  const commit = (...ops: Op[]): Promise<Epoch> => send(request(ops));
  const refusal = (call: Promise<unknown>): Promise<DaosError['der']> =>
    call.then(
      () => {
        throw new Error('it was not refused');
      },
      (error: DaosError) => error.der,
    );

  async function get(target: number, key: string, shard = target, parts: Partial<ObjHead> = {}): Promise<string> {
    const input = {
      head: head({ shard, ...parts }),
      dkey: Buffer.from(key),
      dkeyChecksum: undefined,
      checksumType: 0,
      checksumChunk: 0,
      iods: [iodOf(0)],
    };
    for (;;) {
      try {
        const { data = [] } = await system.call(target, OBJ_FETCH, input, NO_DATA);
        return Buffer.concat(data).toString();
      } catch (error) {
        // the target has not heard yet that what it has prepared counts
        if ((error as DaosError).der !== 'INPROGRESS') throw error;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }
  const all = (key: string): Promise<string[]> => Promise.all(Array.from({ length: TARGETS }, (_, target) => get(target, key)));

  /** A plain update on one target. */
  async function put(target: number, key: string, value: string, flags = 0, dtiHlc = clock()): Promise<Epoch> {
    const input = {
      head: head({ shard: target, dtiHlc, flags }),
      dkey: Buffer.from(key),
      dkeyChecksum: undefined,
      checksumType: 0,
      checksumChunk: 0,
      iods: [iodOf(value.length)],
    };
    return (await system.call(target, OBJ_UPDATE, input, Buffer.from(value))).output.epoch;
  }

  /** All targets have the same clock, and know it from each other's messages. */
  async function now(): Promise<Epoch> {
    const epochs = await Promise.all(Array.from({ length: TARGETS }, (_, target) => put(target, 'clock', 'tick')));
    return epochs.reduce((a, b) => (a > b ? a : b));
  }

  beforeEach(async () => {
    readEpoch = await now();
  });

  it('makes all of its modifications on all of its targets', async () => {
    await commit(write('a', 'first', 0, 1), write('b', 'second', 2), write('a', 'third', 1));
    expect([await all('a'), await all('b')]).toEqual([
      ['first', 'third', ''],
      ['', '', 'second'],
    ]);
  });

  it('makes none of them when something that it has read has changed, wherever that is', async () => {
    await put(1, 'seen', 'old');
    readEpoch = await now();
    await commit(read('seen', 1), write('a', 'value', 0));
    await put(1, 'seen', 'new');
    for (const ops of [[write('a', 'other', 0), read('seen', 1)], [write('a', 'other', 1), read('seen', 1)], [read('seen', 1)]]) {
      expect(await refusal(commit(...ops))).toBe('TX_RESTART');
    }
    expect(await all('a')).toEqual(['value', '', '']);
    readEpoch = await now();
    await commit(read('seen', 1), write('a', 'other', 0));
    expect(await get(0, 'a')).toBe('other');
  });

  it('makes none of them unless the values are there that it expects', async () => {
    await put(1, 'seen', 'value');
    await commit(expects('seen', 'value', 1), expects('missing', '', 1), write('a', 'one', 0));
    expect(await refusal(commit(expects('seen', 'other', 1), write('a', 'two', 0)))).toBe('TX_RESTART');
    expect(await refusal(commit(expects('seen', '', 1), write('a', 'two', 0)))).toBe('TX_RESTART');
    expect(await refusal(commit(expects('missing', 'value', 1), write('a', 'two', 0)))).toBe('TX_RESTART');
    expect(await all('a')).toEqual(['one', '', '']);
  });

  it.each(['IO', 'NOSPACE'] as const)('leaves nothing anywhere when one target fails with DER_%s', async (der) => {
    await commit(write('a', 'old', 0, 1, 2));
    system.onCall = (name, to) => {
      if (name === OBJ_CPD.tgt.name && to === 2) throw new DaosError(der, 'as the test wants');
    };
    expect(await refusal(commit(write('a', 'new', 0, 1, 2), write('b', 'new', 1)))).toBe(der);
    expect([await all('a'), await all('b')]).toEqual([
      ['old', 'old', 'old'],
      ['', '', ''],
    ]);
    for (let target = 0; target < TARGETS; target++) expect(system.at(target).container.query().dtxActive).toBe(0);
  });

  it('punches an object on all of its targets, or on none', async () => {
    await commit(write('a', 'old', 0, 1, 2), write('b', 'old', 0, 1, 2));
    system.onCall = (name, to) => {
      if (name === OBJ_CPD.tgt.name && to === 1) throw new DaosError('IO', 'as the test wants');
    };
    expect(await refusal(commit(punchObject(0, 1, 2)))).toBe('IO');
    expect([await all('a'), await all('b')]).toEqual([
      ['old', 'old', 'old'],
      ['old', 'old', 'old'],
    ]);
    system.onCall = () => undefined;
    await commit(punchObject(0, 1, 2), write('b', 'new', 1));
    expect([await all('a'), await all('b')]).toEqual([
      ['', '', ''],
      ['', 'new', ''],
    ]);
  });

  it('is made once when its reply is lost and it is sent again, and never over something newer', async () => {
    const sent = request([write('a', 'first', 0, 1), read('seen', 2)]);
    const epoch = await send(sent);
    await put(0, 'a', 'newer');
    await put(2, 'seen', 'changed since');
    // it counts, so that what was read has changed afterwards is no matter
    expect(await send(sent, ObjFlag.RESEND)).toBe(epoch);
    await system.restart();
    expect(await send(sent, ObjFlag.RESEND)).toBe(epoch);
    expect(await all('a')).toEqual(['newer', 'first', '']);
  });

  it('makes a plain read on its leader wait for the decision, which a snapshot may already depend on', async () => {
    await put(0, 'a', 'old');
    readEpoch = await now();
    const held = new Promise<() => void>((resolveHeld) => {
      system.onCall = (name) => (name === OBJ_CPD.tgt.name ? new Promise<void>((release) => resolveHeld(release)) : undefined);
    });
    const committing = commit(write('a', 'new', 0), write('b', 'new', 1));
    const release = await held;
    const reading = get(0, 'a');
    await put(0, 'unrelated', 'value');
    release();
    await committing;
    expect(await reading).toBe('new');
  });

  it('is made once when it is sent again while another target is at it', async () => {
    const sent = request([write('a', 'first', 0, 1)]);
    let release = (): void => undefined;
    system.onCall = (name) =>
      name === OBJ_CPD.tgt.name
        ? new Promise((resolve) => {
            release = resolve;
          })
        : undefined;
    const first = send(sent);
    while (system.at(0).container.query().dtxActive === 0) await new Promise(setImmediate);
    expect(await refusal(send(sent, ObjFlag.RESEND))).toBe('INPROGRESS');
    system.onCall = () => undefined;
    release();
    const epoch = await first;
    expect(await send(sent, ObjFlag.RESEND)).toBe(epoch);
    expect(await all('a')).toEqual(['first', 'first', '']);
  });

  it('sees all that was there when it began, and not what has come since, whichever target has chosen its epoch', async () => {
    await put(0, 'a', 'old');
    const written = await put(0, 'a', 'new');
    const second = 16_000_000_000n;
    expect(await refusal(get(0, 'a', 0, { epoch: written - 1n, dtiHlc: written + 1n }))).toBe('TX_RESTART');
    expect(await get(0, 'a', 0, { epoch: written - 1n, dtiHlc: written - second })).toBe('old');
  });

  it('that only reads leaves nothing behind, and needs no right to write', async () => {
    const known = (): number[] =>
      Array.from({ length: TARGETS }, (_, target) => {
        const { dtxActive, dtxCommitted } = system.at(target).container.query();
        return dtxActive + dtxCommitted;
      });
    const before = known();
    system.canWrite = false;
    await commit(read('a', 0), read('b', 1), expects('c', '', 2));
    expect(known()).toEqual(before);
    expect(await refusal(commit(read('a', 0), write('b', 'value', 1)))).toBe('NO_PERM');
  });

  it('hinders nobody when it has ended', async () => {
    await commit(read('seen', 0, 1, 2), write('a', 'value', 0));
    for (let target = 0; target < TARGETS; target++) {
      await put(target, 'seen', 'mine');
      await put(target, 'a', 'mine');
    }
    expect([await all('seen'), await all('a')]).toEqual([
      ['mine', 'mine', 'mine'],
      ['mine', 'mine', 'mine'],
    ]);
  });

  it('of many that add to the same value, none is lost', async () => {
    const CLIENTS = 8;
    await commit(write('sum', '0', 0, 1));
    const add = async (target: number): Promise<void> => {
      for (;;) {
        const since = await now();
        try {
          // as a client reads in a transaction: nobody writes anything older from then on
          const before = await get(target, 'sum', target, { epoch: since, dtiHlc: since });
          await send(request([read('sum', 0, 1), write('sum', String(Number(before) + 1), 0, 1)], {}, { readEpoch: since }));
          return;
        } catch (error) {
          if (!['TX_RESTART', 'INPROGRESS'].includes((error as DaosError).der)) throw error;
        }
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, (_, i) => add(i % 2)));
    await now();
    expect((await all('sum')).slice(0, 2)).toEqual([String(CLIENTS), String(CLIENTS)]);
  });

  it.each<[string, DerName, (input: ObjCpdIn) => Partial<ObjCpdIn>]>([
    ['does not name this target first', 'PROTO', ({ participants }) => ({ participants: [0, 1, 0, ...participants] })],
    ['names half a target', 'PROTO', ({ participants }) => ({ participants: [...participants, 0] })],
    [
      'has too many targets',
      'INVAL',
      ({ participants }) => ({ participants: [...participants, ...new Array<number>(3 * TX_TARGETS_MAX).fill(0)] }),
    ],
    ['names a target that has nothing to do', 'INVAL', ({ participants }) => ({ participants: [...participants, 0, 2, 0] })],
    ['has an operation without places', 'INVAL', ({ ops }) => ({ ops: ops.map((op) => ({ ...op, places: [] })) })],
    ['has an operation at a place that is none', 'INVAL', ({ ops }) => ({ ops: ops.map((op) => ({ ...op, places: [7, 0] })) })],
    ['has an operation that is none', 'INVAL', ({ ops }) => ({ ops: ops.map((op) => ({ ...op, kind: 9 as TxOpKind })) })],
    ['has an update without its dkey', 'INVAL', ({ ops }) => ({ ops: ops.map((op) => ({ ...op, dkey: undefined })) })],
    ['has fewer data than its operations', 'IO_INVAL', ({ ops }) => ({ ops: ops.map((op) => ({ ...op, dataBytes: 50 })) })],
    ['has no id', 'INVAL', ({ head: own }) => ({ head: { ...own, dtiHlc: 0n } })],
    ['chooses its epoch', 'NOSYS', ({ head: own }) => ({ head: { ...own, epoch: 5n } })],
  ])('that %s is refused', async (_what, der, change) => {
    const [input, data] = request([write('a', 'value', 0, 1)]);
    expect(await refusal(system.call(0, OBJ_CPD.lead, { ...input, ...change(input) }, data))).toBe(der);
    expect(await all('a')).toEqual(['', '', '']);
  });

  it('takes orders from servers only', async () => {
    const [input, data] = request([write('a', 'value', 0, 1)]);
    expect(await refusal(system.call(1, OBJ_CPD.tgt, { ...input, head: { ...input.head, epoch: readEpoch } }, data))).toBe('NO_PERM');
  });

  describe('of one modification', () => {
    it('is made once, however often it is sent, also over a restart, and never over something newer', async () => {
      const dtiHlc = clock();
      const epoch = await put(0, 'a', 'first', 0, dtiHlc);
      await put(0, 'a', 'newer');
      expect(await put(0, 'a', 'first', ObjFlag.RESEND, dtiHlc)).toBe(epoch);
      await system.restart();
      expect(await put(0, 'a', 'first', ObjFlag.RESEND, dtiHlc)).toBe(epoch);
      expect(await get(0, 'a')).toBe('newer');
    });

    it('with a condition gives the same answer when it is sent again', async () => {
      await put(0, 'a', 'value');
      const input = { head: head({ dtiHlc: clock(), apiFlags: Cond.PUNCH }), dkey: Buffer.from('a') };
      const punched = await system.call(0, OBJ_PUNCH_DKEYS, input, NO_DATA);
      const again = await system.call(0, OBJ_PUNCH_DKEYS, { ...input, head: { ...input.head, flags: ObjFlag.RESEND } }, NO_DATA);
      expect(again.output.epoch).toBe(punched.output.epoch);
    });

    it('is made in both shards where a target holds two of a group', async () => {
      const shards = [
        [0, 0, 7],
        [0, 1, 1],
        [0, 1, 2],
      ];
      const input = { head: head({ dtiHlc: clock(), shard: 7 }), dkey: Buffer.from('a'), participants: shards.flat() };
      const values = { dkeyChecksum: undefined, checksumType: 0, checksumChunk: 0, iods: [iodOf(5)] };
      await system.call(0, OBJ_REPLICATED_UPDATE.lead, { ...input, ...values }, Buffer.from('value'));
      const everywhere = (): Promise<string[]> => Promise.all(shards.map(([, target = 0, shard]) => get(target, 'a', shard)));
      expect(await everywhere()).toEqual(['value', 'value', 'value']);
      await system.call(0, OBJ_REPLICATED_PUNCH_DKEYS.lead, { ...input, head: { ...input.head, dtiHlc: clock() } }, NO_DATA);
      expect(await everywhere()).toEqual(['', '', '']);
    });

    it.each([
      ['an update', 'lacks', Cond.DKEY_UPDATE, 'new'],
      ['a punch', 'lacks', Cond.PUNCH, ''],
      ['an insert', 'has', Cond.DKEY_INSERT, 'new'],
    ])('ignores for the condition of %s that a second shard of its leader %s the key', async (_, has, apiFlags, expected) => {
      const [own, filling] = [0, 1];
      const [dkey, participants] = [Buffer.from('a'), [0, 0, own, 0, 0, filling]];
      const values = { dkey, dkeyChecksum: undefined, checksumType: 0, checksumChunk: 0, iods: [iodOf(3)] };
      const earlier = head({ dtiHlc: clock(), shard: has === 'has' ? filling : own });
      await system.call(0, OBJ_UPDATE, { head: earlier, ...values }, Buffer.from('old'));
      const input = { head: head({ dtiHlc: clock(), shard: own, apiFlags }), dkey, participants };
      if (expected) await system.call(0, OBJ_REPLICATED_UPDATE.lead, { ...input, ...values }, Buffer.from(expected));
      else await system.call(0, OBJ_REPLICATED_PUNCH_DKEYS.lead, input, NO_DATA);
      expect([await get(0, 'a', own), await get(0, 'a', filling)]).toEqual([expected, expected]);
    });

    it('on several replicas is made once on each, also when one did not hear of the first sending', async () => {
      const input = {
        head: head({ dtiHlc: clock() }),
        dkey: Buffer.from('a'),
        dkeyChecksum: undefined,
        checksumType: 0,
        checksumChunk: 0,
        iods: [iodOf(5)],
        participants: [0, 0, 0, 0, 1, 1, 0, 2, 2],
      };
      const update = (flags: number) =>
        system.call(0, OBJ_REPLICATED_UPDATE.lead, { ...input, head: { ...input.head, flags } }, Buffer.from('value'));
      system.onCall = (name, to) => {
        if (to === 2 && name !== 'DTX_CHECK') throw new DaosError('UNREACH', 'as the test wants');
      };
      expect(await refusal(update(0))).toBe('TIMEDOUT');
      system.onCall = () => undefined;
      let answer: DaosError['der'] | Epoch = 'INPROGRESS';
      while (answer === 'INPROGRESS')
        answer = await update(ObjFlag.RESEND).then(
          ({ output }) => output.epoch,
          (error: DaosError) => error.der,
        );
      expect(typeof answer).toBe('bigint');
      await now();
      expect(await all('a')).toEqual(['value', 'value', 'value']);
    });
  });
});
