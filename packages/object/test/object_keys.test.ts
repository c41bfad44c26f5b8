import { Cond, ObjectType } from '@daos/common';

import {
  dcObjFetch,
  dcObjKeyToAnchor,
  dcObjListAkeys,
  dcObjListAll,
  dcObjListDkeys,
  dcObjListRecxs,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjQueryKey,
  dcObjUpdate,
} from '../src/dc/index.js';
import { AKEY, DKEY, array, newObject, put, single, text, withSystem } from './object_fixture.js';

describe('object enumeration, query, punch', () => {
  it('lists every dkey exactly once over several groups in small pages', () =>
    withSystem({ targets: 2 }, async (system) => {
      const obj = newObject(system, { groups: 2 });
      const keys = Array.from({ length: 50 }, (_, i) => `key-${i}`);
      for (const key of keys) await put(obj, key, 'a', 'v');
      expect(system.containers.every((container) => container.updates > 0)).toBe(true);
      const seen: string[] = [];
      let anchor: Uint8Array | undefined;
      do {
        const page = await dcObjListDkeys(obj, { limit: 7, anchor });
        expect(page.items.length).toBeLessThanOrEqual(7);
        seen.push(...page.items.map(text));
        anchor = page.next;
      } while (anchor);
      expect(seen.sort()).toEqual(keys.sort());
      const from = await dcObjKeyToAnchor(obj, Buffer.from('key-7'), undefined);
      expect(text((await dcObjListDkeys(obj, { anchor: from })).items[0])).toBe('key-7');
    }));

  it('keeps a page of long keys below its byte limit and goes on at the right key', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      const keys = Array.from({ length: 200 }, (_, i) => `${100 + i}`.repeat(2700));
      for (const key of keys) await put(obj, 'dkey', key, 'v');
      const seen: string[] = [];
      let anchor: Uint8Array | undefined;
      let pages = 0;
      do {
        // The fake's anchors are keys; only the service's own page limit is looked at here.
        const page = await dcObjListAkeys(obj, DKEY, { limit: 1000, ...(anchor && { anchor: anchor.subarray(0, 100) }) });
        seen.push(...page.items.map(text));
        anchor = page.next;
        pages++;
      } while (anchor && pages < 10);
      expect(pages).toBeGreaterThan(1);
      expect(seen).toEqual(keys);
    }));

  it('lists extents in both directions', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await dcObjUpdate(obj, DKEY, [array(1, [0, 2], [5, 1], [9, 3])], [Buffer.alloc(6)]);
      const up = await dcObjListRecxs(obj, DKEY, AKEY, { limit: 2 });
      expect(up.items.map(({ recx }) => recx.idx)).toEqual([0n, 5n]);
      const rest = await dcObjListRecxs(obj, DKEY, AKEY, { limit: 2, anchor: up.next });
      expect(rest.items.map(({ recx }) => recx.idx)).toEqual([9n]);
      expect(rest.next).toBeUndefined();
      const down = await dcObjListRecxs(obj, DKEY, AKEY, { descending: true });
      expect(down.items.map(({ recx }) => recx.idx)).toEqual([9n, 5n, 0n]);
    }));

  it('reduces a dkey query over all groups', () =>
    withSystem({ targets: 2 }, async (system) => {
      const obj = newObject(system, { type: ObjectType.DKEY_UINT64, groups: 2 });
      const MAX_DKEY = 1 | 4 | 16;
      expect(await dcObjQueryKey(obj, MAX_DKEY, { akey: AKEY })).toEqual({ maxEpoch: 0n });
      for (let i = 1; i <= 20; i++) {
        const dkey = Buffer.alloc(8);
        dkey.writeBigUInt64LE(BigInt(i));
        await dcObjUpdate(obj, dkey, [single('a', AKEY)], [AKEY]);
      }
      const largest = await dcObjQueryKey(obj, MAX_DKEY, { akey: AKEY });
      expect(Buffer.from(largest.dkey ?? []).readBigUInt64LE()).toBe(20n);
      const smallest = await dcObjQueryKey(obj, 2 | 4 | 16, { akey: AKEY });
      expect(Buffer.from(smallest.dkey ?? []).readBigUInt64LE()).toBe(1n);
      expect((await dcObjQueryKey(obj, 0)).maxEpoch).toBe(largest.maxEpoch);
    }));

  it('refuses query flags that do not go together: DER_INVAL', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      const integers = newObject(system, { type: ObjectType.MULTI_UINT64 });
      for (const flags of [4, 1, 1 | 2, 4 | 1 | 2]) {
        await expect(dcObjQueryKey(integers, flags, {})).rejects.toThrow(/DER_INVAL/);
      }
      await expect(dcObjQueryKey(integers, 8 | 2, {})).rejects.toThrow(/DER_INVAL/);
      await expect(dcObjQueryKey(obj, 4 | 2, {})).rejects.toThrow(/DER_INVAL/);
    }));

  it('punches akeys, dkeys and whole objects', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      for (let i = 0; i < 10; i++) await put(obj, `key-${i}`, 'a', 'v');
      await dcObjPunchAkeys(obj, Buffer.from('key-1'), [AKEY]);
      await expect(dcObjPunchDkey(obj, Buffer.from('key-1'), { flags: Cond.PUNCH })).rejects.toThrow(/DER_NONEXIST/);
      await dcObjPunchDkey(obj, Buffer.from('key-2'), { flags: Cond.PUNCH });
      await dcObjPunchDkey(obj, Buffer.from('never there'));
      await dcObjPunch(obj);
      for (let i = 0; i < 10; i++) {
        const [found] = await dcObjFetch(obj, Buffer.from(`key-${i}`), [single('a')]);
        expect(found?.size).toBe(0);
      }
    }));

  it('lists the objects of a container, each once', () =>
    withSystem({ targets: 2 }, async (system) => {
      const wide = newObject(system, { groups: 2 });
      for (let i = 0; i < 10; i++) await put(wide, `key-${i}`, 'a', 'v');
      const narrow = newObject(system);
      await put(narrow, 'd', 'a', 'v');
      const seen = [];
      for await (const oid of dcObjListAll(system.cont)) seen.push(oid.lo);
      expect(seen.sort()).toEqual([wide.oid.lo, narrow.oid.lo].sort());
    }));
});
