import { writeFileSync } from 'node:fs';

import { Sentinel, clientFaults } from '@daos/control';
import { StorageFormatResp, StorageScanResp } from '@daos/proto/ctl/storage';
import { ListPoolsResp } from '@daos/proto/mgmt/pool';
import { SystemQueryResp } from '@daos/proto/mgmt/system';

import { dmg, scratch, setUp, tearDown } from './harness.js';

const RANK_NONE = 0xffff_ffff;

/** A number is the rank of formatted storage; `formatted` has not joined yet; `pmem` is empty, beside a free namespace. */
type Disk = number | 'formatted' | 'empty' | 'pmem' | 'unreachable';

beforeAll(() => {
  setUp();
  writeFileSync(scratch('daos_control.yml'), 'hostlist: ["s[0-2]"]\ntransport_config: {allow_insecure: true}\n');
});
afterAll(tearDown);

/** Runs the command on three servers. `members`: the state of each rank; undefined while the management service has no quorum. */
async function init(disks: Disk[], members: string[] | undefined, flags = ['--timeout=0']) {
  const formatted: number[] = [];
  const indexOf = (address: string) => Number(address[1]);
  const ran = await dmg(
    {
      StorageScan: (_: never, address: string) => {
        const disk = disks[indexOf(address)];
        if (disk === 'unreachable') return clientFaults.faultRefused(address);
        if (disk === 'pmem') return StorageScanResp.fromPartial({ scm: { namespaces: [{ blockdev: 'pmem0' }] } });
        const [uuid, rank] = typeof disk === 'number' ? [`u${disk}`, disk] : [address, RANK_NONE];
        return StorageScanResp.fromPartial({ scm: { namespaces: disk === 'empty' ? [] : [{ uuid, mount: { rank } }] } });
      },
      SystemQuery: (_: never, address: string) => {
        if (!members || typeof disks[indexOf(address)] !== 'number') return new Error(Sentinel.UNINITIALIZED);
        return SystemQueryResp.fromPartial({
          members: members.map((state, rank) => ({ rank, state, uuid: `u${rank}`, faultDomain: `/s${rank}` })),
        });
      },
      StorageFormat: (_: never, address: string) => {
        formatted.push(indexOf(address));
        members ??= [];
        for (const [index, disk] of disks.entries()) {
          if (index === indexOf(address) || disk === 'formatted') disks[index] = members.push('joined') - 1;
        }
        return StorageFormatResp.fromPartial({});
      },
    },
    ...['system', 'init', ...flags],
  );
  return { ...ran, formatted };
}

describe('dmg system init', () => {
  it.each<[string, Disk[], string[] | undefined, number[]]>([
    ['formats all servers of a new system', ['empty', 'empty', 'empty'], undefined, [0, 1, 2]],
    ['formats servers with free persistent memory', ['pmem', 'pmem', 'pmem'], undefined, [0, 1, 2]],
    ['completes a first format that was interrupted', ['empty', 'formatted', 'empty'], undefined, [0, 2]],
    ['formats a server that is added', [0, 1, 'empty'], ['joined', 'joined'], [2]],
    ['formats a server that is added after a rank has left', [0, 1, 'empty'], ['joined', 'joined', 'adminexcluded'], [2]],
    ['changes nothing in a complete system', [0, 1, 2], ['joined', 'joined', 'joined'], []],
  ])('%s', async (_, disks, members, formatted) => {
    expect(await init(disks, members, [])).toMatchObject({ code: 0, formatted });
  });

  it.each<[string, Disk[], string[] | undefined, RegExp]>([
    ['a server is unreachable', ['empty', 'empty', 'unreachable'], undefined, /waiting for s2:10001 .*refused/],
    ['the existing system has no quorum', ['empty', 'empty', 0], undefined, /management service of the existing system.*not formatted/],
    ['a rank has lost its storage', ['empty', 1, 2], ['excluded', 'joined', 'joined'], /rank 0 \(\/s0\).*format --replace/],
    ['two names lead to one server', [0, 0, 'empty'], ['joined'], /s1:10001 leads to the same server/],
    ['a rank is down', [0, 1, 2], ['joined', 'errored', 'joined'], /waiting for the engines of s1:10001 to join/],
  ])('formats nothing and fails while %s', async (_, disks, members, message) => {
    expect(await init(disks, members)).toMatchObject({ code: 1, formatted: [], err: expect.stringMatching(message) });
  });

  it('with --existing adds servers, but creates no system', async () => {
    expect(await init([0, 1, 'empty'], ['joined', 'joined'], ['--existing'])).toMatchObject({ code: 0, formatted: [2] });
    const refused = await init(['empty', 'empty', 'empty'], undefined, ['--existing']);
    expect(refused).toMatchObject({ code: 1, formatted: [], err: expect.stringContaining('attach the original disks') });
  });
});

describe('dmg pool create --if-not-exists', () => {
  const create = (label: string, state: string) =>
    dmg(
      { ListPools: ListPoolsResp.fromPartial({ pools: [{ label: 'tank', uuid: 'u', state }] }), PoolCreate: new Error('was called') },
      ...['pool', 'create', '--if-not-exists', '--size=1GB', label],
    );

  it('leaves an existing pool unchanged, and creates another', async () => {
    expect(await create('tank', 'Ready')).toMatchObject({ code: 0, out: 'Pool tank already exists (u) and was not changed\n' });
    expect((await create('other', 'Ready')).calls).toContain('PoolCreate');
  });

  it('fails while the pool is being created, which may not succeed', async () => {
    expect(await create('tank', 'Creating')).toMatchObject({ code: 1, err: expect.stringContaining('state Creating') });
  });
});
