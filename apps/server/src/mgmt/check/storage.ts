import type { RpcDef } from '@daos/cart';
import { DaosError, isDaosError, retrying, type Uuid } from '@daos/common';
import { Backoff } from '@daos/gurt';
import { CHK_RELAY_REPLY, CHK_RELAY_REQUEST, CHK_TIMEOUT_MS, CheckRpc } from '@daos/mgmt/rpc';

import type { Harness } from '../../harness/harness.js';
import type { SystemDb } from '../../system/system_db.js';
import type { PoolEvidence } from './evidence.js';
import type { RepairStep } from './finding.js';

const PAUSES = { zeros: 0, firstMs: 100, factor: 2, maxMs: 500 };
/** The group map reaches an engine shortly after it has joined. */
const REACH_TIMEOUT_MS = 10_000;
/** Several election timeouts. */
const ELECTION_TIMEOUT_MS = 120_000;

/** What a check reads and changes. */
export interface CheckedStorage {
  /** The pools that any engine stores. */
  listPools(): Promise<Uuid[]>;
  inspect(pool: Uuid): Promise<PoolEvidence>;
  apply(pool: Uuid, step: RepairStep): Promise<void>;
}

/** The system database and the storage of the engines in check mode, which are reached through a local engine. */
export class SystemStorage implements CheckedStorage {
  constructor(
    private readonly db: SystemDb,
    private readonly harness: Harness,
  ) {}

  async listPools(): Promise<Uuid[]> {
    const lists = await Promise.all(this.ranks().inspectedRanks.map((rank) => this.call(rank, CheckRpc.POOL_LIST, {})));
    return [...new Set(lists.flatMap(({ pools }) => pools))];
  }

  async inspect(pool: Uuid): Promise<PoolEvidence> {
    const ranks = this.ranks();
    const replies = await Promise.all(
      ranks.inspectedRanks.map(async (rank) => ({ rank, ...(await this.call(rank, CheckRpc.POOL_INSPECT, { pool })) })),
    );
    const { state } = this.db;
    const record = state.poolByUuid(pool);
    return {
      uuid: pool,
      record,
      fencedRanks: state.members.filter(({ uuid }) => record?.fencedEngines?.includes(uuid)).map(({ rank }) => rank),
      clues: new Map(replies.flatMap(({ rank, clue }) => (clue ? [[rank, clue]] : []))),
      ...ranks,
      takenLabels: state.pools.filter(({ uuid }) => uuid !== pool).map(({ label }) => label),
    };
  }

  async apply(pool: Uuid, step: RepairStep): Promise<void> {
    switch (step.op) {
      case 'addRecord':
        return this.db.addPool({ ...step.record, lastUpdate: new Date().toISOString() });
      case 'updateRecord':
        return this.db.updatePool(pool, () => step.fields);
      case 'removeRecord':
        return this.db.removePool(pool);
      case 'fence':
        return this.setFenced(pool, step.ranks, true);
      case 'unfence':
        return this.setFenced(pool, [step.rank], false);
      case 'editService':
        return this.onLeader(step.voters, CheckRpc.SERVICE_EDIT, { pool, edit: step.edit });
      case 'destroyStorage':
        return void (await this.call(step.rank, CheckRpc.POOL_DESTROY, { pool }));
      case 'destroyContainer':
        return void (await this.call(step.rank, CheckRpc.CONT_DESTROY, { pool, ...step }));
      case 'retireReplica':
        return void (await this.call(step.rank, CheckRpc.REPLICA_RETIRE, { pool }));
      case 'dictate':
        return void (await this.call(step.rank, CheckRpc.REPLICA_DICTATE, { pool, ...step }));
      case 'storeMap':
        return void (await this.call(step.rank, CheckRpc.MAP_STORE, { pool, ...step }));
      case 'resetShards':
        return void (await this.call(step.rank, CheckRpc.SHARD_RESET, { pool, ...step }));
    }
  }

  /** Lets the pool treat the exclusion of a rank as an absence, and not as an administrator's verdict on its storage. */
  trustRank(pool: Uuid, voters: readonly number[], rank: number): Promise<void> {
    return this.onLeader(voters, CheckRpc.RANK_TRUST, { pool, rank });
  }

  private setFenced(pool: Uuid, ranks: readonly number[], isFenced: boolean): Promise<void> {
    const engines = ranks.flatMap((rank) => this.db.state.memberByRank(rank)?.uuid ?? []);
    return this.db.updatePool(pool, ({ fencedEngines = [] }) => ({
      fencedEngines: [...fencedEngines.filter((uuid) => !engines.includes(uuid)), ...(isFenced ? engines : [])],
    }));
  }

  /** A rank that fails during a check is still inspected, and so fails the check: its silence is no evidence of lost storage. */
  private ranks(): Pick<PoolEvidence, 'inspectedRanks' | 'excludedRanks'> {
    const { members } = this.db.state;
    return {
      inspectedRanks: members.filter(({ state }) => state !== 'AdminExcluded').map(({ rank }) => rank),
      excludedRanks: members.filter(({ state }) => state === 'AdminExcluded').map(({ rank }) => rank),
    };
  }

  /** Offers the edit to each replica in turn, which starts them all, until one of them leads. */
  private onLeader<Req extends { pool: Uuid }>(voters: readonly number[], rpc: RpcDef<Req, object>, input: Req): Promise<void> {
    const mayPass = (error: unknown): boolean => isDaosError(error, 'NOTLEADER');
    return retrying({ pauses: new Backoff(PAUSES), timeoutMs: ELECTION_TIMEOUT_MS, mayPass }, async () => {
      for (const rank of voters) {
        try {
          return void (await this.call(rank, rpc, input));
        } catch (error) {
          if (!mayPass(error)) throw error;
        }
      }
      throw new DaosError('NOTLEADER', `the replicas of pool ${input.pool} on ranks ${voters.join(',')} have elected no leader`);
    });
  }

  private call<Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
    const body = CHK_RELAY_REQUEST.encode({ rank, opcode: rpc.opcode, input: rpc.request.encode(input) });
    const mayPass = (error: unknown): boolean => isDaosError(error, 'OOG', 'GRPVER', 'UNREACH', 'AGAIN');
    return retrying({ pauses: new Backoff(PAUSES), timeoutMs: REACH_TIMEOUT_MS, mayPass }, async () => {
      const engine = await this.harness.readyClient();
      const reply = await engine.relayCheck(body, CHK_TIMEOUT_MS);
      const { status, detail, output } = CHK_RELAY_REPLY.decode(reply);
      if (status !== 0) throw DaosError.fromStatus(status, `rank ${rank}: ${detail}`);
      return rpc.reply.decode(output);
    });
  }
}
