import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjFetch, dcObjOpen, dcObjUpdate, type DcObject } from '@daos/object/dc';
import { dsPoolSvcDrain } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

const MIB = 1024 * 1024;
const POOL_MIB = 24;
const VALUE_BYTES = 256 * 1024;
const OBJECTS = 8;
const KEYS = 16;
/** Slow enough for what is older than a second to go before the pool is full. */
const PAUSE_MS = 50;
const HOOK_MS = 600_000;

const KEY = { akey: Buffer.from('a'), type: IodType.SINGLE, recxs: [] };

describe('a small pool', () => {
  const engines = new Engines();
  let objects: DcObject[];

  beforeAll(async () => {
    engines.nvmeMib = POOL_MIB;
    await engines.start(3);
    const pool = await engines.connect();
    const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    const cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
    const found = objectClassByName('RP_2G1');
    if (!found) throw new Error('no class RP_2G1');
    objects = Array.from({ length: OBJECTS }, (_, i) => {
      const oid = objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, found.redundancy, 1);
      return dcObjOpen(cont, oid, { writable: true });
    });
  }, HOOK_MS);
  afterAll(() => engines.stop(), HOOK_MS);

  const at = (no: number): [DcObject, Uint8Array] => [objects[no % OBJECTS] as DcObject, Buffer.from(`${no % KEYS}`)];

  /** Overwrites the same keys until all together would fill the pool several times. */
  async function overwrite(bytes: number, from: number): Promise<number> {
    let no = from;
    for (let written = 0; written < bytes; written += VALUE_BYTES, no++) {
      await dcObjUpdate(...at(no), [{ ...KEY, size: VALUE_BYTES }], [Buffer.alloc(VALUE_BYTES, no)]);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
    return no;
  }

  async function expectLast(end: number): Promise<void> {
    for (let no = end - KEYS; no < end; no++) {
      const [found] = await dcObjFetch(...at(no), [{ ...KEY, size: 0 }]);
      expect(Buffer.from(found?.data ?? []).equals(Buffer.alloc(VALUE_BYTES, no))).toBe(true);
    }
  }

  it(
    'takes several times what it holds in overwritten data while data move',
    async () => {
      const before = await overwrite(KEYS * VALUE_BYTES, 0);
      let end = 0;
      const { mapVersion } = await dsPoolSvcDrain(engines.engine(0).xs, engines.svc, [{ rank: 2 }]);
      const { objects: moved } = await engines.run(RebuildOp.REBUILD, mapVersion, [], {
        beforeEnd: async () => {
          end = await overwrite(3 * POOL_MIB * MIB, before);
        },
      });
      expect(moved).toBeGreaterThan(0n);
      await expectLast(end);
      const version = await engines.finish();
      await engines.run(RebuildOp.RECLAIM, version, [2]);
      await expectLast(end);
    },
    HOOK_MS,
  );
});
