import { RankSet, type RpcTransport } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { unaryMethod, type UnaryMethod } from '@daos/proto';
import { RanksReq, RanksResp } from '@daos/proto/ctl/ranks';
import type { RankResult } from '@daos/proto/shared/ranks';

import type { Member } from './member.js';
import { isForgotten } from './relocation.js';

/** What can be asked of the servers that host ranks. */
export type RankOperation = 'PrepShutdownRanks' | 'StopRanks' | 'StartRanks' | 'ResetFormatRanks';

/** Verb of an operation in results. */
export const RANK_ACTIONS: Readonly<Record<RankOperation, string>> = {
  PrepShutdownRanks: 'prep shutdown',
  StopRanks: 'stop',
  StartRanks: 'start',
  ResetFormatRanks: 'reset format',
};

const CALL_TIMEOUT_MS = 5 * 60_000;

type Located = Pick<Member, 'rank' | 'address'>;

export type LocalRankHandler = (operation: RankOperation, request: RanksReq) => Promise<RanksResp>;

/** Runs an operation on ranks wherever they live: each host is asked once, with its ranks. */
export class HostCaller {
  constructor(
    private readonly ownAddress: string,
    private readonly local: LocalRankHandler,
    private readonly transport: RpcTransport,
  ) {}

  /** Results of all members; a host that cannot be reached gives errored results with state Unresponsive. */
  async onMembers(operation: RankOperation, members: readonly Located[], force: boolean, checkMode = false): Promise<RankResult[]> {
    const byHost = new Map<string, Located[]>();
    for (const member of members) byHost.set(member.address, [...(byHost.get(member.address) ?? []), member]);
    const results = await Promise.all([...byHost].map(([address, ranks]) => this.onHost(operation, address, ranks, { force, checkMode })));
    const all = results.flat().sort((a, b) => a.rank - b.rank);
    const twice = all.find((result, index) => all[index + 1]?.rank === result.rank);
    if (twice) throw new Error(`rank ${twice.rank} is in the results of ${RANK_ACTIONS[operation]} twice`);
    return all;
  }

  private async onHost(
    operation: RankOperation,
    address: string,
    members: readonly Located[],
    flags: Omit<RanksReq, 'ranks'>,
  ): Promise<RankResult[]> {
    const request = RanksReq.fromPartial({
      ...flags,
      ranks: new RankSet(members.map((member) => member.rank)).toString(),
    });
    try {
      if (isForgotten(address)) throw new Error('its server has not joined since the system was moved or copied: start daos_server');
      const response =
        address === this.ownAddress
          ? await this.local(operation, request)
          : await this.transport.call(address, ranksMethod(operation), request, { timeoutMs: CALL_TIMEOUT_MS });
      const omitted = members.filter(({ rank }) => operation === 'StartRanks' && !response.results.some((result) => result.rank === rank));
      return [...response.results, ...omitted.map(withoutStorage)].map((result) => ({ ...result, addr: address }));
    } catch (error) {
      const msg = errorMessage(error);
      return members.map(({ rank }) => ({
        rank,
        action: RANK_ACTIONS[operation],
        errored: true,
        msg,
        state: 'unresponsive',
        addr: address,
      }));
    }
  }
}

function withoutStorage({ rank, address }: Located): RankResult {
  const msg =
    'its server finds no storage of this rank: mount it, or if it is lost, run dmg storage format --replace, which loses the data that no other rank has';
  return { rank, action: RANK_ACTIONS.StartRanks, errored: true, msg, state: 'errored', addr: address };
}

function ranksMethod(operation: RankOperation): UnaryMethod<RanksReq, RanksResp> {
  return unaryMethod(`/ctl.CtlSvc/${operation}`, RanksReq, RanksResp);
}
