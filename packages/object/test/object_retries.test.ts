import { Cond, DaosError } from '@daos/common';

import { dcObjFetch, dcObjUpdate } from '../src/dc/index.js';
import { ObjFlag } from '../src/rpc.js';
import { AKEY, DKEY, newObject, put, single, text, withSystem } from './object_fixture.js';

describe('retries', () => {
  const timedOut = new DaosError('TIMEDOUT', 'injected');

  it('sends an update again after transport errors, with the same id', () =>
    withSystem({}, async (system) => {
      let left = 2;
      system.caller.interfere = () => (left-- > 0 ? new DaosError('HG', 'injected') : 'pass');
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      expect(system.caller.calls.map(({ flags }) => (flags & ObjFlag.RESEND) !== 0)).toEqual([false, true, true]);
      expect(system.refreshes).toBe(2);
    }));

  it('waits a minute for the first attempt of an update whose timeout is a day', () =>
    withSystem({}, async (system) => {
      const { caller } = system;
      const call = caller.call.bind(caller);
      const timeouts: (number | undefined)[] = [];
      caller.call = (to, rpc, input, options) => {
        timeouts.push(options?.timeoutMs);
        return call(to, rpc, input, options);
      };
      await dcObjUpdate(newObject(system), DKEY, [single('a', AKEY)], [AKEY], { timeoutMs: 86_400_000 });
      expect(timeouts).toEqual([60_000]);
    }));

  it('comes again with the id that an overloaded target gave it', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      const ids: number[] = [];
      system.overload = (id) => (ids.push(id) === 1 ? 4711 : 0);
      await put(obj, 'dkey', 'a', 'value');
      expect(ids).toEqual([0, 4711]);
      system.overload = (id) => (ids.push(id) === 3 ? 5 : 0);
      const [found] = await dcObjFetch(obj, DKEY, [single('a')]);
      expect(ids).toEqual([0, 4711, 0, 5]);
      expect(text(found?.data)).toBe('value');
    }));

  it('executes an insert once when its reply was lost, and does not answer DER_EXIST to its own insert', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      let lost = false;
      system.caller.interfere = () => (lost ? 'pass' : ((lost = true), { loseReply: timedOut }));
      await put(obj, 'dkey', 'a', 'value', Cond.DKEY_INSERT);
      expect(system.containers[0]?.updates).toBe(1);
      await expect(put(obj, 'dkey', 'a', 'value', Cond.DKEY_INSERT)).rejects.toThrow(/DER_EXIST/);
    }));

  it('waits while the first try is still being executed', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      let release = () => {};
      const held = new Promise<void>((resolve) => (release = resolve));
      const memory = system.containers[0]!;
      memory.durable = () => held;
      let tries = 0;
      system.caller.interfere = () => {
        if (++tries === 1) return { giveUp: timedOut };
        // the second one has met the first
        if (tries === 3) release();
        return 'pass';
      };
      await put(obj, 'dkey', 'a', 'v');
      expect(memory.updates).toBe(1);
      expect(system.caller.calls.length).toBeGreaterThan(2);
    }));

  it('refreshes the pool map when the target has a newer one', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      await put(obj, 'dkey', 'a', 'value');
      system.serverMapVersion = 5;
      await put(obj, 'dkey', 'a', 'other');
      expect(system.map.version).toBe(5);
      expect(obj.mapVersion).toBe(5);
    }));

  it('gives up at the deadline, naming the object, the attempts and the last failure', () =>
    withSystem({}, async (system) => {
      system.caller.interfere = () => new DaosError('UNREACH', 'injected');
      const obj = newObject(system);
      const failing = dcObjFetch(obj, DKEY, [single('a')], [], { timeoutMs: 100 });
      await expect(failing).rejects.toThrow(/DER_UNREACH.*OBJ_FETCH of object .* did not succeed within 0.1 s .*injected/);
    }));

  it('does not retry what will not pass: DER_NO_HDL, DER_NO_PERM', () =>
    withSystem({}, async (system) => {
      system.handleKnown = false;
      const obj = newObject(system);
      await expect(put(obj, 'd', 'a', 'v')).rejects.toThrow(/DER_NO_HDL/);
      expect(system.caller.calls.length).toBe(1);
    }));

  it('ends with DER_CANCELED when the signal fires while it waits for the next attempt', () =>
    withSystem({}, async (system) => {
      system.caller.interfere = () => new DaosError('UNREACH', 'injected');
      const obj = newObject(system);
      const abort = new AbortController();
      setTimeout(() => {
        abort.abort();
      }, 30);
      await expect(dcObjUpdate(obj, DKEY, [single('a', AKEY)], [AKEY], { signal: abort.signal })).rejects.toThrow(/DER_CANCELED/);
    }));

  it('resends an update that was damaged on its way at most ten times, whatever else failed', () =>
    withSystem({}, async (system) => {
      const obj = newObject(system);
      let waits = 0;
      const realTimeout = globalThis.setTimeout;
      globalThis.setTimeout = ((run: () => void) => {
        waits++;
        return realTimeout(run, 0);
      }) as unknown as typeof setTimeout;
      try {
        system.caller.interfere = () => new DaosError('CSUM', 'injected');
        await expect(put(obj, 'd', 'a', 'v')).rejects.toThrow(/DER_CSUM/);
        expect(waits).toBeGreaterThanOrEqual(10);
        expect(system.caller.calls.length).toBe(11);
        let busy = 5;
        system.caller.calls.length = 0;
        system.caller.interfere = () => (busy-- > 0 ? new DaosError('TX_BUSY', 'injected') : new DaosError('CSUM', 'injected'));
        await expect(put(obj, 'd', 'a', 'v')).rejects.toThrow(/DER_CSUM/);
        expect(system.caller.calls.length).toBe(5 + 11);
      } finally {
        globalThis.setTimeout = realTimeout;
      }
    }));
});
