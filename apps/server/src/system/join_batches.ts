import type { ControlLog } from '@daos/control';
import type { JoinReq } from '@daos/proto/mgmt/svc';

import { Deferred } from '../harness/deferred.js';
import type { JoinOutcome } from '../harness/instance.js';
import { ATTR_PROVIDERS, joinAddress, planJoin, providerOfUri, type JoinPlan } from './join.js';
import { fabricSecretOf } from './fabric_secret.js';
import { isLeftOutOfGroup } from './member.js';
import type { SystemDb } from './system_db.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** Engines that are taken in together at most; the others are next. */
const BATCH_MAX = 256;

/** What a server is told of its engine. */
export interface Joined extends JoinOutcome {
  readonly isNew: boolean;
  readonly faultDomain: string;
}

export interface JoinBatchesOptions {
  /** The database, on the leader. Throws what tells a client where to go, or to wait. */
  readonly db: () => SystemDb;
  /** This server's own control address, `ip:port`. */
  readonly ownAddress: string;
  readonly log: ControlLog;
  /** Called once for each batch: the members are others now, unless all were refused. */
  readonly joined: () => void;
}

interface Waiting {
  readonly request: JoinReq;
  readonly peer: string;
  readonly answer: Deferred<Joined>;
}

/**
 * Takes engines into the system, in the order in which they ask. Those that ask while others are being taken in make the next
 * batch: it costs one flush of the system database and one distribution of the group map, however many they are. Each
 * is judged by itself; one that is refused holds up nobody.
 */
export class JoinBatches {
  private waiting: Waiting[] = [];
  private running: Promise<void> | undefined;

  constructor(private readonly options: JoinBatchesOptions) {}

  join(request: JoinReq, peer: string): Promise<Joined> {
    const answer = new Deferred<Joined>();
    this.waiting.push({ request, peer, answer });
    this.running ??= this.run();
    return answer.promise;
  }

  /** Resolves when nobody waits. */
  async settled(): Promise<void> {
    await this.running;
  }

  private async run(): Promise<void> {
    // those that came with the first one are still being read from their connections
    await new Promise(setImmediate);
    while (this.waiting.length > 0) {
      const batch = this.waiting.splice(0, BATCH_MAX);
      try {
        await this.admit(batch);
      } catch (error) {
        for (const { answer } of batch) answer.reject(error);
      }
    }
    this.running = undefined;
  }

  private async admit(batch: readonly Waiting[]): Promise<void> {
    const db = this.options.db();
    const joins = batch.map((waiting) => this.decisionOf(waiting));
    // The first member settles the provider, and those behind it are held to that.
    const results = await db.commitAll(joins.flatMap(({ decide }) => [decide, settleProviders]));
    for (const [index, { answer, request }] of batch.entries()) {
      const plan = joins[index]?.plan();
      const result = results[2 * index];
      if (result?.status === 'fulfilled' && plan) answer.resolve(this.outcome(db, request, plan));
      else answer.reject(result?.status === 'rejected' ? result.reason : undefined);
    }
    this.options.joined();
  }

  private decisionOf({ request, peer }: Waiting) {
    let plan: JoinPlan | undefined;
    const decide = (state: SystemState): SystemChange => {
      const address = joinAddress(request.addr, peer);
      const mayBeRankZero = address === this.options.ownAddress && request.idx === 0;
      plan = planJoin(state, request, address, mayBeRankZero);
      return plan.change;
    };
    return { decide, plan: () => plan };
  }

  private outcome({ state }: SystemDb, request: JoinReq, { rank, isNew }: JoinPlan): Joined {
    const member = state.memberByRank(rank);
    this.options.log.info(`rank ${rank} (${member?.address}) ${isNew ? 'joined the system' : 'rejoined the system'}`);
    return {
      rank,
      isNew,
      mapVersion: state.mapVersion,
      excluded: member === undefined || isLeftOutOfGroup(member),
      faultDomain: request.srvFaultDomain,
      fabricSecret: fabricSecretOf(state),
    };
  }
}

function settleProviders({ attributes, members }: SystemState): SystemChange | undefined {
  const first = members.find(({ fabricUri }) => fabricUri !== '');
  const provider = first && providerOfUri(first.fabricUri);
  if (provider === undefined || provider === attributes.get(ATTR_PROVIDERS)) return undefined;
  if (members.some(({ fabricUri }) => fabricUri !== '' && providerOfUri(fabricUri) !== provider)) return undefined;
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_PROVIDERS]: provider } };
}
