import { COMMANDS } from '../src/commands/table.js';
import { CONTAINER, OBJECT_PATH, PATH, POOL, type FakePool, type FakeStore } from './fake_pool.js';
import { writableFake, type TestSession } from './harness.js';
import { scratchPerTest } from './scratch.js';

const scratch = scratchPerTest();
let test: TestSession;
let store: FakeStore;
let pool: FakePool;

beforeEach(async () => {
  ({ test, store } = await writableFake());
  ({ pool } = store);
});

describe('the commands', () => {
  it('have the names of DAOS', () => {
    expect(COMMANDS.map(({ name }) => name)).toEqual([
      'accept_stale_data',
      'close',
      'csum_dump',
      'dev_list',
      'dev_replace',
      'dtx_act_abort',
      'dtx_act_commit',
      'dtx_act_discard_invalid',
      'dtx_aggr',
      'dtx_cmt_clear',
      'dtx_dump',
      'dtx_stat',
      'feature',
      'help',
      'ilog_clear',
      'ilog_commit',
      'ilog_dump',
      'ls',
      'open',
      'prov_mem',
      'quit',
      'rm',
      'rm_pool',
      'smd_sync',
      'superblock_dump',
      'value_dump',
      'value_load',
      'vea_dump',
      'vea_update',
      'version',
    ]);
  });

  it('explain themselves', async () => {
    const all = await test.run('help');
    for (const { name } of COMMANDS) expect(all).toContain(name);
    expect(await test.run('help value_dump')).toContain('[dst]');
    expect(await test.run('ls --help')).toContain('--recursive');
    await expect(test.run('lss')).rejects.toThrow(/DER_INVAL.*unknown command/);
    await expect(test.run('ls -z')).rejects.toThrow(/DER_INVAL.*unknown option/);
    await expect(test.run('ls / /')).rejects.toThrow('DER_INVAL');
  });

  it('that modify need a shard that is open for writing', async () => {
    await test.run('close');
    await test.run(`open ${PATH}`);
    const source = await scratch.file('x');
    const lines = [
      `value_load ${source} ${OBJECT_PATH}/d/a`,
      `rm /${CONTAINER}`,
      `ilog_commit ${OBJECT_PATH}`,
      `ilog_clear ${OBJECT_PATH}`,
      `dtx_cmt_clear /${CONTAINER}`,
      `dtx_act_commit /${CONTAINER} ${POOL}.1`,
      `dtx_act_abort /${CONTAINER} ${POOL}.1`,
      `dtx_act_discard_invalid /${CONTAINER} all`,
      `dtx_aggr /${CONTAINER}`,
      'vea_update 5 6',
      'feature -e immutable',
      'rm_pool',
    ];
    for (const line of lines) await expect(test.run(line)).rejects.toThrow(/DER_INVAL.*-w/);
    expect(pool.tree.has(CONTAINER)).toBe(true);
    expect(store.calls).toEqual([]);
  });

  it('that need a shard say so when none is open', async () => {
    await test.run('close');
    for (const line of ['ls', 'superblock_dump', 'value_dump /[0]', 'vea_dump', `dtx_cmt_clear /${CONTAINER}`]) {
      await expect(test.run(line)).rejects.toThrow(/DER_NONEXIST.*open PATH/);
    }
  });
});
