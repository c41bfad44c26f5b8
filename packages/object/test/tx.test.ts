import { Cond, DaosError, IodType, type DerName, type Iod } from '@daos/common';

import {
  DcTx,
  dcObjFetch,
  dcObjListDkeys,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjQueryKey,
  dcObjUpdate,
  dcTxExpect,
  dcTxRun,
  type DcObject,
} from '../src/dc/index.js';
import { OBJ_FETCH, ObjFlag, TxOpKind, type ObjHead } from '../src/rpc.js';
import { ScriptedCont, type Answer, type Asked } from './fake/scripted_cont.js';

const single = (akey: string, size = 0): Iod => ({ akey: Buffer.from(akey), type: IodType.SINGLE, size, recxs: [] });
const key = (text: string) => Buffer.from(text);
const error = (der: DerName) => new DaosError(der, 'injected');
/** Every value that is asked for is `v`. */
const found = ({ name }: Asked): Answer =>
  name === 'OBJ_FETCH' ? { iods: [{ size: 1 }], data: 'v', checksumType: 0, checksumChunk: 0 } : undefined;

function put(obj: DcObject, dkey: string, value: string, tx?: DcTx, flags = 0): Promise<void> {
  return dcObjUpdate(obj, key(dkey), [single('a', value.length)], [Buffer.from(value)], { tx, flags });
}
async function get(obj: DcObject, dkey: string, tx?: DcTx): Promise<string | undefined> {
  const [value] = await dcObjFetch(obj, key(dkey), [single('a')], [], { tx });
  return value && Buffer.from(value.data).toString();
}
/** Operations of a commit as text: kind, dkey, akeys. */
function operationsOf({ input }: Asked): string[] {
  const names = Object.entries(TxOpKind);
  return input.ops.map(({ kind, dkey, iods, isExistence }) => {
    const name = names.find(([, value]) => value === kind)?.[0] ?? '?';
    return [
      name,
      Buffer.from(dkey ?? []).toString(),
      iods.map(({ akey }) => Buffer.from(akey).toString()).join(),
      isExistence ? 'exists' : '',
    ]
      .join(' ')
      .trim();
  });
}

describe('a transaction', () => {
  it('keeps modifications until it commits, and sends them with all that it has read, in one request', async () => {
    const system = new ScriptedCont(found);
    const [one, other] = [system.open(), system.open()];
    const tx = new DcTx(system.cont);
    expect(await get(one, 'read', tx)).toBe('v');
    await put(one, 'x', 'first', tx);
    await dcObjPunchDkey(other, key('y'), { tx });
    await dcObjPunchAkeys(other, key('z'), [key('b'), key('c')], { tx });
    expect(system.asked.map(({ name }) => name)).toEqual(['OBJ_FETCH']);
    await tx.commit();
    const [commit] = system.of('OBJ_CPD');
    expect(commit && operationsOf(commit)).toEqual(['READ read a', 'UPDATE x a', 'PUNCH_DKEY y', 'PUNCH_AKEYS z b,c']);
    expect(commit?.data).toBe('first');
    expect(commit?.input.readEpoch).toBe(100n);
    expect(tx.epoch).toBe(101n);
    expect(tx.state).toBe('committed');
  });

  it('passes the reply of the deprecated `complete` to its callback, and commits what that has read', async () => {
    const system = new ScriptedCont(found);
    const [obj, dkey] = [system.open(), key('read')];
    const tx = new DcTx(system.cont);
    const make = (head: ObjHead) => ({ head, dkey, checksumType: 0, checksumChunk: 0, iods: [] });
    const call = { obj, group: 0, write: false, rpc: OBJ_FETCH, flags: 0, apiFlags: 0, make, options: {} };
    const text = await tx.complete(call, { seen: () => [{ obj, group: 0, dkey }], succeeded: ({ data }) => Buffer.from(data).toString() });
    expect(text).toBe('v');
    await put(obj, 'x', 'first', tx);
    await tx.commit();
    expect(system.of('OBJ_CPD').map(operationsOf)).toEqual([['READ read', 'UPDATE x a']]);
  });

  it('names each target once, the leader first, which has most to do', async () => {
    const system = new ScriptedCont(found);
    const tx = new DcTx(system.cont);
    const wide = system.open('SX');
    for (let i = 0; i < 12; i++) await put(wide, `key ${i}`, 'v', tx);
    await tx.commit();
    const { input, to } = system.of('OBJ_CPD')[0] as Asked;
    const places = input.participants.flatMap((rank, i) => (i % 3 === 0 ? [`${rank}.${input.participants[i + 1]}`] : []));
    expect(new Set(places).size).toBe(places.length);
    expect(to).toEqual({ rank: input.participants[0], tag: (input.participants[1] as number) + 2 });
    const work = places.map((_, place) => input.ops.filter((op) => op.places[0] === place).length);
    expect(Math.max(...work)).toBe(work[0]);
    expect(work.reduce((a, b) => a + b)).toBe(12);
  });

  it('has all copies write and check', async () => {
    const system = new ScriptedCont(found);
    const tx = new DcTx(system.cont);
    const obj = system.open('RP_3G1');
    await get(obj, 'read', tx);
    await put(obj, 'write', 'v', tx);
    await tx.commit();
    const { input } = system.of('OBJ_CPD')[0] as Asked;
    expect(input.participants).toHaveLength(9);
    expect(input.ops.map(({ places }) => places.length)).toEqual([6, 6]);
  });

  it('reads everything as of the epoch that the first target has chosen, also reads that begin at the same time', async () => {
    const system = new ScriptedCont(found);
    const obj = system.open('SX');
    const tx = new DcTx(system.cont);
    expect(() => tx.epoch).toThrow(/DER_UNINIT/);
    await Promise.all(['a', 'b', 'c', 'd'].map((dkey) => get(obj, dkey, tx)));
    expect(system.asked.map(({ head }) => head.epoch)).toEqual([0n, 100n, 100n, 100n]);
    expect(new Set(system.asked.map(({ head }) => head.dtiHlc)).size).toBe(1);
    expect(tx.epoch).toBe(100n);
  });

  it('looks again at a known epoch when its first read finds nothing, and has then read that', async () => {
    const system = new ScriptedCont(({ name }) => (name === 'OBJ_FETCH' ? error('NONEXIST') : undefined));
    const obj = system.open();
    const tx = new DcTx(system.cont);
    await expect(dcObjFetch(obj, key('d'), [single('a')], [], { tx, flags: Cond.DKEY_FETCH })).rejects.toThrow(/DER_NONEXIST/);
    expect(system.asked.map(({ head }) => head.epoch === 0n)).toEqual([true, false]);
    await put(obj, 'd', 'v', tx);
    await tx.commit();
    expect(operationsOf(system.of('OBJ_CPD')[0] as Asked)).toEqual(['READ d  exists', 'UPDATE d a']);
  });

  it('notes listings and queries as reads of all below', async () => {
    const system = new ScriptedCont(({ name }) => {
      if (name === 'OBJ_DKEY_ENUMERATE') return { lengths: [] };
      return name === 'OBJ_QUERY_KEY' ? { found: false, maxEpoch: 0n } : undefined;
    });
    const obj = system.open();
    const tx = new DcTx(system.cont);
    await dcObjListDkeys(obj, { tx });
    await dcObjQueryKey(obj, 0, {}, { tx });
    await put(obj, 'd', 'v', tx);
    await tx.commit();
    expect(operationsOf(system.of('OBJ_CPD')[0] as Asked)).toEqual(['READ', 'UPDATE d a']);
  });

  it('copies values at once, or with zeroCopy when it commits', async () => {
    for (const zeroCopy of [false, true]) {
      const system = new ScriptedCont(found);
      const obj = system.open();
      const tx = new DcTx(system.cont, { zeroCopy });
      const value = Buffer.from('before');
      await dcObjUpdate(obj, key('d'), [single('a', 6)], [value], { tx });
      value.write('behind');
      await tx.commit();
      expect(system.of('OBJ_CPD')[0]?.data).toBe(zeroCopy ? 'behind' : 'before');
    }
  });

  it('judges conditions at once, and has read what they depend on', async () => {
    const there = new Set(['old']);
    const system = new ScriptedCont(({ name, input }) => {
      if (name !== 'OBJ_FETCH') return undefined;
      const dkey = Buffer.from((input as unknown as { dkey: Uint8Array }).dkey).toString();
      return there.has(dkey) ? { iods: [{ size: 0 }] } : error('NONEXIST');
    });
    const obj = system.open();
    const tx = new DcTx(system.cont);
    await expect(put(obj, 'old', 'v', tx, Cond.DKEY_INSERT)).rejects.toThrow(/DER_EXIST/);
    await expect(put(obj, 'new', 'v', tx, Cond.DKEY_UPDATE)).rejects.toThrow(/DER_NONEXIST/);
    await expect(dcObjPunchDkey(obj, key('new'), { tx, flags: Cond.PUNCH })).rejects.toThrow(/DER_NONEXIST/);
    await expect(put(obj, 'new', 'v', tx, Cond.DKEY_INSERT | Cond.AKEY_UPDATE)).rejects.toThrow(/DER_NONEXIST/);
    await put(obj, 'new', 'v', tx, Cond.DKEY_INSERT);
    expect(tx.state).toBe('open');
    await tx.commit();
    expect(operationsOf(system.of('OBJ_CPD')[0] as Asked)).toEqual(['READ old  exists', 'READ new  exists', 'UPDATE new a']);
  });

  it('demands values without reading them', async () => {
    const system = new ScriptedCont(found);
    const obj = system.open();
    const tx = new DcTx(system.cont);
    dcTxExpect(tx, obj, key('d'), [single('a', 3), single('gone')], [Buffer.from('yes'), Buffer.alloc(0)]);
    await tx.commit();
    const [commit] = system.asked;
    expect(commit && operationsOf(commit)).toEqual(['EXPECT d a,gone']);
    expect(commit?.data).toBe('yes');
  });

  it('sends nothing when it has changed nothing', async () => {
    const system = new ScriptedCont(found);
    const tx = new DcTx(system.cont);
    await get(system.open(), 'd', tx);
    await tx.commit();
    expect([tx.state, tx.epoch, system.of('OBJ_CPD').length]).toEqual(['committed', 100n, 0]);
  });
});

describe('the life of a transaction', () => {
  const states = async (tx: DcTx, obj: DcObject): Promise<string[]> => {
    const outcome = (work: () => unknown): Promise<string> =>
      Promise.resolve()
        .then(work)
        .then(
          () => 'done',
          (failure: unknown) => (failure as DaosError).der,
        );
    return [
      await outcome(() => put(obj, 'd', 'v', tx)),
      await outcome(() => get(obj, 'd', tx)),
      await outcome(() => tx.restart()),
      await outcome(() => tx.commit()),
      await outcome(() => tx.abort()),
    ];
  };

  it('refuses what does not fit its state', async () => {
    const system = new ScriptedCont(found);
    const obj = system.open();
    const committed = new DcTx(system.cont);
    await committed.commit();
    expect(await states(committed, obj)).toEqual(['NO_PERM', 'NO_PERM', 'NO_PERM', 'ALREADY', 'NO_PERM']);
    const aborted = new DcTx(system.cont);
    aborted.abort();
    expect(await states(aborted, obj)).toEqual(['NO_PERM', 'NO_PERM', 'NO_PERM', 'NO_PERM', 'ALREADY']);
    const reading = new DcTx(system.cont, { readOnly: true });
    await expect(put(obj, 'd', 'v', reading)).rejects.toThrow(/DER_NO_PERM.*reading only/);
    expect(await get(obj, 'd', reading)).toBe('v');
    const foreign = new DcTx(new ScriptedCont(found).cont);
    await expect(get(obj, 'd', foreign)).rejects.toThrow(/DER_INVAL.*not in the transaction's container/);
  });

  it('cannot be closed or committed again while it commits', async () => {
    let answer = (): void => undefined;
    const system = new ScriptedCont(() => new Promise((resolve) => (answer = () => resolve(undefined))));
    const tx = new DcTx(system.cont);
    await put(system.open(), 'd', 'v', tx);
    const committing = tx.commit();
    await expect(tx.commit()).rejects.toThrow(/DER_INPROGRESS/);
    expect(() => tx.close()).toThrow(/DER_BUSY/);
    await new Promise(setImmediate);
    answer();
    await committing;
    tx.close();
    expect(tx.state).toBe('committed');
  });

  it('fails when something that it has read has changed, and begins anew with another id and epoch', async () => {
    let refuse = true;
    const system = new ScriptedCont((asked) => (asked.name === 'OBJ_CPD' && refuse ? error('TX_RESTART') : found(asked)));
    const obj = system.open();
    const tx = new DcTx(system.cont);
    await get(obj, 'd', tx);
    await put(obj, 'd', 'v', tx);
    await expect(tx.commit()).rejects.toThrow(/DER_TX_RESTART/);
    expect(tx.state).toBe('failed');
    expect(system.of('OBJ_CPD')).toHaveLength(1);
    await expect(get(obj, 'd', tx)).rejects.toThrow(/DER_NO_PERM.*restart/);
    await tx.restart();
    refuse = false;
    await get(obj, 'd', tx);
    await put(obj, 'd', 'v', tx);
    await tx.commit();
    const [first, second] = system.of('OBJ_CPD') as [Asked, Asked];
    expect(second.head.dtiHlc).not.toBe(first.head.dtiHlc);
    expect(second.input.readEpoch).toBeGreaterThan(first.input.readEpoch);
    expect(operationsOf(second)).toEqual(['READ d a', 'UPDATE d a']);
    expect(new Set(system.of('OBJ_FETCH').map(({ head }) => head.dtiHlc)).size).toBe(1);
  });

  it('fails when a read comes too late, or the pool map changes', async () => {
    const late = new ScriptedCont(() => error('TX_RESTART'));
    const tx = new DcTx(late.cont);
    await expect(get(late.open(), 'd', tx)).rejects.toThrow(/DER_TX_RESTART/);
    expect(tx.state).toBe('failed');
    const system = new ScriptedCont(found);
    const other = new DcTx(system.cont);
    const obj = system.open();
    await get(obj, 'd', other);
    system.changeMap(2);
    await expect(get(obj, 'd', other)).rejects.toThrow(/DER_TX_RESTART.*version 1, now 2/);
    await other.restart();
    expect(await get(obj, 'd', other)).toBe('v');
  });

  it('fails when the pool map changes while its last read is retried', async () => {
    let reads = 0;
    const system: ScriptedCont = new ScriptedCont((asked) => {
      if (asked.name !== 'OBJ_FETCH' || ++reads !== 2) return found(asked);
      system.changeMap(2);
      return error('TIMEDOUT');
    });
    const [obj, tx] = [system.open(), new DcTx(system.cont, { readOnly: true })];
    await get(obj, 'd', tx);
    await expect(get(obj, 'e', tx)).rejects.toThrow(/DER_TX_RESTART.*version 1, now 2/);
    expect([reads, tx.state]).toEqual([3, 'failed']);
  });

  it('does not let a resend under a newer pool map pass the check of what it has read under the old one', async () => {
    const system: ScriptedCont = new ScriptedCont((asked, count) => {
      if (asked.name !== 'OBJ_CPD' || count > 1) return found(asked);
      system.changeMap(2);
      return error('TIMEDOUT');
    });
    const [obj, tx] = [system.open(), new DcTx(system.cont)];
    await get(obj, 'd', tx);
    await put(obj, 'd', 'v', tx);
    await tx.commit();
    expect(system.of('OBJ_CPD').map(({ head, input }) => [head.mapVersion, input.readEpoch])).toEqual([
      [1, 100n],
      [2, 1n],
    ]);
  });

  it("goes by the servers' clock after a first read that has found nothing, although its host's is behind", async () => {
    const system = new ScriptedCont((asked, count) => (count === 1 ? error('NONEXIST') : found(asked)));
    const minute = 60_000n * 16_000_000n;
    const serverTime = system.cont.pool.system.hlc.get() + 10n * minute;
    Object.assign(system.cont.pool.system, { serverTime: () => serverTime });
    await get(system.open(), 'd', new DcTx(system.cont));
    const { head } = system.of('OBJ_FETCH')[1] as Asked;
    expect(head.epoch).toBe(serverTime);
    expect([head.dtiHlc <= serverTime, head.dtiHlc > serverTime - minute]).toEqual([true, true]);
  });

  it('is over when a target refuses its modifications', async () => {
    const system = new ScriptedCont(() => error('NOSPACE'));
    const tx = new DcTx(system.cont);
    await put(system.open(), 'd', 'v', tx);
    await expect(tx.commit()).rejects.toThrow(/DER_NOSPACE/);
    expect(tx.state).toBe('aborted');
  });

  it('repeats on its own what has read nothing', async () => {
    const system = new ScriptedCont((_, count) => (count < 3 ? error('TX_RESTART') : undefined));
    const tx = new DcTx(system.cont);
    await put(system.open(), 'd', 'v', tx);
    await tx.commit();
    expect(system.asked).toHaveLength(3);
    expect(new Set(system.asked.map(({ head }) => head.dtiHlc)).size).toBe(1);
  });

  it('stays undecided when nobody answers, until another commit learns what became of it', async () => {
    let silent = true;
    const system = new ScriptedCont(() => (silent ? error('TIMEDOUT') : undefined));
    const tx = new DcTx(system.cont);
    await put(system.open(), 'd', 'v', tx);
    await expect(tx.commit({ timeoutMs: 20 })).rejects.toThrow(/DER_TIMEDOUT.*may have been committed/);
    expect(tx.state).toBe('committing');
    silent = false;
    const before = system.asked.length;
    await tx.commit();
    const [first, again] = [system.asked[0], system.asked[before]] as [Asked, Asked];
    expect(again.head.dtiHlc).toBe(first.head.dtiHlc);
    expect([first.head.flags & ObjFlag.RESEND, again.head.flags & ObjFlag.RESEND]).toEqual([0, ObjFlag.RESEND]);
    expect(tx.state).toBe('committed');
  });

  it('gets another id when its own is too old, but only if nobody can have made it', async () => {
    const answers = (...ders: DerName[]) =>
      new ScriptedCont((_, count) => (ders[count - 1] ? error(ders[count - 1] as DerName) : undefined));
    const unsent = answers('UNREACH', 'EP_OLD');
    const tx = new DcTx(unsent.cont);
    await put(unsent.open(), 'd', 'v', tx);
    await tx.commit();
    const ids = unsent.asked.map(({ head }) => head.dtiHlc);
    expect([ids[0] === ids[1], ids[1] === ids[2], ids.length]).toEqual([true, false, 3]);
    const unheard = answers('TIMEDOUT', 'EP_OLD');
    const other = new DcTx(unheard.cont);
    await put(unheard.open(), 'd', 'v', other);
    await expect(other.commit()).rejects.toThrow(/DER_EP_OLD.*can no longer be determined/);
    expect(unheard.asked).toHaveLength(2);
  });

  it('takes only as much as one message carries', async () => {
    const system = new ScriptedCont(found);
    const obj = system.open();
    const tx = new DcTx(system.cont, { zeroCopy: true });
    const value = Buffer.alloc(30 << 20);
    const write = (dkey: string) => dcObjUpdate(obj, key(dkey), [single('a', value.length)], [value], { tx });
    await write('a');
    await write('b');
    await expect(write('c')).rejects.toThrow(/DER_OVERFLOW.*bytes of values/);
    await put(obj, 'd', 'small', tx);
    await tx.commit();
    expect(operationsOf(system.asked[0] as Asked)).toEqual(['UPDATE a a', 'UPDATE b a', 'UPDATE d a']);
  });
});

describe('a function in a transaction', () => {
  it('runs again until nobody else was faster', async () => {
    const system = new ScriptedCont((asked, count) => (asked.name === 'OBJ_CPD' && count < 4 ? error('TX_RESTART') : found(asked)));
    const obj = system.open();
    let runs = 0;
    const result = await dcTxRun(system.cont, async (tx) => {
      runs++;
      const value = await get(obj, 'd', tx);
      await put(obj, 'd', `${value}${runs}`, tx);
      return runs;
    });
    expect(result).toBe(4);
    expect(system.of('OBJ_CPD').map(({ data }) => data)).toEqual(['v1', 'v2', 'v3', 'v4']);
  });

  it('changes nothing when it throws, or ends the transaction itself', async () => {
    const system = new ScriptedCont(found);
    const obj = system.open();
    await expect(
      dcTxRun(system.cont, async (tx) => {
        await put(obj, 'd', 'v', tx);
        throw new Error('mine');
      }),
    ).rejects.toThrow('mine');
    expect(
      await dcTxRun(system.cont, async (tx) => {
        await put(obj, 'd', 'v', tx);
        tx.abort();
        return 'result';
      }),
    ).toBe('result');
    expect(system.asked).toHaveLength(0);
  });

  it('gives up at the deadline, and says how often it has tried', async () => {
    const system = new ScriptedCont((asked) => (asked.name === 'OBJ_CPD' ? error('TX_RESTART') : found(asked)));
    const obj = system.open();
    await expect(
      dcTxRun(
        system.cont,
        async (tx) => {
          await get(obj, 'd', tx);
          await put(obj, 'd', 'v', tx);
        },
        { timeoutMs: 30 },
      ),
    ).rejects.toThrow(/DER_TX_RESTART.*conflicted with others in all \d+ attempts within 0 s/);
  });

  it('ends with its signal', async () => {
    const system = new ScriptedCont((asked) => (asked.name === 'OBJ_CPD' ? error('TX_RESTART') : found(asked)));
    const obj = system.open();
    const stop = new AbortController();
    const running = dcTxRun(
      system.cont,
      async (tx) => {
        await get(obj, 'd', tx);
        await put(obj, 'd', 'v', tx);
      },
      { signal: stop.signal },
    );
    setTimeout(() => stop.abort(), 10);
    await expect(running).rejects.toThrow(/DER_CANCELED/);
  });
});

describe('a modification of its own', () => {
  it('of an object with several groups is one transaction', async () => {
    const system = new ScriptedCont(found);
    await dcObjPunch(system.open('S4'));
    expect(system.asked.map(({ name }) => name)).toEqual(['OBJ_CPD']);
    const { input } = system.asked[0] as Asked;
    expect(input.ops.map(({ places }) => places.length)).toEqual([8]);
  });

  it('is told from those of other clients in the same process, whose clocks may show the same', async () => {
    const systems = [new ScriptedCont(found), new ScriptedCont(found)];
    for (const system of systems) for (let i = 0; i < 2; i++) await put(system.open(), 'd', 'v');
    const clients = systems.map(({ asked }) => new Set(asked.map(({ head }) => head.dtiClient)));
    expect(clients.map(({ size }) => size)).toEqual([1, 1]);
    expect([...(clients[0] as Set<string>)]).not.toEqual([...(clients[1] as Set<string>)]);
  });

  it('gets another id when its own is too old, but only if nobody can have made it', async () => {
    const answers = (...ders: DerName[]) =>
      new ScriptedCont((_, count) => (ders[count - 1] ? error(ders[count - 1] as DerName) : undefined));
    for (const flags of [0, Cond.DKEY_INSERT]) {
      const unsent = answers('UNREACH', 'EP_OLD');
      await put(unsent.open(), 'd', 'v', undefined, flags);
      expect(new Set(unsent.asked.map(({ head }) => head.dtiHlc)).size).toBe(2);
      for (const doubt of ['TIMEDOUT', 'HG', 'INPROGRESS', 'OOG'] as const) {
        const unheard = answers(doubt, 'EP_OLD');
        await expect(put(unheard.open(), 'd', 'v', undefined, flags)).rejects.toThrow(/DER_EP_OLD.*can no longer be determined/);
        expect(unheard.asked).toHaveLength(2);
      }
    }
  });
});
