import { DaosError } from '@daos/common';
import { NotLeaderError } from '@daos/control';
import { PoolQueryTargetInfo_TargetState as TargetState } from '@daos/proto/mgmt/pool';
import { JoinReq } from '@daos/proto/mgmt/svc';
import type { RASEvent } from '@daos/proto/shared/event';

import type { ServerContext } from '../../src/context.js';
import { formatRasEvent } from '../../src/events/ras_event.js';
import { joinSystem } from '../../src/mgmt/join_system.js';
import { makeMember, makePool } from './records.js';

async function eventsOf(failure: Error): Promise<string[]> {
  const events: RASEvent[] = [];
  const context = { ms: { join: () => Promise.reject(failure) }, events: { publish: (event: RASEvent) => events.push(event) } };
  await expect(joinSystem(context as unknown as ServerContext, JoinReq.fromPartial({ rank: 1, idx: 0 }), 'h:1')).rejects.toBe(failure);
  return events.map(formatRasEvent);
}

it('an event tells of an engine that is refused, with the reason', async () => {
  expect(await eventsOf(new Error('rank 1 is administratively excluded'))).toEqual([
    expect.stringMatching(
      /^&&& RAS id: \[engine_join_failed\] .*sev: \[ERROR\] .*rank: \[1\] data: \[rank 1 is administratively excluded\]$/,
    ),
  ]);
});

it('no event tells of one that asked another server than the leader', async () => {
  expect(await eventsOf(new NotLeaderError('', []))).toEqual([]);
});

describe('an engine that replaces another', () => {
  const twin = makeMember(1);
  const request = JoinReq.fromPartial({ replace: true, addr: twin.address, uri: twin.fabricUri, srvFaultDomain: twin.faultDomain });

  /** `answer`: what the pool says of its enabled ranks. */
  function context(answer: () => Promise<{ enabledRanks: string }>) {
    const pool = { ...makePool('tank'), state: 'Ready', ranks: [0, 1] };
    const notices: string[] = [];
    const joined = { rank: 1 };
    return {
      notices,
      joined,
      config: { systemName: 'daos_server' },
      ms: { requireLeader: () => ({ state: { members: [twin], pools: [pool] } }), join: () => Promise.resolve(joined) },
      harness: { readyClient: () => ({ call: answer }) },
      log: { notice: (line: string) => notices.push(line) },
      events: {
        publish: () => {
          throw new Error('nothing to tell');
        },
      },
    };
  }
  const join = (given: ReturnType<typeof context>) => joinSystem(given as unknown as ServerContext, request, twin.address);

  it('joins when no pool counts on the rank', async () => {
    const given = context(() => Promise.resolve({ enabledRanks: '0', disabledRanks: '1', infos: [{ state: TargetState.DOWN }] }));
    expect(await join(given)).toBe(given.joined);
  });

  it('is refused while a pool counts on a part of its targets', async () => {
    const infos = [{ state: TargetState.DOWN_OUT }, { state: TargetState.UP_IN }];
    const given = context(() => Promise.resolve({ enabledRanks: '0', disabledRanks: '1', infos }));
    await expect(join({ ...given, events: { publish: () => undefined as never } })).rejects.toThrow(/code = 622/);
  });

  it('asks again while a pool cannot tell', async () => {
    const given = context(() => Promise.reject(new DaosError('TIMEDOUT')));
    await expect(join(given)).rejects.toThrow(/code = 611/);
    expect(given.notices).toEqual([expect.stringMatching(/^rank 1 waits for its replacement: .* in pool tank: .*DER_TIMEDOUT/)]);
  });
});

describe('an engine at a new IP address', () => {
  const member = makeMember(1);
  const request = JoinReq.fromPartial({ uuid: member.uuid, rank: 1, addr: '10.9.9.9:10001', uri: 'ofi+tcp://10.9.9.9:31416' });

  /** `scan`: the reply at its former address. */
  function join(scan: () => Promise<unknown>) {
    const context = {
      ms: { leads: true, localDb: { state: { memberByUuid: () => member } }, join: () => Promise.resolve('joined') },
      transport: { call: scan },
      events: { publish: () => undefined },
    };
    return joinSystem(context as unknown as ServerContext, request, request.addr);
  }
  const holding = (uuid: string) => () => Promise.resolve({ scm: { namespaces: [{ uuid }] } });

  it('joins when its former address is silent or belongs to another server', async () => {
    expect(await join(() => Promise.reject(new Error('no route')))).toBe('joined');
    expect(await join(holding('other storage'))).toBe('joined');
  });

  it('is refused as a copy while its storage is still in use at the former address', async () => {
    await expect(join(holding(member.uuid))).rejects.toThrow(`the storage of rank 1 is still in use at ${member.address}`);
  });
});
