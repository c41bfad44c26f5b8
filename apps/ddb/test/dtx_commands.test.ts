import { CONTAINER, OBJECT_PATH, OTHER, POOL, type FakePool } from './fake_pool.js';
import { writableFake, type TestSession } from './harness.js';

let test: TestSession;
let pool: FakePool;

beforeEach(async () => {
  const fake = await writableFake();
  test = fake.test;
  pool = fake.store.pool;
});

describe('the commands for transactions', () => {
  const uuid = OTHER;
  const active = (hlc: bigint) => {
    const oid = { oid: { hi: 1n, lo: 2n }, shard: 3, layoutVersion: 1 };
    return { id: { uuid, hlc }, epoch: 50n + hlc, oid, groupCount: 1, version: 2, recordCount: 4, flags: 1, mbsFlags: 8 };
  };
  const committed = (no: number) => ({ id: { uuid, hlc: BigInt(no + 1) }, epoch: BigInt(no + 100), commitTime: 1000 + no });

  beforeEach(() => {
    pool.active = [active(0x10n), active(0x11n)];
    pool.committed = Array.from({ length: 10 }, (_, no) => committed(no));
  });

  it('show and count them', async () => {
    const all = await test.run(`dtx_dump /${CONTAINER}`);
    expect(all).toContain(`ID: ${OTHER}.10\n  Epoch: 66\n  Grp Cnt: 1\n  Ver: 2\n  Rec Cnt: 4\n  Mbs Flags: 8\n  Flags: 1\n  Oid: 1.2.3.1`);
    expect(all).toContain(`ID: ${OTHER}.a\n  Epoch: 109`);
    expect(await test.run(`dtx_dump -a /${CONTAINER}`)).not.toContain('Committed');
    expect(await test.run(`dtx_dump -c /${CONTAINER}`)).not.toContain('Active');
    expect(await test.run(`dtx_stat /${CONTAINER}`)).toBe(`${CONTAINER}: 2 active, 10 committed`);
    expect(await test.run('dtx_stat -d')).toContain('1970-01-01T00:16:40.000Z to 1970-01-01T00:16:49.000Z');
  });

  it('commit and abort an active one', async () => {
    await test.run(`dtx_act_commit /${CONTAINER} ${OTHER}.10`);
    await test.run(`dtx_act_abort [0] ${OTHER}.0x11`);
    expect(pool.active).toEqual([]);
    expect(pool.committed).toHaveLength(11);
    await expect(test.run(`dtx_act_abort [0] ${OTHER}.11`)).rejects.toThrow('DER_NONEXIST');
    await expect(test.run(`dtx_act_commit [0] ${OTHER}.99`)).rejects.toThrow('DER_NONEXIST');
  });

  it('drop invalid records of one or of all active ones', async () => {
    await test.run(`dtx_act_discard_invalid [0] ${OTHER}.11`);
    expect(await test.run('dtx_act_discard_invalid [0] all')).toContain(`${OTHER}.10: 2 records dropped`);
    expect(pool.discarded.map(({ hlc }) => hlc)).toEqual([0x11n, 0x10n, 0x11n]);
  });

  it.each(['dtx_dump', 'dtx_cmt_clear', 'dtx_act_commit', 'dtx_act_abort', 'dtx_act_discard_invalid'])(
    '%s needs the path of a container',
    async (command) => {
      const id = command.startsWith('dtx_act') ? ` ${OTHER}.10` : '';
      await expect(test.run(command)).rejects.toThrow('DER_INVAL');
      await expect(test.run(`${command} /${id}`)).rejects.toThrow('DER_INVAL');
      await expect(test.run(`${command} ${OBJECT_PATH}${id}`)).rejects.toThrow('DER_INVAL');
      await expect(test.run(`${command} /${POOL}${id}`)).rejects.toThrow(/DER_INVAL.*invalid container/);
    },
  );

  it.each(['dtx_act_commit', 'dtx_act_abort', 'dtx_act_discard_invalid'])('%s needs a transaction id', async (command) => {
    for (const id of ['', 'garbage.more', `${OTHER}.garbage`, 'garbage.123', OTHER]) {
      await expect(test.run(`${command} [0] ${id}`)).rejects.toThrow('DER_INVAL');
    }
  });

  it('dtx_cmt_clear forgets the committed ones', async () => {
    expect(await test.run('dtx_cmt_clear [0]')).toBe('removed 10 committed transactions');
    expect(pool.committed).toEqual([]);
  });

  it('dtx_aggr without a time forgets all', async () => {
    pool.committed = pool.committed.slice(0, 8);
    expect(await test.run('dtx_aggr [0]')).toBe(`${CONTAINER}: removed 8 committed transactions`);
    expect(pool.committed).toEqual([]);
  });

  it('dtx_aggr with a time forgets exactly the older ones, and another without one the rest', async () => {
    expect(await test.run('dtx_aggr [0] -t 1002')).toContain('removed 3');
    expect(pool.committed.map(({ commitTime }) => commitTime)[0]).toBe(1003);
    expect(await test.run('dtx_aggr [0]')).toContain('removed 7');
  });

  it('dtx_aggr takes a date instead, and no nonsense', async () => {
    const local = new Date(1002 * 1000);
    const two = (value: number): string => String(value).padStart(2, '0');
    const date = `${local.getFullYear()}-${two(local.getMonth() + 1)}-${two(local.getDate())} ${two(local.getHours())}:${two(local.getMinutes())}:${two(local.getSeconds())}`;
    expect(await test.run(`dtx_aggr -d '${date}'`)).toContain(`${CONTAINER}: removed 3`);
    for (const options of ['-t x', '-t -1', "-d '2024-13-01 00:00:00'", "-d '2024-02-30 00:00:00'", '-d today', `-t 5 -d '${date}'`]) {
      await expect(test.run(`dtx_aggr ${options}`)).rejects.toThrow('DER_INVAL');
    }
  });
});
