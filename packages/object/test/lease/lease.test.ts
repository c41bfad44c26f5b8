import { setTimeout as sleep } from 'node:timers/promises';

import { IodType, type Epoch, type Iod } from '@daos/common';

import { DcLease, DcTx, dcObjFetch, dcObjInsert, dcObjOpen, dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey } from '../../src/dc/index.js';
import { dcObjUpdate, dcSessionOpen, dcTxRely, dcTxRun, type DcObject } from '../../src/dc/index.js';
import { LEASE_MS_MAX, LeaseLevel } from '../../src/rpc.js';
import type { EcSystem } from '../ec/ec_system.js';
import { withHeldTime } from './held_time.js';

const DKEY = Buffer.from('folder');
const AKEY = Buffer.from('a');
const iodOf = (size: number): Iod => ({ akey: AKEY, type: IodType.SINGLE, size, recxs: [] });
const put = (obj: DcObject, dkey: Uint8Array, value: string, tx?: DcTx) =>
  dcObjUpdate(obj, dkey, [iodOf(value.length)], [Buffer.from(value)], { tx });
const get = async (obj: DcObject, dkey: Uint8Array, tx?: DcTx) =>
  Buffer.from((await dcObjFetch(obj, dkey, [iodOf(0)], [], { tx }))[0]?.data ?? []).toString();

describe('a lease', () => {
  let system: EcSystem;
  /** Holds the leased value; `foreign` is the same through the handle of another client. */
  let named: DcObject;
  let foreign: DcObject;
  /** Of the same handle, on another target. */
  let files: DcObject;
  let lease: DcLease;
  let calls: string[];
  let serial = 0;
  const time = withHeldTime((started) => (system = started));

  async function begin(className = 'S1'): Promise<void> {
    system.targets.onCall = (name) => void calls.push(name);
    calls = [];
    named = system.open(className, 1);
    foreign = dcObjOpen({ ...named.cont }, named.oid, { writable: true });
    const ranks = named.placesOf(0).map(({ rank }) => rank);
    do files = dcObjOpen(named.cont, system.open('S1', 1).oid, { writable: true });
    while (ranks.includes(files.placeOf(0).rank));
    await put(named, DKEY, 'old');
    await system.settled();
    time.passEpochs(LEASE_MS_MAX + 1);
    lease = new DcLease(named, DKEY, [iodOf(3)], [Buffer.from('old')]);
    time.hold();
  }

  /** Returns the last epoch of the lease, undefined when it is not granted. */
  async function acquire(): Promise<Epoch | undefined> {
    for (let uses = 0; uses < 3; uses++) lease.covers(0n);
    // nobody waits for the disk
    await new Promise(setImmediate);
    const until = lease.take();
    if (until !== undefined) lease.release(true);
    return until;
  }

  function relying(): DcTx {
    const tx = new DcTx(named.cont);
    dcTxRely(tx, lease);
    return tx;
  }

  async function create(): Promise<string[]> {
    calls = [];
    const tx = relying();
    await put(files, Buffer.from(`file ${serial++}`), 'v', tx);
    await tx.commit();
    return calls.filter((name) => name.startsWith('OBJ'));
  }

  const insert = (name: string) => dcObjInsert(files, Buffer.from(name), [iodOf(1)], [Buffer.from('v')], [lease]);

  it('is asked for at its third use, and from then on its target takes no part', async () => {
    await begin();
    expect(await create()).toEqual(['OBJ_CPD', 'OBJ_TGT_CPD']);
    expect(await create()).toEqual(['OBJ_CPD', 'OBJ_TGT_CPD']);
    expect(await create()).toContain('OBJ_LEASE');
  });

  it('saves transactions and readers the look at its values', async () => {
    await begin();
    const early = new DcTx(named.cont, { readOnly: true });
    await get(files, DKEY, early);
    await acquire();
    expect(await create()).toEqual(['OBJ_CPD']);
    const [reading, writing] = [new DcTx(named.cont, { readOnly: true }), new DcTx(named.cont)];
    expect(reading.isCoveredBy(lease)).toBe(false);
    for (const tx of [reading, writing]) await get(files, DKEY, tx);
    expect([early, reading, writing].map((tx) => tx.isCoveredBy(lease))).toEqual([false, true, false]);
  });

  it('makes an insert one update, which is refused for a dkey that is there', async () => {
    await begin();
    expect(await insert('new')).toBeUndefined();
    const until = await acquire();
    calls = [];
    expect(await insert('new')).toBeLessThan(until as Epoch);
    expect(calls).toEqual(['OBJ_UPDATE']);
    await expect(insert('new')).rejects.toMatchObject({ der: 'EXIST' });
  });

  const changes: Record<string, (obj: DcObject) => Promise<unknown>> = {
    'an update': (obj) => put(obj, DKEY, 'new'),
    'a punch of the akey': (obj) => dcObjPunchAkeys(obj, DKEY, [AKEY]),
    'a punch of the dkey': (obj) => dcObjPunchDkey(obj, DKEY),
    'a punch of the object': (obj) => dcObjPunch(obj),
    'a transaction that updates': (obj) => dcTxRun(obj.cont, (tx) => put(obj, DKEY, 'new', tx)),
    'a transaction that punches the object': (obj) => dcTxRun(obj.cont, (tx) => dcObjPunch(obj, { tx })),
  };
  it.each(Object.keys(changes).flatMap((name, i) => [[name, i % 2 === 0 ? 'S1' : 'RP_2G1'] as const]))(
    'holds up %s of another client until it is over (%s)',
    async (name, className) => {
      await begin(className);
      const until = await acquire();
      time.goOn();
      await changes[name]?.(foreign);
      expect(system.epoch).toBeGreaterThan(until as Epoch);
      expect(await get(foreign, DKEY)).not.toBe('old');
      await expect(create()).rejects.toMatchObject({ der: 'TX_RESTART' });
    },
  );

  it.each([undefined, DKEY])('keeps a session from buffering changes until it is over (dkey %s)', async (dkey) => {
    await begin();
    const session = dcSessionOpen(foreign.cont, AKEY);
    const wanted = session.lease(named.oid, dkey, { recalled: () => undefined });
    const levelNow = () => session.acquire([wanted], LeaseLevel.EXCLUSIVE).then(() => wanted.level);
    expect(await acquire()).toBeDefined();
    const levels = [await levelNow()];
    time.goOn();
    await sleep(LEASE_MS_MAX + 10);
    levels.push(await levelNow());
    await session.close();
    expect(levels).toEqual([LeaseLevel.SHARED, LeaseLevel.EXCLUSIVE]);
  });

  it.each([0, 1])('is known to replica %d when the other one is lost', async (kept) => {
    await begin('RP_2G1');
    const until = await acquire();
    time.goOn();
    system.exclude(named.placesOf(0)[1 - kept]?.rank ?? -1);
    try {
      await put(foreign, DKEY, 'new');
      expect(system.epoch).toBeGreaterThan(until as Epoch);
    } finally {
      system.renew();
    }
  });

  it('is not relied on with another map of the pool', async () => {
    await begin();
    await acquire();
    system.renew();
    expect(await create()).toContain('OBJ_TGT_CPD');
  });

  it('is given back for a transaction of its own client, which does not wait', async () => {
    await begin();
    const until = await acquire();
    calls = [];
    const tx = relying();
    await put(named, DKEY, 'new', tx);
    await tx.commit();
    expect(calls).toEqual(['OBJ_LEASE', 'OBJ_CPD']);
    expect(tx.epoch).toBeLessThan(until as Epoch);
    expect(await insert('new')).toBeUndefined();
  });

  it('lets nothing be written that comes after its end', async () => {
    await begin();
    await acquire();
    system.targets.onCall = () => time.passEpochs(LEASE_MS_MAX + 1);
    const tx = relying();
    await put(files, DKEY, 'v', tx);
    const [inserted, committed] = await Promise.allSettled([insert('late'), tx.commit()]);
    expect(inserted).toEqual({ status: 'fulfilled', value: undefined });
    expect(committed).toMatchObject({ reason: { der: 'TX_RESTART' } });
    system.targets.onCall = () => undefined;
    expect([await get(files, Buffer.from('late')), await get(files, DKEY)]).toEqual(['', '']);
  });

  it('is not granted for other values, nor while a change is undecided', async () => {
    await begin('RP_2G1');
    const right = lease;
    lease = new DcLease(named, DKEY, [iodOf(3)], [Buffer.from('odd')]);
    expect(await acquire()).toBeUndefined();
    lease = right;
    let goOn = (): void => undefined;
    const held = new Promise<void>((resolve) => (goOn = resolve));
    const prepared = new Promise<void>((resolve) => {
      system.targets.onCall = (name) => (name === 'OBJ_TGT_UPDATE' ? (resolve(), held) : undefined);
    });
    const changed = put(foreign, DKEY, 'new');
    await prepared;
    for (let uses = 0; uses < 3; uses++) lease.covers(0n);
    await sleep(20);
    expect(lease.take()).toBeUndefined();
    time.goOn();
    goOn();
    await changed;
  });
});
