import { DaosError } from '@daos/common';

import {
  VosIterAction,
  VosIterType,
  vosIterate,
  type VosContainer,
  type VosIterAnchors,
  type VosIterCallbacks,
  type VosIterEntry,
} from '../../src/index.js';
import { HASHED, NEWEST, TestObject, bytes, unitOid } from '../fixture.js';
import { containerPerTest, nameOf } from './iterate_fixture.js';

const { OBJ, DKEY, SINGLE } = VosIterType;
const { SKIP, RESTART, ABORT, EXIT } = VosIterAction;
const NAMES = ['', 'cont', 'obj', 'dkey', 'akey', 'sv', 'recx', 'dtx'];
const A = bytes('a');

let container: VosContainer;

containerPerTest((made) => (container = made));

describe('callbacks', () => {
  /** Two objects of two dkeys, each with two akeys of one value. */
  beforeEach(async () => {
    for (const lo of [1, 2]) {
      const object = new TestObject(container, unitOid(lo));
      for (const d of ['d1', 'd2']) for (const a of ['a1', 'a2']) await object.updateSingle(1n, bytes(d), bytes(a), 'x');
    }
  });

  /** Counts of calls; `answer` decides for each. */
  async function counts(answer: (where: string, entry: VosIterEntry) => number, isAsync = false): Promise<Record<string, number>> {
    const calls: Record<string, number> = {};
    const callback =
      (kind: string) =>
      (entry: VosIterEntry): number | Promise<number> => {
        const where = `${kind} ${NAMES[entry.type]}`;
        calls[where] = (calls[where] ?? 0) + 1;
        const actions = answer(where, entry);
        return isAsync ? new Promise((resolve) => setImmediate(() => resolve(actions))) : actions;
      };
    const callbacks = { filter: callback('filter'), pre: callback('pre'), post: callback('post') };
    await vosIterate({ container, epr: NEWEST }, OBJ, true, {}, callbacks);
    return calls;
  }

  const keys = { 'filter obj': 2, 'filter dkey': 4, 'filter akey': 8 };
  const all = {
    ...keys,
    'pre obj': 2,
    'pre dkey': 4,
    'pre akey': 8,
    'pre sv': 8,
    'post obj': 2,
    'post dkey': 4,
    'post akey': 8,
    'post sv': 8,
  };

  it('are called for each entry; values have no filter', async () => {
    expect(await counts(() => 0)).toEqual(all);
    expect(await counts(() => 0, true)).toEqual(all);
    expect(await counts(() => VosIterAction.YIELD)).toEqual(all);
  });

  it('that skip in the filter suppress pre and post; in pre only what is below', async () => {
    expect(await counts((where) => (where === 'filter dkey' ? SKIP : 0))).toEqual({
      'filter obj': 2,
      'pre obj': 2,
      'post obj': 2,
      'filter dkey': 4,
    });
    const skipped = { 'filter obj': 2, 'pre obj': 2, 'post obj': 2, 'filter dkey': 4, 'pre dkey': 4, 'post dkey': 4 };
    expect(await counts((where) => (where === 'pre dkey' ? SKIP : 0))).toEqual(skipped);
  });

  it('that abort leave their level only; exit leaves all', async () => {
    const aborted = await counts((where) => (where === 'pre akey' ? ABORT : 0));
    expect(aborted).toEqual({
      'filter obj': 2,
      'pre obj': 2,
      'post obj': 2,
      'filter dkey': 4,
      'pre dkey': 4,
      'post dkey': 4,
      'filter akey': 4,
      'pre akey': 4,
    });
    expect(await counts((where) => (where === 'pre sv' ? EXIT : 0))).toEqual({
      'filter obj': 1,
      'pre obj': 1,
      'filter dkey': 1,
      'pre dkey': 1,
      'filter akey': 1,
      'pre akey': 1,
      'pre sv': 1,
    });
  });

  it('that restart begin their level anew', async () => {
    let restarts = 2;
    const calls = await counts((where) => (where === 'post dkey' && restarts-- > 0 ? RESTART : 0));
    expect(calls['pre dkey']).toBe(6);
    expect(calls['pre obj']).toBe(2);
  });

  it('that exit leave anchors with which all entries are met once', async () => {
    const anchors: VosIterAnchors = {};
    const seen: string[] = [];
    let path = '';
    for (let isDone = false; !isDone;) {
      let left = 3;
      isDone = true;
      await vosIterate({ container, epr: NEWEST }, OBJ, true, anchors, {
        pre: (entry) => {
          if (entry.type === OBJ) path = nameOf(entry);
          if (entry.type !== SINGLE) return 0;
          if (left-- === 0) {
            isDone = false;
            return EXIT;
          }
          seen.push(path);
          return 0;
        },
      });
    }
    expect(seen).toEqual(['o1', 'o1', 'o1', 'o1', 'o2', 'o2', 'o2', 'o2']);
  });

  it('may change the store between entries', async () => {
    const seen: string[] = [];
    await vosIterate(
      { container, epr: NEWEST, flavours: HASHED, oid: unitOid(1) },
      DKEY,
      false,
      {},
      {
        pre: async (entry) => {
          seen.push(nameOf(entry));
          const object = new TestObject(container, unitOid(1));
          if (nameOf(entry) !== 'd1') return;
          await object.punch(5n, bytes('d2'));
          await object.updateSingle(5n, bytes('d3'), A, 'x');
        },
      },
    );
    expect(seen).toEqual(['d1', 'd3']);
  });

  it('that throw end the iteration with their error', async () => {
    await expect(
      counts(() => {
        throw new DaosError('CANCELED', 'enough');
      }),
    ).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('delete a key with everything below it', async () => {
    const pre: VosIterCallbacks['pre'] = (entry, stand) => {
      if (entry.type !== DKEY) return 0;
      stand.delete();
      return VosIterAction.DELETE | VosIterAction.SKIP;
    };
    await vosIterate({ container, epr: NEWEST }, OBJ, true, {}, { pre });
    const dkeys: string[] = [];
    await vosIterate(
      { container, epr: NEWEST },
      OBJ,
      true,
      {},
      {
        pre: (entry) => {
          if (entry.type === DKEY) dkeys.push(nameOf(entry));
        },
      },
    );
    expect(dkeys).toEqual([]);
  });
});
