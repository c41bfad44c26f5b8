import { DaosError, IodType, ObjectType, objectIdEncode, type Iod } from '@daos/common';
import { telemetry, type MetricSnapshot } from '@daos/gurt';

import {
  dcObjFetch,
  dcObjListAkeys,
  dcObjListDkeys,
  dcObjOpen,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjUpdate,
  type DcObject,
} from '../src/dc/index.js';
import { FakeSystem } from './fake/fake_system.js';

const DKEY = Buffer.from('dkey');
const AKEY = Buffer.from('akey');
const single = (size: number): Iod => ({ akey: AKEY, type: IodType.SINGLE, size, recxs: [] });

const SIZES = ['256B', '512B', '1KB', '2KB', '4KB', '8KB', '16KB', '32KB', '64KB', '128KB', '256KB', '512KB', '1MB', '2MB', '4MB', 'GT4MB'];
const KEY_OPS = [
  'akey_enum',
  'akey_punch',
  'compound',
  'dkey_enum',
  'dkey_punch',
  'key2anchor',
  'key_query',
  'obj_enum',
  'obj_punch',
  'recx_enum',
];

const STAGES = ['bulk_update', 'vos_update', 'vos_fetch', 'bio_update', 'bio_fetch'];

describe('metrics of the object service', () => {
  let system: FakeSystem;
  let obj: DcObject;

  beforeAll(async () => {
    system = await FakeSystem.start();
  });
  afterAll(() => system.stop());

  beforeEach(() => {
    telemetry.reset();
    const oid = objectIdEncode({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, 1, 1);
    obj = dcObjOpen(system.cont, oid, { writable: true });
  });

  const poolPath = (path: string): string => `pool/${system.cont.pool.uuid}/${path}/tgt_0`;
  const read = (path: string): MetricSnapshot => telemetry.metric(path).snapshot();
  const count = (path: string): number => read(poolPath(path)).value;
  const samples = (path: string): number | undefined => read(`${path}/tgt_0`).stats?.sampleSize;

  async function write(bytes: number): Promise<void> {
    await dcObjUpdate(obj, DKEY, [single(bytes)], [Buffer.alloc(bytes, 1)]);
  }

  it('have the names, types and units that DAOS gives them', () => {
    const told = telemetry
      .snapshot()
      .filter(({ path }) => /^(io|pool)\//.test(path))
      .map(({ path, type, unit }) => `${path} ${type} ${unit}`);
    expect(told.sort()).toEqual(
      [
        ...[...KEY_OPS, 'fetch', 'update'].flatMap((op) => [
          `io/ops/${op}/active/tgt_0 stats_gauge ops`,
          `${poolPath(`ops/${op}`)} counter ops`,
        ]),
        ...KEY_OPS.map((op) => `io/ops/${op}/latency/tgt_0 stats_gauge us`),
        ...['fetch', 'update', ...STAGES].flatMap((op) => SIZES.map((size) => `io/latency/${op}/${size}/tgt_0 stats_gauge us`)),
        ...['fetch', 'update'].map((op) => `${poolPath(`xferred/${op}`)} counter bytes`),
        ...['resent', 'restarted', 'retry', 'EC_update/full_stripe', 'EC_update/partial'].map(
          (name) => `${poolPath(name)} counter updates`,
        ),
        ...['stripes', 'blocked'].map((name) => `${poolPath(`EC_agg/${name}`)} counter `),
      ].sort(),
    );
  });

  it('count the operations of each kind and the bytes that they move', async () => {
    await write(100);
    await write(5000);
    await dcObjFetch(obj, DKEY, [single(0)]);
    await dcObjListDkeys(obj, { limit: 10 });
    await dcObjListAkeys(obj, DKEY, { limit: 10 });
    await dcObjPunchAkeys(obj, DKEY, [AKEY]);
    await dcObjPunchDkey(obj, DKEY);
    await dcObjPunch(obj);
    expect(count('ops/update')).toBe(2);
    expect(count('xferred/update')).toBe(5100);
    expect(count('xferred/fetch')).toBe(5000);
    for (const op of ['fetch', 'dkey_enum', 'akey_enum', 'akey_punch', 'dkey_punch', 'obj_punch']) {
      expect([op, count(`ops/${op}`)]).toEqual([op, 1]);
    }
    expect(samples('io/ops/dkey_punch/latency')).toBe(1);
  });

  it.each([
    [1, '256B'],
    [256, '256B'],
    [257, '512B'],
    [1024, '1KB'],
    [1025, '2KB'],
    [4 << 20, '4MB'],
    [(4 << 20) + 1, 'GT4MB'],
  ])('tell the latency of %d bytes under %s', async (bytes, size) => {
    await write(bytes);
    await dcObjFetch(obj, DKEY, [single(0)]);
    for (const op of ['update', 'fetch']) {
      expect(SIZES.filter((other) => samples(`io/latency/${op}/${other}`) !== 0)).toEqual([size]);
      expect(read(`io/latency/${op}/${size}/tgt_0`).value).toBeGreaterThan(0);
    }
  });

  it('tell the time of the stages of an operation, where data is pulled also that', async () => {
    const stages = (size: string): (number | undefined)[] => STAGES.map((stage) => samples(`io/latency/${stage}/${size}`));
    await write(1000);
    await dcObjFetch(obj, DKEY, [single(0)]);
    expect(stages('1KB')).toEqual([0, 1, 1, 0, 0]);
    await write(1 << 20);
    expect(stages('1MB')).toEqual([1, 1, 0, 0, 0]);
  });

  it('tell the time of the data file, as VOS measures it', async () => {
    const container = system.containers[0];
    if (!container) throw new Error('no container');
    const { update, fetch } = container;
    container.update = (request) => {
      request.onFileIo?.(8192, performance.now() - 3);
      return update.call(container, request);
    };
    container.fetch = (request) => {
      request.onFileIo?.(4096, performance.now() - 2);
      return fetch.call(container, request);
    };
    await write(8192);
    await dcObjFetch(obj, DKEY, [single(0)]);
    Object.assign(container, { update, fetch });
    expect(read('io/latency/bio_update/8KB/tgt_0')).toMatchObject({ stats: { sampleSize: 1 } });
    expect(read('io/latency/bio_update/8KB/tgt_0').value).toBeGreaterThanOrEqual(3000);
    expect(read('io/latency/bio_fetch/4KB/tgt_0').value).toBeGreaterThanOrEqual(2000);
  });

  it('tell how many updates are to be tried again, later or with another epoch', async () => {
    const container = system.containers[0];
    if (!container) throw new Error('no container');
    const refusals = ['TX_RESTART', 'UPDATE_AGAIN', 'TX_RESTART'] as const;
    let at = 0;
    container.durable = () => {
      const der = refusals[at++];
      return der ? Promise.reject(new DaosError(der, 'as the test says')) : Promise.resolve();
    };
    await write(10);
    container.durable = () => Promise.resolve();
    expect([count('restarted'), count('retry'), count('ops/update')]).toEqual([2, 1, 2]);
  });

  it('tell how many updates came again', async () => {
    let lost = 0;
    system.caller.interfere = () => (lost++ === 0 ? { loseReply: new DaosError('TIMEDOUT', 'the reply is lost') } : 'pass');
    await write(10);
    system.caller.interfere = () => 'pass';
    expect([count('resent'), count('ops/update')]).toEqual([1, 2]);
  });

  it('count an operation that fails, but not its time, and know what is going on', async () => {
    const container = system.containers[0];
    if (!container) throw new Error('no container');
    let active = 0;
    container.durable = () => {
      active = read('io/ops/obj_punch/active/tgt_0').value;
      return Promise.reject(new DaosError('NOSPACE', 'the disk is full'));
    };
    await expect(dcObjPunch(obj)).rejects.toThrow('the disk is full');
    container.durable = () => Promise.resolve();
    expect(active).toBe(1);
    expect(read('io/ops/obj_punch/active/tgt_0').value).toBe(0);
    expect(count('ops/obj_punch')).toBe(1);
    expect(samples('io/ops/obj_punch/latency')).toBe(0);
  });
});
