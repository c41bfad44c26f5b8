import { DATA_BYTES_MAX } from '@daos/cart';
import { ChecksumType, Cond, DaosError, IodType, ObjectType, objectIdEncode } from '@daos/common';

import { dcObjFetch, dcObjListDkeys, dcObjOpen, dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate } from '../src/dc/index.js';
import { ObjFlag } from '../src/rpc.js';
import { AKEY, DKEY, array, newObject, put, single, text, withSystem } from './object_fixture.js';

const CRC32 = { type: 2, chunkBytes: 4, serverVerify: true };

describe('object I/O over the network', () => {
  it('fetches what was updated: single values of many sizes, with checksums verified at both ends', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      for (const size of [1, 3, 4096, 131_071, 1 << 20]) {
        const value = Buffer.alloc(size, size % 251);
        await dcObjUpdate(obj, DKEY, [single('a', value)], [value]);
        const [found] = await dcObjFetch(obj, DKEY, [single('a')]);
        expect(found?.size).toBe(size);
        expect(Buffer.compare(found?.data ?? Buffer.alloc(0), value)).toBe(0);
      }
    }));

  it('runs the example of the README', () =>
    withSystem({ checksum: CRC32 }, async ({ cont }) => {
      const oid = objectIdEncode({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, 1, 1);
      const obj = dcObjOpen(cont, oid, { writable: true });
      const value = Buffer.from('hello');
      const iod = { akey: Buffer.from('greeting'), type: IodType.SINGLE, size: value.length, recxs: [] };
      await dcObjUpdate(obj, Buffer.from('dkey'), [iod], [value]);
      const [found] = await dcObjFetch(obj, Buffer.from('dkey'), [{ ...iod, size: 0 }]);
      expect(text(found?.data)).toBe('hello');
    }));

  it('mixes present and absent akeys: absent ones have size 0', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'b', 'value');
      const found = await dcObjFetch(obj, DKEY, [single('a'), single('b'), single('c')]);
      expect(found.map(({ size }) => size)).toEqual([0, 5, 0]);
      expect(text(found[1]?.data)).toBe('value');
    }));

  it('leaves holes of an array untouched and reports what is present', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await dcObjUpdate(obj, DKEY, [array(1, [2, 3], [7, 2])], [Buffer.from('abcde')]);
      const into = Buffer.alloc(10, '.');
      const [found] = await dcObjFetch(obj, DKEY, [array(1, [0, 10])], [into]);
      expect(into.toString()).toBe('..abc..de.');
      expect(found?.present).toEqual([
        { idx: 2n, nr: 3n },
        { idx: 7n, nr: 2n },
      ]);
    }));

  it('reads, but does not write, in a pool whose targets may come back without what is written', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      for (const handle of system.handles) Object.assign(handle, { isPoolReadOnly: true });
      await expect(put(obj, 'dkey', 'a', 'new')).rejects.toThrow(/DER_NO_PERM.*no_data_sync/);
      await expect(dcObjPunch(obj)).rejects.toThrow('DER_NO_PERM');
      expect(text((await dcObjFetch(obj, DKEY, [single('a')]))[0]?.data)).toBe('value');
    }));

  it("asks a target's store for no more than a reply carries", () =>
    withSystem({}, async (system) => {
      const [container] = system.containers;
      if (!container) throw new Error('no target');
      const limits: (number | undefined)[] = [];
      const fetch = container.fetch.bind(container);
      container.fetch = (request) => {
        limits.push(request.bytesMax);
        return fetch(request);
      };
      await dcObjFetch(newObject(system), DKEY, [single('a')]);
      expect(limits).toEqual([DATA_BYTES_MAX]);
    }));

  it("lands a full read directly in the caller's buffer", () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      const data = Buffer.alloc(300_000, 'xyz');
      await dcObjUpdate(obj, DKEY, [array(1, [100, data.length])], [data]);
      const into = Buffer.alloc(data.length);
      const [found] = await dcObjFetch(obj, DKEY, [array(1, [100, data.length])], [into]);
      expect(found?.data).toBe(into);
      expect(into.equals(data)).toBe(true);
    }));

  it('sends new checksums for chunks that are cut or mixed, stored ones for whole chunks', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await dcObjUpdate(obj, DKEY, [array(1, [0, 16])], [Buffer.from('0123456789abcdef')]);
      await dcObjUpdate(obj, DKEY, [array(1, [6, 4])], [Buffer.from('WXYZ')]);
      const [found] = await dcObjFetch(obj, DKEY, [array(1, [2, 12], [0, 1])]);
      expect(text(found?.data)).toBe('2345WXYZabcd0');
    }));

  it('answers DER_CSUM when stored bytes changed, and the client tells the target', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      const [shard] = [...(system.containers[0]?.shards.values() ?? [])];
      const stored = [...(shard?.dkeys.values() ?? [])][0]?.get(AKEY.toString('hex'))?.single;
      if (stored) stored.data[0] = 0;
      system.caller.calls.length = 0;
      await expect(dcObjFetch(obj, DKEY, [single('a')])).rejects.toThrow(/DER_CSUM/);
      expect(system.caller.calls.map(({ flags }) => flags & ObjFlag.CSUM_REPORT)).toEqual([0, ObjFlag.CSUM_REPORT]);
      expect(system.caller.calls[1]?.to).toEqual(system.caller.calls[0]?.to);
    }));

  it('answers DER_CSUM also when the report of it does not arrive', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      const [shard] = [...(system.containers[0]?.shards.values() ?? [])];
      const stored = [...(shard?.dkeys.values() ?? [])][0]?.get(AKEY.toString('hex'))?.single;
      if (stored) stored.data[0] = 0;
      let sent = 0;
      system.caller.interfere = () => (sent++ === 0 ? 'pass' : new DaosError('NO_HDL', 'injected'));
      await expect(dcObjFetch(obj, DKEY, [single('a')])).rejects.toThrow(/DER_CSUM/);
      expect(sent).toBe(2);
    }));

  it('answers DER_CSUM for a cut chunk whose stored bytes changed', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await dcObjUpdate(obj, DKEY, [array(1, [0, 8])], [Buffer.from('01234567')]);
      const [shard] = [...(system.containers[0]?.shards.values() ?? [])];
      const extent = [...(shard?.dkeys.values() ?? [])][0]?.get(AKEY.toString('hex'))?.extents[0];
      if (extent) extent.data[0] = 0;
      system.caller.calls.length = 0;
      await expect(dcObjFetch(obj, DKEY, [array(1, [2, 2])])).rejects.toThrow(/DER_CSUM/);
      // the target found it itself and needs no report
      expect(system.caller.calls.length).toBe(1);
      const [intact] = await dcObjFetch(obj, DKEY, [array(1, [4, 4])]);
      expect(text(intact?.data)).toBe('4567');
    }));

  it('notices a key that was changed on its way and sends the update again', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      let left = 1;
      system.caller.tamper = (input) => (left-- > 0 ? { ...input, dkey: Buffer.from('elsewhere') } : input);
      await put(obj, 'dkey', 'a', 'value');
      expect((await dcObjListDkeys(obj)).items.map(text)).toEqual(['dkey']);
      left = 1;
      await expect(dcObjFetch(obj, DKEY, [single('a')])).rejects.toThrow(/DER_CSUM.*dkey/);
    }));

  it('notices a value that was changed on its way when the server verifies, and sends it again', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      let left = 1;
      system.caller.tamper = <Req>(input: Req): Req => {
        const { iods } = input as { iods?: readonly { checksums?: Uint8Array }[] };
        if (left-- <= 0 || !iods) return input;
        return { ...input, iods: iods.map((iod) => ({ ...iod, checksums: Buffer.alloc(iod.checksums?.length ?? 0) })) };
      };
      await put(obj, 'dkey', 'a', 'value');
      expect(system.caller.calls.length).toBe(2);
      const [found] = await dcObjFetch(obj, DKEY, [single('a')]);
      expect(text(found?.data)).toBe('value');
    }));

  it('leaves it to helper threads to verify what takes long', () =>
    withSystem({ checksum: { type: ChecksumType.SHA256, chunkBytes: 32_768, serverVerify: true } }, async (system) => {
      const obj = newObject(system);
      const value = Buffer.alloc(300_000, 'x');
      await put(obj, 'dkey', 'a', 'short');
      expect(system.offloaded).toEqual([]);
      let left = 1;
      system.caller.tamper = <Req>(input: Req): Req => {
        const { iods } = input as { iods?: readonly { checksums?: Uint8Array }[] };
        return left-- <= 0 || !iods ? input : { ...input, iods: iods.map((iod) => ({ ...iod, checksums: Buffer.alloc(32) })) };
      };
      await dcObjUpdate(obj, DKEY, [single('a', value)], [value]);
      expect(system.offloaded).toEqual(['obj.verifyValue', 'obj.verifyValue']);
      expect(system.containers[0]?.updates).toBe(2);
    }));

  it('hands a large array to the shard and verifies it while it arrives, and stores nothing of it when any chunk is damaged', () =>
    withSystem({ checksum: { ...CRC32, chunkBytes: 3000 } }, async (system) => {
      const obj = newObject(system);
      const value = Buffer.alloc(7 * 400_000, 'pipeline');
      const iod = array(7, [1001, 300_000], [500_000, 100_000]);
      const events: (number | string)[] = [];
      const intake = { received: (bytes: number) => events.push(bytes), release: () => events.push('released') };
      Object.assign(system.containers[0] ?? {}, { intake: () => intake });
      const damaged = [0, 0.5, 0.999];
      system.caller.tamper = <Req>(input: Req): Req => {
        const [sent] = (input as { iods?: readonly { checksums: Uint8Array }[] }).iods ?? [];
        const share = sent && damaged.shift();
        if (!sent || share === undefined) return input;
        const checksums = sent.checksums.map((byte, i) => (i === Math.floor(share * sent.checksums.length) ? byte ^ 1 : byte));
        return { ...input, iods: [{ ...sent, checksums }] };
      };
      await dcObjUpdate(obj, DKEY, [iod], [value]);
      expect([damaged, system.containers[0]?.updates]).toEqual([[], 1]);
      const attempts = events.join().split('released').slice(0, -1);
      const reached = attempts.map((attempt) => Math.max(...attempt.split(',').map(Number)));
      expect(reached).toHaveLength(4);
      expect(reached[0]).toBeLessThanOrEqual(1 << 20);
      expect(reached[3]).toBeGreaterThanOrEqual(2 << 20);
      expect(reached[3]).toBeLessThan(value.length);
      const [found] = await dcObjFetch(obj, DKEY, [iod]);
      expect(value.equals(found?.data ?? Buffer.alloc(0))).toBe(true);
    }));

  it.each([true, false])(
    'is refused with DER_CSUM when it brings no checksums to a container that has them (server verifies: %s)',
    (serverVerify) =>
      withSystem({ checksum: { ...CRC32, serverVerify } }, async (system) => {
        const obj = newObject(system);
        let left = 1;
        system.caller.tamper = (input) => (left-- > 0 ? { ...input, checksumType: 0 } : input);
        await put(obj, 'dkey', 'a', 'value');
        expect(system.caller.calls.length).toBe(2);
        expect(system.containers[0]?.updates).toBe(1);
        const [found] = await dcObjFetch(obj, DKEY, [single('a')]);
        expect(text(found?.data)).toBe('value');
      }),
  );

  it('needs no checksums for what it only punches', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      system.caller.calls.length = 0;
      system.caller.tamper = (input) => ({ ...input, checksumType: 0 });
      await dcObjUpdate(obj, DKEY, [single('a')], [Buffer.alloc(0)]);
      expect(system.caller.calls.length).toBe(1);
      const [found] = await dcObjFetch(obj, DKEY, [single('a')]);
      expect(found?.size).toBe(0);
    }));

  it('asks for sizes without data', () =>
    withSystem({ checksum: CRC32 }, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 's', 'value');
      await dcObjUpdate(obj, DKEY, [array(4, [1, 2])], [Buffer.alloc(8)]);
      const found = await dcObjFetch(obj, DKEY, [single('s'), array(0, [0, 5])], [], { sizeOnly: true });
      expect(found.map(({ size, data }) => [size, data.length])).toEqual([
        [5, 0],
        [4, 0],
      ]);
      expect(found[1]?.present).toEqual([{ idx: 1n, nr: 2n }]);
    }));

  it('refuses a buffer that is too small for the stored records: DER_REC2BIG', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await dcObjUpdate(obj, DKEY, [array(8, [0, 4])], [Buffer.alloc(32)]);
      await expect(dcObjFetch(obj, DKEY, [array(1, [0, 4])], [Buffer.alloc(4)])).rejects.toThrow(/DER_REC2BIG/);
    }));

  it('checks arguments before anything is sent', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      const integers = newObject(system, { type: ObjectType.DKEY_UINT64 });
      const value = Buffer.from('x');
      const cases: [() => Promise<unknown>, RegExp][] = [
        [() => dcObjUpdate(obj, Buffer.alloc(0), [single('a', value)], [value]), /DER_INVAL.*empty dkey/],
        [() => dcObjUpdate(obj, DKEY, [], []), /DER_INVAL/],
        [() => dcObjUpdate(obj, DKEY, [single('', value)], [value]), /DER_INVAL.*empty akey/],
        [() => dcObjUpdate(obj, DKEY, [array(1, [0, 4], [2, 4])], [Buffer.alloc(8)]), /DER_INVAL.*overlaps/],
        [() => dcObjUpdate(obj, DKEY, [array(1, [4, 4], [0, 4], [6, 1])], [Buffer.alloc(9)]), /DER_INVAL.*overlaps/],
        [() => dcObjUpdate(obj, DKEY, [array(1, [0, 0])], [Buffer.alloc(0)]), /DER_INVAL/],
        [() => dcObjUpdate(obj, DKEY, [{ ...array(1), recxs: [{ idx: 1n << 63n, nr: 1n }] }], [value]), /DER_INVAL/],
        [() => dcObjUpdate(obj, DKEY, [array(1, [0, 4])], [value]), /DER_REC2BIG/],
        [() => dcObjUpdate(obj, DKEY, [single('a', value)], [value], { flags: Cond.DKEY_FETCH }), /DER_INVAL/],
        [() => dcObjUpdate(obj, DKEY, [single('a', value)], [value], { flags: Cond.PER_AKEY | Cond.AKEY_INSERT }), /DER_INVAL/],
        [() => dcObjFetch(obj, DKEY, [single('a')], [], { flags: Cond.DKEY_INSERT }), /DER_INVAL/],
        [() => dcObjFetch(obj, DKEY, [array(1, [0, 9])], [Buffer.alloc(8)]), /DER_REC2BIG/],
        [() => dcObjFetch(integers, Buffer.alloc(7), [single('a')]), /DER_INVAL.*8 bytes/],
        [() => dcObjPunchDkey(integers, Buffer.alloc(9)), /DER_INVAL/],
        [() => dcObjPunchAkeys(obj, DKEY, []), /DER_INVAL/],
      ];
      for (const [run, expected] of cases) await expect(run()).rejects.toThrow(expected);
      expect(system.caller.calls).toEqual([]);
    }));

  it('refuses classes with redundancy by name, and modification through a read-only handle', () =>
    withSystem({}, async (system) => {
      expect(() => newObject(system, { className: 'EC_2P1G1' })).toThrow(/DER_NOSYS.*EC_2P1G1/);
      const oid = objectIdEncode({ hi: 0n, lo: 1n }, 0, 1, 1);
      const readOnly = dcObjOpen(system.cont, oid, { writable: false });
      await expect(put(readOnly, 'd', 'a', 'v')).rejects.toThrow(/DER_NO_PERM/);
      expect(() => dcObjOpen(system.cont, objectIdEncode({ hi: 0n, lo: 1n }, 99, 1, 1), { writable: true })).toThrow(/DER_INVAL/);
      readOnly.close();
      await expect(dcObjFetch(readOnly, DKEY, [single('a')])).rejects.toThrow(/DER_NO_HDL/);
    }));

  it('honours conditions per akey', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      const v = Buffer.from('v');
      const both = (a: number, b: number, flags: number) =>
        dcObjUpdate(obj, DKEY, [single('a', v, a), single('b', v, b)], [v, v], { flags });
      await expect(both(Cond.AKEY_INSERT, Cond.AKEY_UPDATE, Cond.DKEY_INSERT | Cond.PER_AKEY)).rejects.toThrow(/DER_NONEXIST/);
      await both(Cond.AKEY_INSERT, Cond.AKEY_INSERT, Cond.DKEY_INSERT | Cond.PER_AKEY);
      await expect(both(Cond.AKEY_INSERT, Cond.AKEY_UPDATE, Cond.DKEY_UPDATE | Cond.PER_AKEY)).rejects.toThrow(/DER_EXIST/);
    }));

  it('says that something exists already when that is durable', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'v');
      let flush = () => {};
      system.containers[0]!.whatWasRead = new Promise((resolve) => (flush = resolve));
      let isRefused = false;
      const refused = put(obj, 'dkey', 'a', 'w', Cond.DKEY_INSERT).catch((error: unknown) => {
        isRefused = true;
        throw error;
      });
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(isRefused).toBe(false);
      flush();
      await expect(refused).rejects.toThrow(/DER_EXIST/);
    }));

  it('shows a value, or that there is none, when that is durable', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'v');
      let flush = () => {};
      system.containers[0]!.whatWasRead = new Promise((resolve) => (flush = resolve));
      const read: string[] = [];
      const reading = ['a', 'b'].map((akey) =>
        dcObjFetch(obj, DKEY, [single(akey)]).then(([found]) => read.push(`${akey}: ${text(found?.data)}`)),
      );
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(read).toEqual([]);
      flush();
      await Promise.all(reading);
      expect(read.sort()).toEqual(['a: v', 'b: ']);
    }));
});
