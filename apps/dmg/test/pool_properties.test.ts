import { DaosError } from '@daos/common';
import { PoolGetPropResp, PoolSetPropResp, type PoolGetPropReq, type PoolSetPropReq } from '@daos/proto/mgmt/pool';

import { dmg, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

describe('pool properties', () => {
  it('are shown with their descriptions', async () => {
    const answers = {
      PoolGetProp: PoolGetPropResp.fromPartial({
        properties: [
          { number: 11, value: { $case: 'numval', value: 0n } },
          { number: 1, value: { $case: 'strval', value: 'p1' } },
          { number: 3, value: { $case: 'numval', value: 5n } },
          { number: 5, value: { $case: 'numval', value: 1n } },
          { number: 9, value: { $case: 'numval', value: 131072n } },
        ],
      }),
    };
    expect((await dmg(answers, 'pool', 'get-prop', 'p1')).out).toBe(
      'Pool p1 properties:\n' +
        'Name                            Value\n' +
        '----                            -----\n' +
        'EC cell size (ec_cell_sz)       128 KiB\n' +
        'Pool label (label)              p1\n' +
        'Pool redundancy factor (rd_fac) 0\n' +
        'Reclaim strategy (reclaim)      lazy\n' +
        'Rebuild space ratio (space_rb)  5%\n',
    );
    const json = JSON.parse((await dmg(answers, '-j', 'pool', 'get-prop', 'p1')).out) as { response: object[] };
    expect(json.response).toContainEqual({ name: 'ec_cell_sz', description: 'EC cell size', value: 131072 });
    expect(json.response).toContainEqual({ name: 'space_rb', description: 'Rebuild space ratio', value: 5 });
    expect(json.response).toContainEqual({ name: 'reclaim', description: 'Reclaim strategy', value: 'lazy' });
  });

  it.each([Infinity, 5])('are listed by a server that needs their numbers, and knows those up to %d', async (last) => {
    const PoolGetProp = ({ properties }: PoolGetPropReq): object =>
      properties.length === 0 || properties.some(({ number }) => number > last)
        ? new DaosError('INVAL')
        : PoolGetPropResp.fromPartial({ properties });
    const { out } = await dmg({ PoolGetProp }, 'pool', 'get-prop', 'p1');
    expect([out.includes('(reclaim)'), out.includes('(rd_fac)')]).toEqual([true, last > 5]);
  });

  it('show the service replicas as ranges', async () => {
    const PoolGetProp = PoolGetPropResp.fromPartial({ properties: [{ number: 8, value: { $case: 'strval', value: '0,1,2,5' } }] });
    expect((await dmg({ PoolGetProp }, 'pool', 'get-prop', 'p1')).out).toContain('(svc_list) [0-2,5]\n');
  });

  it('are set by name', async () => {
    let sent: PoolSetPropReq | undefined;
    const answers = {
      PoolSetProp: (request: PoolSetPropReq) => {
        sent = request;
        return PoolSetPropResp.fromPartial({});
      },
    };
    expect((await dmg(answers, 'pool', 'set-prop', 'p1', 'reclaim:disabled,self_heal:exclude;rebuild,ec_cell_sz:64KiB')).out).toBe(
      'pool set-prop succeeded\n',
    );
    expect(sent?.properties).toEqual([
      { number: 5, value: { $case: 'numval', value: 0n } },
      { number: 4, value: { $case: 'numval', value: 3n } },
      { number: 9, value: { $case: 'numval', value: 65536n } },
    ]);
  });

  it.each([
    ['reclaim:bogus', 'invalid value "bogus" for reclaim (valid: disabled,lazy,time)'],
    ['space_rb:200', 'invalid space_rb value 200 (valid values: 0-100)'],
    ['ec_cell_sz:1000', 'invalid EC Cell size "1000"'],
    ['rd_fac:9', 'invalid redun fac value 9 (valid values: 0-4)'],
    ['perf_domain:node', 'invalid value "node" for perf_domain (valid: group,root)'],
    ['checkpoint_freq:x', 'invalid Checkpointing Frequency value x'],
    ['ec_pda:0', 'invalid ec_pda value "0"'],
    ['svc_list:1', 'cannot set pool service replica list'],
    ['upgrade_status:1', 'invalid value "1" for upgrade_status (valid: completed,failed,in progress,not started)'],
  ])('refuses %s', async (pair, message) => {
    expect((await dmg({}, 'pool', 'set-prop', 'p1', pair)).err).toBe(`ERROR: dmg: ${message}\n`);
  });

  it('wraps failures as DAOS does', async () => {
    const refused = { PoolSetProp: new DaosError('NO_PERM') };
    expect(JSON.parse((await dmg(refused, '-j', 'pool', 'set-prop', 'p1', 'svc_rf:1')).out)).toMatchObject({
      error: 'pool set-prop failed: DER_NO_PERM(-1001): Operation not permitted',
    });
    expect((await dmg(refused, 'pool', 'set-prop', 'p1', 'svc_rf:1')).err).toBe(
      'ERROR: dmg: pool set-prop failed: pool set-prop failed: DER_NO_PERM(-1001): Operation not permitted\n',
    );
  });
});
