import { DaosError } from '@daos/common';
import { Fault, PoolNotFoundError } from '@daos/control';
import { PoolCreateResp, PoolDestroyResp, type PoolCreateReq } from '@daos/proto/mgmt/pool';
import { SystemQueryResp } from '@daos/proto/mgmt/system';
import { StorageScanResp } from '@daos/proto/ctl/storage';

import { dmg, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

describe('dmg pool create', () => {
  const created = PoolCreateResp.fromPartial({
    svcReps: [0],
    tgtRanks: [0],
    tierBytes: [2_000_003_072n, 0n],
    memFileBytes: 2_000_003_072n,
  });

  it('tells how sizes were understood and what was made', async () => {
    let request: PoolCreateReq | undefined;
    const ran = await dmg(
      {
        PoolCreate: (sent: PoolCreateReq) => {
          request = sent;
          return created;
        },
      },
      'pool',
      'create',
      '--scm-size',
      '2G',
      '--properties=rd_fac:0,space_rb:0',
      '--user',
      'bob',
      'p1',
    );
    expect(ran.out).toBe(
      'Creating DAOS pool with manual per-engine storage allocation: 2.0 GB SCM, 0 B NVMe (100.00% storage tier ratio)\n' +
        'Pool created with 100.00%,0.00% storage tier ratio\n' +
        '--------------------------------------------------\n' +
        `  UUID                 : ${request?.uuid}\n` +
        '  Service Leader       : 0\n' +
        '  Service Ranks        : 0\n' +
        '  Storage Ranks        : 0\n' +
        '  Total Size           : 2.0 GB\n' +
        '  Storage tier 0 (SCM) : 2.0 GB (2.0 GB / rank)\n' +
        '  Storage tier 1 (NVMe): 0 B (0 B / rank)\n',
    );
    expect(ran.err).toBe('NOTICE: Creating DAOS pool with only a single tier of storage\n');
    expect(request).toMatchObject({ user: 'bob@', tierBytes: [2_000_000_000n, 0n], totalBytes: 0n });
    expect(request?.properties).toEqual([
      { number: 11, value: { $case: 'numval', value: 0n } },
      { number: 3, value: { $case: 'numval', value: 0n } },
      { number: 1, value: { $case: 'strval', value: 'p1' } },
    ]);
  });

  it('multiplies sizes per rank', async () => {
    const two = PoolCreateResp.fromPartial({ svcReps: [0, 1], tgtRanks: [0, 1], tierBytes: [600_000_000n, 0n] });
    expect((await dmg({ PoolCreate: two }, 'pool', 'create', '-z', '1G', 'p')).out).toContain(
      '  Service Ranks        : [0-1]\n  Storage Ranks        : [0-1]\n  Total Size           : 1.2 GB\n  Storage tier 0 (SCM) : 1.2 GB (600 MB / rank)\n',
    );
  });

  it('turns a share of the storage into sizes of the smallest rank', async () => {
    let request: PoolCreateReq | undefined;
    const mount = (rank: number, usableBytes: bigint): object => ({ size: usableBytes, mount: { rank, usableBytes, class: 'ram' } });
    const known = {
      SystemQuery: SystemQueryResp.fromPartial({
        members: [
          { rank: 0, state: 'joined' },
          { rank: 1, state: 'joined' },
        ],
      }),
      StorageScan: StorageScanResp.fromPartial({
        scm: { namespaces: [mount(0, 1000n), mount(1, 800n)] },
        nvme: {
          ctrlrs: [
            {
              devState: 1,
              smdDevices: [
                { rank: 0, usableBytes: 5000n },
                { rank: 1, usableBytes: 6000n },
              ],
            },
          ],
        },
      }),
    };
    const ran = await dmg(
      {
        ...known,
        PoolCreate: (sent: PoolCreateReq) => {
          request = sent;
          return created;
        },
      },
      'pool',
      'create',
      '--size',
      '50%',
      'p',
    );
    expect(ran.code).toBe(0);
    expect(request?.tierBytes).toEqual([400n, 2500n]);
    expect(ran.calls).toEqual(['SystemQuery', 'StorageScan', 'PoolCreate']);
    const small = new Fault({
      domain: 'server',
      code: 604,
      description: 'requested SCM capacity is too small (min 16 MiB per target)',
      resolution: 'on each rank',
    });
    expect((await dmg({ ...known, PoolCreate: small }, 'pool', 'create', '--size', '50%', 'p')).err).toMatch(
      /resolution = "retry the request with a larger --size: 50% is 400 B of SCM and 2\.5 kB of NVMe on each rank"/,
    );
  });

  it('tries again with the same UUID until the data plane runs', async () => {
    const uuids: string[] = [];
    const ran = await dmg(
      {
        PoolCreate: (sent: PoolCreateReq) => {
          uuids.push(sent.uuid);
          return uuids.length < 2 ? new Fault({ domain: 'server', code: 611, description: 'not started' }) : created;
        },
      },
      'pool',
      'create',
      '-z',
      '1G',
      'p',
    );
    expect(ran.code).toBe(0);
    expect(new Set(uuids).size).toBe(1);
  });

  it('shows what went wrong and what to do', async () => {
    const taken = new Fault({
      domain: 'server',
      code: 609,
      description: 'pool label "p1" already exists in the system',
      resolution: 'retry the request with a unique pool label',
    });
    expect((await dmg({ PoolCreate: taken }, 'pool', 'create', '-z', '1G', 'p1')).err).toBe(
      'ERROR: dmg: pool create failed: server: code = 609 description = "pool label \\"p1\\" already exists in the system"\n' +
        'ERROR: dmg: server: code = 609 resolution = "retry the request with a unique pool label"\n',
    );
    const full = await dmg({ PoolCreate: new DaosError('NOSPACE') }, '-j', 'pool', 'create', '-z', '100G', 'p');
    expect(JSON.parse(full.out)).toEqual({
      response: null,
      error: 'pool create failed: DER_NOSPACE(-1007): No space on storage target',
      status: -1007,
    });
  });

  it.each([
    [['p1'], 'unsupported option combination, use (--scm-size and --nvme-size) or (--meta-size and --data-size) or (--size)'],
    [
      ['--scm-size', '1G', '--size', '2G', 'p1'],
      'unsupported option combination, use (--scm-size and --nvme-size) or (--meta-size and --data-size) or (--size)',
    ],
    [['--size', '1X', 'p1'], 'invalid argument for flag `-z, --size\' (expected main.poolSizeFlag): invalid size "1X"'],
    [
      ['--size', '1,5GB', 'p1'],
      'invalid argument for flag `-z, --size\' (expected main.poolSizeFlag): invalid size "1,5GB": use a decimal point, 1.5GB',
    ],
    [
      ['--size', '50,5%', 'p1'],
      'invalid argument for flag `-z, --size\' (expected main.poolSizeFlag): invalid size "50,5%": a percentage must be an integer',
    ],
    [['--size', '1G', '-P', 'reclaim:lazy', '-P', 'reclaim:disabled', 'p1'], '"reclaim": same key was specified more than once'],
    [['--size', '10%', '--nranks', '1', 'p1'], '--size=% may not be mixed with --nranks'],
    [['--size', '1G', 'bad label'], 'invalid label "bad label"'],
    [['--size', '1G', '--properties=label:x', 'p1'], "can't set label property with label argument"],
    [['--size', '1G', '--properties=rd_fac', 'p1'], 'invalid property "rd_fac" (must be key:val)'],
    [['--size', '1G', '--acl-file', '/nonexistent', 'p1'], 'opening ACL file: open /nonexistent: no such file or directory'],
    [
      ['--size', '1G', '--tier-ratio', '5,5', 'p1'],
      "invalid argument for flag `-t, --tier-ratio' (expected main.tierRatioFlag): Storage tier ratios must add up to 100 (got 10.000000)",
    ],
  ])('refuses %j', async (argv, message) => {
    const ran = await dmg({}, 'pool', 'create', ...argv);
    expect(ran).toMatchObject({ code: 1, err: `ERROR: dmg: ${message}\n`, calls: [] });
  });
});

describe('dmg pool destroy', () => {
  it('says what it did, or why not', async () => {
    expect(await dmg({ PoolDestroy: PoolDestroyResp.fromPartial({}) }, 'pool', 'destroy', '-r', 'p1')).toMatchObject({
      code: 0,
      out: 'Pool-destroy command succeeded\n',
    });
    const busy = await dmg({ PoolDestroy: new DaosError('BUSY') }, 'pool', 'destroy', 'p1');
    expect(busy).toMatchObject({
      out: 'Pool-destroy command failed: pool destroy failed: DER_BUSY(-1012): Device or resource busy\n',
      err: 'ERROR: dmg: pool destroy failed: DER_BUSY(-1012): Device or resource busy\n',
    });
  });

  it('takes "not found" after a lost answer as done', async () => {
    let tries = 0;
    const answers = { PoolDestroy: () => (++tries === 1 ? new DaosError('AGAIN') : new PoolNotFoundError({ label: 'p1' })) };
    expect((await dmg(answers, 'pool', 'destroy', 'p1')).code).toBe(0);
    expect((await dmg({ PoolDestroy: new PoolNotFoundError({ label: 'p1' }) }, 'pool', 'destroy', 'p1')).err).toBe(
      'ERROR: dmg: pool destroy failed: unable to find pool service with label "p1"\n',
    );
  });
});
