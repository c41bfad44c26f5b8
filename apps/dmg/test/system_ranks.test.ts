import { RpcStatusError } from '@daos/control';
import {
  SystemCleanupResp,
  SystemDrainResp,
  SystemEraseResp,
  SystemExcludeResp,
  SystemQueryResp,
  SystemRebuildManageResp,
} from '@daos/proto/mgmt/system';

import { dmg, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

describe('dmg system exclude and clear-exclude', () => {
  it('names the ranks that were changed', async () => {
    const requests: { ranks: string; clear: boolean }[] = [];
    const answer = (request: { ranks: string; clear: boolean }): object => {
      requests.push(request);
      return SystemExcludeResp.fromPartial({ results: [{ rank: 0 }, { rank: 4 }] });
    };
    expect((await dmg({ SystemExclude: answer }, 'system', 'exclude', '--ranks', '0,4')).out).toBe('updated ranks: 0,4\n');
    await dmg({ SystemExclude: answer }, 'system', 'clear-exclude', '--ranks', '0,4');
    expect(requests.map(({ ranks, clear }) => [ranks, clear])).toEqual([
      ['0,4', false],
      ['0,4', true],
    ]);
  });

  it('needs ranks or hosts that exist', async () => {
    expect((await dmg({}, 'system', 'exclude')).err).toBe('ERROR: dmg: no ranks or hosts specified\n');
    const invalid = new RpcStatusError(2, 'invalid rank(s): 9');
    expect((await dmg({ SystemExclude: invalid }, 'system', 'clear-exclude', '--ranks', '9')).err).toBe(
      'ERROR: dmg: rpc error: code = Unknown desc = invalid rank(s): 9\n',
    );
  });
});

describe('dmg system drain and reintegrate', () => {
  const responses = [
    { id: 't1', results: [{ rank: 0 }, { rank: 1 }] },
    { id: 't2', results: [{ rank: 1, errored: true, msg: 'DER_BUSY(-1012): Device or resource busy' }] },
  ];

  it('tells for each pool what became of the ranks', async () => {
    const ran = await dmg({ SystemDrain: SystemDrainResp.fromPartial({ responses }) }, 'system', 'drain', '--ranks', '0-1');
    expect(ran).toMatchObject({
      code: 1,
      out: 'Pool Ranks Result Reason\n---- ----- ------ ------\nt1   [0-1] OK     -\nt2   1     FAIL   DER_BUSY(-1012): Device or resource busy\n',
      err: 'ERROR: dmg: system drain failed: rank 1 failed on pool t2\n',
    });
  });

  it('asks for reintegration by its own name', async () => {
    const answer = ({ reint }: { reint: boolean }): object =>
      SystemDrainResp.fromPartial({ responses: reint ? responses.slice(0, 1) : [] });
    expect(JSON.parse((await dmg({ SystemDrain: answer }, '-j', 'system', 'reint', '--ranks', '0-1')).out)).toMatchObject({
      response: { responses: [{ id: 't1', results: [{ rank: 0, errored: false, msg: '' }, { rank: 1 }] }] },
    });
  });

  it('needs ranks or hosts', async () => {
    expect((await dmg({}, 'system', 'drain')).err).toBe('ERROR: dmg: system drain failed: no ranks or hosts specified\n');
  });
});

describe('dmg system erase', () => {
  const running = SystemQueryResp.fromPartial({
    members: [
      { rank: 0, state: 'joined' },
      { rank: 1, state: 'stopped' },
      { rank: 2, state: 'ready' },
    ],
  });

  it('refuses while ranks run', async () => {
    expect(await dmg({ SystemQuery: running }, 'system', 'erase')).toMatchObject({
      code: 1,
      err: 'ERROR: dmg: system erase requires the following 2 ranks to be stopped: 0,2\n',
      calls: ['SystemQuery'],
    });
  });

  it('is silent when all went well, and names ranks that failed', async () => {
    const SystemQuery = SystemQueryResp.fromPartial({ members: [{ rank: 0, state: 'stopped' }] });
    expect(await dmg({ SystemQuery, SystemErase: SystemEraseResp.fromPartial({}) }, 'system', 'erase')).toMatchObject({
      code: 0,
      out: '',
      err: '',
    });
    const SystemErase = SystemEraseResp.fromPartial({ results: [{ rank: 0, errored: true, msg: 'it runs' }] });
    expect(await dmg({ SystemQuery, SystemErase }, 'system', 'erase')).toMatchObject({ code: 1, err: 'ERROR: dmg: failed rank 0\n' });
  });

  it('says that there is no system', async () => {
    const uninitialized = new RpcStatusError(2, 'system is uninitialized (storage format required?)');
    expect((await dmg({ SystemQuery: uninitialized }, 'system', 'erase')).err).toBe(
      'ERROR: dmg: System-Query command failed: rpc error: code = Unknown desc = system is uninitialized (storage format required?)\n',
    );
  });
});

describe('dmg system cleanup', () => {
  it('succeeds whether there were handles or not, and counts them with -v', async () => {
    const SystemCleanup = SystemCleanupResp.fromPartial({
      results: [
        { poolId: 't1', count: 3 },
        { poolId: 't2', count: 0 },
      ],
    });
    expect((await dmg({ SystemCleanup }, 'system', 'cleanup', 'host1')).out).toBe('System Cleanup Success\n');
    expect((await dmg({ SystemCleanup }, 'system', 'cleanup', '-v', 'host1')).out).toBe(
      'System Cleanup Success\nPool Handles Revoked\n---- ---------------\nt1   3\n',
    );
    expect((await dmg({ SystemCleanup: SystemCleanupResp.fromPartial({}) }, 'system', 'cleanup', '-v', 'host1')).out).toBe(
      'System Cleanup Success\nNo handles cleaned up\n',
    );
    expect((await dmg({}, 'system', 'cleanup')).err).toBe('ERROR: dmg: the required argument `machine to cleanup` was not provided\n');
  });
});

describe('dmg system rebuild and self-heal', () => {
  it('counts pools by outcome', async () => {
    const SystemRebuildManage = SystemRebuildManageResp.fromPartial({ results: [{ id: 'q1', opCode: 1 }] });
    expect((await dmg({ SystemRebuildManage }, 'system', 'rebuild', 'start')).out).toBe(
      'System-rebuild start requested for 1 pool\n- Successfully requested:            1 pool\nCommand completed successfully.\n',
    );
  });

  it('takes a pool without a rebuild for stopped', async () => {
    const idle = { errored: true, msg: 'DER_NONEXIST(-1005): The specified entity does not exist' };
    const answer = (...results: object[]): object => SystemRebuildManageResp.fromPartial({ results });
    expect(await dmg({ SystemRebuildManage: answer({ id: 'q1', ...idle }) }, 'system', 'rebuild', 'stop')).toMatchObject({
      code: 0,
      out: 'System-rebuild stop requested for 1 pool\n- Without active rebuild:            1 pool\nCommand completed successfully.\n',
    });
    expect((await dmg({ SystemRebuildManage: answer({ id: 'q1', ...idle }) }, '-j', 'system', 'rebuild', 'stop')).code).toBe(1);
    const mixed = answer(
      { id: 'q1', ...idle },
      { id: 'q2', errored: true, msg: 'no answer' },
      { id: 'q3', errored: true, msg: 'DER_BUSY(-1012): x' },
    );
    expect(await dmg({ SystemRebuildManage: mixed }, 'system', 'rebuild', 'stop', '-v')).toMatchObject({
      code: 1,
      out:
        'System-rebuild stop requested for 3 pools\n- With active or finishing rebuild:  1 pool (q3)\n' +
        '- Without active rebuild:            1 pool (q1)\n- Errors:                            1 pool (q2)\n',
      err: 'ERROR: dmg: system rebuild stop failed: pool-rebuild stop failed on pool q2: no answer\n',
    });
  });

  it('evaluates self-healing', async () => {
    expect((await dmg({ SystemSelfHealEval: { status: 0 } }, 'system', 'self-heal', 'eval')).out).toBe(
      'System self-heal eval request succeeded\n',
    );
  });
});
