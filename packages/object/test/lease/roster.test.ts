import { DaosError, IodType, type Iod } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { dcObjInsert, dcObjKeepRoster, dcObjLacks, dcObjOpen, dcObjUpdate, dcTxRun, type DcObject, type DcTx } from '../../src/dc/index.js';
import { MARKS_MIN } from '../../src/dc/lease/roster.js';
import { REMEMBERED_MS } from '../../src/ds/lease/grants.js';
import { LEASE_MS_MAX, ROSTER_MARKS_MAX } from '../../src/rpc.js';
import type { EcSystem } from '../ec/ec_system.js';
import { withHeldTime } from './held_time.js';

const IODS: Iod[] = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];
const VALUES = [Buffer.from('v')];
const put = (obj: DcObject, name: string, tx?: DcTx) => dcObjUpdate(obj, Buffer.from(name), IODS, VALUES, { tx });
const fill = (obj: DcObject, count: number) => Promise.all(Array.from({ length: count }, (_, i) => put(obj, `own ${i}`)));

describe('a roster', () => {
  let system: EcSystem;
  let kept: DcObject;
  /** The same object, for another client. */
  let foreign: DcObject;
  let calls: string[];
  const time = withHeldTime((started) => (system = started));

  async function begin(className = 'S1', count = MARKS_MIN): Promise<void> {
    calls = [];
    system.targets.onCall = (name) => void calls.push(name);
    kept = system.open(className, 1);
    const { cont } = kept;
    const pool = Object.create(cont.pool, { system: { value: { ...cont.pool.system } } }) as DcCont['pool'];
    foreign = dcObjOpen({ ...cont, pool }, kept.oid, { writable: true });
    dcObjKeepRoster(kept);
    await fill(kept, count);
    await system.settled();
    time.hold();
  }

  const lacks = (name: string) => dcObjLacks(kept, Buffer.from(name));
  const asked = () => calls.filter((name) => name === 'OBJ_ROSTER').length;

  /** Whether it is leased after it was of use. */
  async function acquire(): Promise<boolean> {
    for (let uses = 0; uses < 3; uses++) lacks('absent');
    // nobody waits for the disk
    await new Promise(setImmediate);
    return lacks('absent');
  }

  it('tells of dkeys that are not there without a call, once it is leased', async () => {
    await begin();
    expect(lacks('absent')).toBe(false);
    expect(await acquire()).toBe(true);
    calls = [];
    expect([lacks('one'), lacks('other'), lacks('own 3')]).toEqual([true, true, false]);
    expect(calls).toEqual([]);
  });

  const writes: Record<string, (obj: DcObject) => Promise<unknown>> = {
    'an update': (obj) => put(obj, 'new'),
    'an insert': (obj) => dcObjInsert(obj, Buffer.from('new'), IODS, VALUES, []),
    'a transaction': (obj) => dcTxRun(obj.cont, (tx) => put(obj, 'new', tx)),
    'a transaction that another target leads': (obj) =>
      dcTxRun(obj.cont, async (tx) => {
        await fillOthers(obj, tx);
        await put(obj, 'new', tx);
      }),
  };

  async function fillOthers({ cont }: DcObject, tx: DcTx): Promise<void> {
    let other: DcObject;
    do other = dcObjOpen(cont, system.open('S1', 1).oid, { writable: true });
    while (other.placeOf(0).rank === kept.placeOf(0).rank);
    for (const name of ['a', 'b']) await put(other, name, tx);
  }

  it.each(Object.keys(writes))('has what %s of its keeper writes through any handle, which waits for nothing', async (name) => {
    await begin();
    await acquire();
    await writes[name]?.(dcObjOpen({ ...kept.cont }, kept.oid, { writable: true }));
    expect([lacks('new'), lacks('absent')]).toEqual([false, true]);
  });

  it.each(Object.keys(writes))('holds up %s of another client until its lease is over, and gets no other one', async (name) => {
    await begin();
    await acquire();
    time.goOn();
    await writes[name]?.(foreign);
    expect(lacks('new')).toBe(false);
    time.hold();
    time.pass(LEASE_MS_MAX + 1);
    expect(await acquire()).toBe(false);
    const before = asked();
    time.pass(LEASE_MS_MAX + 1);
    expect([await acquire(), asked()]).toEqual([false, before]);
  });

  it('is not leased where another client has written before', async () => {
    await begin();
    await put(foreign, 'new');
    expect([await acquire(), lacks('new'), asked()]).toEqual([false, false, 1]);
  });

  it('is not leased while a dkey of another client is prepared, of which its target has not heard the end', async () => {
    await begin();
    system.targets.onCall = (name) => {
      if (name.startsWith('DTX')) throw new DaosError('UNREACH', 'not now');
    };
    await writes['a transaction that another target leads']?.(foreign);
    expect(await acquire()).toBe(false);
    system.targets.onCall = () => undefined;
    time.goOn();
    await system.settled();
  });

  it('turns back a large update of another client that was on its way to the disk when it was checked', async () => {
    await begin();
    const { container } = system.targets.at(kept.placeOf(0).rank);
    const value = Buffer.alloc(64 * 1024);
    let writing: Promise<unknown> | undefined;
    const isLeased = await new Promise((resolve) => {
      container.update = (...given) => {
        Reflect.deleteProperty(container, 'update');
        // the roster is checked in this turn, and the disk answers in a later one
        resolve(acquire());
        return container.update(...given);
      };
      writing = dcObjUpdate(foreign, Buffer.from('new'), [{ ...(IODS[0] as Iod), size: value.length }], [value]);
    });
    expect(isLeased).toBe(true);
    time.goOn();
    await writing;
    time.hold();
    expect([await acquire(), lacks('new')]).toEqual([false, false]);
  });

  it('is renewed when it has more dkeys than a target checks, also after a pause', async () => {
    await begin();
    await acquire();
    await fill(kept, ROSTER_MARKS_MAX + 1);
    time.pass(REMEMBERED_MS / 2);
    expect([lacks('absent'), await acquire()]).toEqual([false, true]);
  });

  it('is checked again when the pool has another map', async () => {
    await begin();
    await acquire();
    system.exclude(system.targets.ranks.find((rank) => rank !== kept.placeOf(0).rank) ?? -1);
    try {
      expect([lacks('absent'), await acquire(), asked()]).toEqual([false, true, 2]);
    } finally {
      await system.rebuild([]);
    }
  });

  it.each([
    ['few dkeys', 'S1', MARKS_MIN - 1],
    ['more dkeys than a target checks', 'S1', ROSTER_MARKS_MAX + 1],
    ['replicas', 'RP_2G1', MARKS_MIN],
    ['several groups', 'S2', MARKS_MIN],
  ])('is not asked for with %s', async (_, className, count) => {
    await begin(className, count);
    expect([await acquire(), asked()]).toEqual([false, 0]);
  });

  it('is done without where its target is too old to know rosters, which is asked once', async () => {
    await begin();
    system.targets.onCall = (name) => {
      calls.push(name);
      throw new DaosError('UNREG', 'too old');
    };
    expect(await acquire()).toBe(false);
    time.pass(LEASE_MS_MAX + 1);
    expect([await acquire(), asked()]).toEqual([false, 1]);
  });
});
