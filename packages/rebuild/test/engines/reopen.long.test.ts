import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode, type ObjectClass } from '@daos/common';
import { dcContCreate, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { dcObjFetch, dcObjOpen, dcObjUpdate } from '@daos/object/dc';

import { Engines } from './engines.js';

const REOPENINGS = 15;
const OBJECTS_PER_CLASS = 3;
/** In the log, and in the data file. */
const VALUE_BYTES = [100, 150_000];
const KEY = { akey: Buffer.from('a'), type: IodType.SINGLE, recxs: [] };

describe('a shard that is closed and opened again under load', () => {
  const engines = new Engines();
  let cont: DcCont;
  let objectCount = 0n;

  beforeAll(async () => {
    engines.nvmeMib = 1024;
    await engines.start(3);
    const pool = await engines.connect();
    const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  });
  afterAll(() => engines.stop());

  /** Overwrites a value and reads it back, until it is stopped. */
  function startClient(className: string, size: number) {
    const { redundancy } = objectClassByName(className) as ObjectClass;
    const oid = objectIdEncode({ hi: 0n, lo: ++objectCount }, ObjectType.MULTI_HASHED, redundancy, 1);
    const object = dcObjOpen(cont, oid, { writable: true });
    const dkey = Buffer.from('d');
    const state = { rounds: 0, isStopped: false, failures: [] as string[] };
    const round = async (): Promise<void> => {
      const value = Buffer.alloc(size, state.rounds);
      await dcObjUpdate(object, dkey, [{ ...KEY, size }], [value]);
      const [found] = await dcObjFetch(object, dkey, [{ ...KEY, size: 0 }]);
      if (!value.equals(found!.data)) throw new Error('an acknowledged write was not read back');
    };
    const run = async (): Promise<void> => {
      for (; !state.isStopped; state.rounds++) await round().catch((error) => state.failures.push(`${className} ${size}: ${error}`));
    };
    return { state, ended: run() };
  }

  it.each([
    ['a repair or an upgrade', 'probe.rewrite', ['S1', 'RP_2G1', 'EC_2P1G1']],
    ['the replacement of its device', 'probe.resume', ['RP_2G1', 'EC_2P1G1']],
  ])('for %s fails no request', async (_why, operation, classes) => {
    const clients = classes.flatMap((name) =>
      VALUE_BYTES.flatMap((size) => Array.from({ length: OBJECTS_PER_CLASS }, () => startClient(name, size))),
    );
    try {
      for (let i = 0; i < REOPENINGS; i++) {
        const before = clients.map(({ state }) => state.rounds);
        await until(() => clients.every(({ state }, at) => state.rounds > before[at]!));
        await engines.engine(1).xs.onTarget(0, operation, engines.pool);
      }
    } finally {
      for (const { state } of clients) state.isStopped = true;
      await Promise.all(clients.map(({ ended }) => ended));
    }
    expect(clients.flatMap(({ state }) => state.failures.slice(0, 3))).toEqual([]);
  });
});
