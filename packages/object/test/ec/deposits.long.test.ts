import { randomBytes } from 'node:crypto';

import { DaosError, IodType } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';

import { dcObjFetch, dcObjOpen, dcObjUpdate, dcObjVerify, dcTxRun, type DcObject } from '../../src/dc/index.js';
import { Deposits } from '../../src/ds/tx/deposits.js';
import type { ObjHead } from '../../src/rpc.js';
import { EcSystem } from './ec_system.js';

const CELL = 16 * 1024;
const DKEY = Buffer.from('dkey');
const iodOf = (idx: number, nr: number) => ({
  akey: Buffer.from('akey'),
  type: IodType.ARRAY,
  size: 1,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const write = (obj: DcObject, data: Buffer, idx = 0, options = {}) => dcObjUpdate(obj, DKEY, [iodOf(idx, data.length)], [data], options);
const holds = async (obj: DcObject, data: Buffer, idx = 0) =>
  data.equals((await dcObjFetch(obj, DKEY, [iodOf(idx, data.length)]))[0]?.data as Uint8Array);

describe('a large erasure-coded write', () => {
  let system: EcSystem;
  let sent: { name: string; to: number; bytes: number }[];
  let onCall: (name: string, to: number) => void | Promise<void>;
  beforeEach(async () => {
    system = await EcSystem.start(5);
    system.targets.checksum = undefined;
    Object.assign(system.cont, { checksum: undefined });
    sent = [];
    onCall = () => undefined;
    system.targets.onCall = (name, to, bytes = 0) => {
      sent.push({ name, to, bytes });
      return onCall(name, to);
    };
  });
  afterEach(() => system.stop());

  const bytesOf = (name: string) => sent.filter((call) => call.name === name).map(({ bytes }) => bytes);

  it('goes from the client to each shard, and the leader relays nothing', async () => {
    const [obj, data] = [system.open('EC_4P1G1', CELL), randomBytes(8 * CELL)];
    await write(obj, data);
    expect(bytesOf('OBJ_DEPOSIT')).toEqual(Array(5).fill(2 * CELL));
    expect([bytesOf('OBJ_CPD'), bytesOf('OBJ_TGT_CPD'), sent.length]).toEqual([[0], [0, 0, 0, 0], 10]);
    expect(await holds(obj, data)).toBe(true);
    system.silent.add(obj.placesOf(0)[1]?.rank as number);
    expect(await holds(obj, data)).toBe(true);
  });

  it('does so for partial stripes, and in a transaction with other objects', async () => {
    const [coded, data] = [system.open('EC_2P2G1', CELL), randomBytes(3 * CELL + 5)];
    const replicated = dcObjOpen(coded.cont, system.open('RP_3G1', CELL).oid, { writable: true });
    await dcTxRun(coded.cont, async (tx) => {
      await write(replicated, data.subarray(0, 100), 0, { tx });
      await write(coded, data, 77, { tx });
    });
    expect([...bytesOf('OBJ_CPD'), ...bytesOf('OBJ_TGT_CPD')].filter((bytes) => bytes > 0)).toEqual([]);
    expect([await holds(coded, data, 77), await holds(replicated, data.subarray(0, 100))]).toEqual([true, true]);
    await system.settled();
    await dcObjVerify(coded);
  });

  it.each([true, false])('is deposited once, before its turn, also with replicas, and is applied if that is %s', async (isWanted) => {
    const [obj, data] = [system.open('RP_3G1', CELL), randomBytes(4 * CELL)];
    let decide: (value: boolean) => void = () => undefined;
    const turn = new Promise<boolean>((resolve) => (decide = resolve));
    const deposited = new Promise<void>((resolve) => (onCall = () => resolve()));
    const outcome = dcTxRun(obj.cont, (tx) => write(obj, data, 0, { tx }), { turn }).then(
      () => 'applied',
      (error: DaosError) => error.der,
    );
    const isStored = async () => (await dcObjFetch(obj, DKEY, [iodOf(0, data.length)]))[0]?.size === 1;
    await deposited;
    expect([await isStored(), bytesOf('OBJ_DEPOSIT').length, bytesOf('OBJ_CPD')]).toEqual([false, 3, []]);
    decide(isWanted);
    expect(await outcome).toBe(isWanted ? 'applied' : 'CANCELED');
    expect([bytesOf('OBJ_DEPOSIT').length, bytesOf('OBJ_CPD')]).toEqual([3, isWanted ? [0] : []]);
    expect(isWanted ? await holds(obj, data) : await isStored()).toBe(isWanted);
  });

  it('takes no extra round trip when it is small', async () => {
    await write(system.open('EC_4P1G1', CELL), randomBytes(4096));
    expect([bytesOf('OBJ_DEPOSIT'), bytesOf('OBJ_CPD')]).toEqual([[], [8192]]);
  });

  it('goes through the leader while a shard refuses deposits', async () => {
    const [obj, first, second] = [system.open('EC_4P1G1', CELL), randomBytes(4 * CELL), randomBytes(4 * CELL)];
    onCall = (name, to) => {
      if (name === 'OBJ_DEPOSIT' && to === 2) throw new DaosError('OVERLOAD_RETRY');
    };
    await write(obj, first);
    await write(obj, second, first.length);
    expect([bytesOf('OBJ_DEPOSIT').length, bytesOf('OBJ_CPD')]).toEqual([5, [5 * CELL, 5 * CELL]]);
    expect(await holds(obj, Buffer.concat([first, second]))).toBe(true);
  });

  it('is deposited again when the engines restart before the leader gets it', async () => {
    const [obj, data] = [system.open('EC_4P1G1', CELL), randomBytes(4 * CELL)];
    onCall = async (name) => {
      if (name === 'OBJ_CPD' && bytesOf(name).length === 1) await system.targets.restart();
    };
    await write(obj, data);
    expect([bytesOf('OBJ_DEPOSIT').length, bytesOf('OBJ_CPD')]).toEqual([10, [0, 0]]);
    expect(await holds(obj, data)).toBe(true);
  });

  it('is made once when the reply to a prepare request, or to the client, is lost', async () => {
    const [obj, data] = [system.open('EC_4P1G1', CELL), randomBytes(4 * CELL)];
    const toLose = new Set(['OBJ_TGT_CPD', 'OBJ_CPD']);
    system.targets.onReply = (name) => {
      if (toLose.delete(name)) throw new DaosError('HG');
    };
    await write(obj, data);
    await system.settled();
    expect([toLose.size, await holds(obj, data)]).toEqual([0, true]);
    await dcObjVerify(obj);
  });
});

describe('the deposits of a target', () => {
  const headOf = (change = {}) => ({ handle: 'h', dtiClient: 'c', dtiHlc: 1n, mapVersion: 1, ...change }) as ObjHead;
  const depositOf = (bytes: number) => {
    const deposit = { data: Buffer.alloc(bytes), releases: 0, release: () => void deposit.releases++ };
    return deposit;
  };

  it('serve only the same transaction, handle and pool map, and only once', () => {
    const [deposits, deposit] = [new Deposits(new ManualClock()), depositOf(1)];
    deposits.put(headOf(), deposit);
    for (const change of [{ handle: 'other' }, { dtiClient: 'other' }, { dtiHlc: 2n }, { mapVersion: 2 }]) {
      expect(() => deposits.take(headOf(change))).toThrow('DER_INPROGRESS');
    }
    expect(deposits.take(headOf())).toBe(deposit);
    expect(() => deposits.take(headOf())).toThrow('DER_INPROGRESS');
  });

  it('are bounded, and free their memory when they are replaced or expire', () => {
    const clock = new ManualClock();
    const [deposits, first, second] = [new Deposits(clock, 10_000), depositOf(6000), depositOf(6000)];
    deposits.put(headOf(), first);
    deposits.put(headOf(), second);
    expect(() => deposits.checkRoom(1)).toThrow('DER_OVERLOAD_RETRY');
    clock.advance(20_000);
    deposits.checkRoom(10_000);
    expect([first.releases, second.releases]).toEqual([1, 1]);
  });
});
