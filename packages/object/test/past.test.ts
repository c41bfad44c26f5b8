import { IodType, ObjectType, type Epoch } from '@daos/common';

import { DcTx, dcObjFetch, dcObjLife, dcObjPunch, dcObjUpdate, dcTxRun, type DcObject } from '../src/dc/index.js';
import { EcSystem } from './ec/ec_system.js';

const TARGETS = 4;
const DKEY = Buffer.from('dkey');
const TEXT = 'two stripes, and more';
const iodOf = (length: number) => ({ akey: Buffer.from('a'), type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: BigInt(length) }] });

describe.each(['S1', 'RP_3G1', 'EC_2P1G1'])('the past of an object of class %s', (className) => {
  let system: EcSystem;
  let obj: DcObject;
  beforeAll(async () => {
    system = await EcSystem.start(TARGETS);
  });
  beforeEach(() => {
    system.silent.clear();
    obj = system.open(className, 4, ObjectType.MULTI_HASHED);
  });
  afterAll(() => system.stop());

  async function write(text: string, tx?: DcTx): Promise<Epoch> {
    await dcObjUpdate(obj, DKEY, [iodOf(text.length)], [Buffer.from(text)], { tx });
    return system.epoch;
  }
  async function punch(): Promise<Epoch> {
    await dcObjPunch(obj);
    return system.epoch;
  }
  function readAt(at: Epoch): Promise<string> {
    const into = Buffer.alloc(TEXT.length, '-');
    const read = (tx: DcTx) => dcObjFetch(obj, DKEY, [iodOf(into.length)], [into], { tx });
    return dcTxRun(obj.cont, read, { readOnly: true, at, timeoutMs: 120_000 }).then(() => into.toString());
  }
  /** As it is, and without each of its shards where others can stand in. */
  async function inEachState<T>(look: () => Promise<T>): Promise<T[]> {
    const found = [await look()];
    for (const { rank } of obj.isRedundant ? obj.placesOf(0) : []) {
      system.silent.add(rank);
      found.push(await look());
      system.silent.clear();
    }
    return found;
  }

  it('is read as it was just before a punch', async () => {
    await write(TEXT);
    const punched = await punch();
    expect(new Set(await inEachState(() => readAt(punched - 1n)))).toEqual(new Set([TEXT]));
    expect(await readAt(punched)).toBe('-'.repeat(TEXT.length));
  });

  it('tells of the last punch, and of the first update since', async () => {
    const lives = async (): Promise<unknown[]> => {
      const all = await inEachState(() => dcObjLife(obj, DKEY));
      return [...new Set(all.map(({ born, punched }) => `${born} ${punched}`))];
    };
    expect(await lives()).toEqual(['0 0']);
    const first = await write('a');
    await write(TEXT);
    expect(await lives()).toEqual([`${first} 0`]);
    const punched = await punch();
    expect(await lives()).toEqual([`0 ${punched}`]);
    const again = await write('b');
    expect(await lives()).toEqual([`${again} ${punched}`]);
    const tx = new DcTx(obj.cont);
    await dcObjPunch(obj, { tx });
    await write('c', tx);
    await tx.commit();
    expect(await lives()).toEqual([`${tx.epoch} ${tx.epoch}`]);
  });

  it('is refused once a target has aggregated it, and never read in part', async () => {
    await write(TEXT);
    const punched = await punch();
    const answers = [];
    await system.settled();
    for (const { rank } of obj.placesOf(0)) {
      await system.aggregate(rank, punched);
      answers.push(await readAt(punched - 1n).catch(({ der }: { der: string }) => der));
    }
    expect(answers.filter((answer) => answer !== TEXT && answer !== 'EP_OLD')).toEqual([]);
    expect(answers.at(-1)).toBe('EP_OLD');
    expect(await dcObjLife(obj, DKEY)).toEqual({ born: 0n, punched: 0n });
  });

  it('is only read, and holds no epoch to come', () => {
    const now = obj.cont.pool.system.hlc.get();
    expect(() => new DcTx(obj.cont, { at: now })).toThrow(/DER_INVAL.*set readOnly/);
    for (const at of [0n, now * 2n]) expect(() => new DcTx(obj.cont, { at, readOnly: true })).toThrow(/DER_INVAL.*not in the past/);
  });
});
