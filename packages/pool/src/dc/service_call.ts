import { TAG_SYSTEM, type RpcCaller } from '@daos/cart';
import {
  DaosError,
  Retry,
  isDaosError,
  isUnreachable,
  retrying,
  uuidGenerate,
  type Epoch,
  type Hlc,
  type RetryClock,
  type Uuid,
} from '@daos/common';
import { hedged, type HedgeRules } from '@daos/common/internal';
import { Backoff } from '@daos/gurt';

import type { ServiceReply, ServiceRpc } from '../service_rpc.js';
import type { LeaderSearch } from './leader_search.js';
import type { DcOptions } from './system.js';

/** A pool's service as a client or a server calls it. */
export interface ServicePeer {
  readonly cart: RpcCaller;
  readonly hlc: Hlc;
  readonly pool: Uuid;
  readonly search: LeaderSearch;
  /** Asks the management service for the ranks of the replicas when all known ones are used up, or none knows a leader. */
  readonly findRanks?: (() => Promise<readonly number[]>) | undefined;
  /** Without `findRanks`: a rank that the group map lacks is gone. Otherwise it is asked again, since an engine serves before it has that map. */
  readonly trustsGroup?: boolean;
  /** A rank was not at its known address: the engine may have restarted on another port. */
  readonly onMisaddressed?: (() => void) | undefined;
  /** Of pauses and deadlines. */
  readonly clock?: RetryClock | undefined;
}

export interface ServiceAnswer<Rep> {
  readonly body: Rep;
  readonly data: Uint8Array;
  readonly mapVersion: number;
}

/** Deadline of a call with all its tries. */
export const TIMEOUT_MS_DEFAULT = 60_000;
/** A rank that has not replied for this long gets the request again. */
const TRY_TIMEOUT_MS = 20_000;
const BACKOFF = { zeros: 0, firstMs: 30, factor: 2, maxMs: 3000 };

/**
 * Identity of a client towards services. Operations are told apart by client and time, so each clock has an identity
 * of its own: two clocks of one process may give the same time.
 */
const clientIds = new WeakMap<Hlc, Uuid>();

function clientIdOf(hlc: Hlc): Uuid {
  let id = clientIds.get(hlc);
  if (!id) clientIds.set(hlc, (id = uuidGenerate()));
  return id;
}

/** Errors of metadata calls after which the same request is sent again. */
export const isRetryable = isUnreachable;

/**
 * Calls the leader of a pool's service: finds it, and sends the same operation (same client time) again until it is
 * answered, the deadline passes or the caller's context is closed. Throws the service's error, or the last one of the search.
 *
 * While a rank is silent, the other replicas get the request too. They decline it unless one has become the leader, and then it is a
 * resend like any other.
 */
export async function dcRsvcCall<Req, Rep>(
  peer: ServicePeer,
  rpc: ServiceRpc<Req, Rep>,
  handle: Uuid,
  body: Req,
  options: DcOptions = {},
): Promise<ServiceAnswer<Rep>> {
  const call = new ServiceCall(peer, rpc, handle, body, options);
  return call.run();
}

class ServiceCall<Req, Rep> {
  private readonly clientTime: Epoch;
  /** Failures of one rank, not of the service: another rank may answer. */
  private readonly rankFailures = new WeakSet<DaosError>();
  /** Requests that have not ended. */
  private inFlight = 0;

  constructor(
    private readonly peer: ServicePeer,
    private readonly rpc: ServiceRpc<Req, Rep>,
    private readonly handle: Uuid,
    private readonly body: Req,
    private readonly options: DcOptions,
  ) {
    this.clientTime = peer.hlc.get();
  }

  run(): Promise<ServiceAnswer<Rep>> {
    const { peer, options } = this;
    return retrying(
      {
        pauses: new Backoff(BACKOFF),
        timeoutMs: options.timeoutMs ?? TIMEOUT_MS_DEFAULT,
        signal: options.signal,
        clock: peer.clock,
        isOver: () => peer.cart.isClosed === true,
        mayPass: this.mayPass,
      },
      (leftMs) => this.tryOnce(leftMs),
    );
  }

  /** DER_BUSY is the service's answer: the pool is in use. */
  private readonly mayPass = (error: unknown): boolean => isUnreachable(error) || (isDaosError(error) && this.rankFailures.has(error));

  private async tryOnce(timeoutMs: number): Promise<ServiceAnswer<Rep>> {
    const { search, clock } = this.peer;
    const first = await this.choose();
    const next = (pending: ReadonlySet<number>): number | undefined => {
      this.resolveDoubt();
      return search.chooseBeside(pending);
    };
    const rules: HedgeRules = { first, next, mayPass: this.mayPass, timeoutMs, signal: this.options.signal, clock };
    return hedged(rules, (rank, leftMs, signal) => this.ask(rank, leftMs, signal));
  }

  private async ask(rank: number, leftMs: number, signal: AbortSignal): Promise<ServiceAnswer<Rep>> {
    const { status, message, hint, body, mapVersion, data } = await this.send(rank, leftMs, signal);
    const isRankChanged = this.peer.search.complete(rank, { status, hint }) === 'rechoose';
    if (status !== 0) {
      const error = DaosError.fromStatus(status, message);
      if (isRankChanged) this.rankFailures.add(error);
      throw error;
    }
    if (body === undefined) throw new DaosError('PROTO', `${this.rpc.name}: reply of rank ${rank} has no body`);
    return { body, data, mapVersion };
  }

  private async send(rank: number, leftMs: number, signal: AbortSignal): Promise<ServiceReply<Rep> & { readonly data: Uint8Array }> {
    const { peer, handle, body, clientTime } = this;
    const input = { pool: peer.pool, handle, clientId: clientIdOf(peer.hlc), clientTime, body };
    const options = { timeoutMs: Math.min(leftMs, TRY_TIMEOUT_MS), signal };
    this.inFlight++;
    try {
      const { output, data } = await peer.cart.call({ rank, tag: TAG_SYSTEM }, this.rpc, input, options);
      return { ...output, data };
    } catch (error) {
      if (Retry.isMisaddressed(error)) peer.onMisaddressed?.();
      if (!isDaosError(error)) throw error;
      // DER_UNREG from a follower of an earlier release must not end a request that the leader is executing.
      if (peer.search.complete(rank, { transport: error }) === 'rechoose' || this.inFlight > 1) this.rankFailures.add(error);
      throw error;
    } finally {
      this.inFlight--;
    }
  }

  /** In the background, and a failure is ignored: the pool's service may be back before the management service is. */
  private resolveDoubt(): void {
    const { search, findRanks } = this.peer;
    if (!findRanks || !search.takeDoubt()) return;
    findRanks().then(
      (ranks) => search.add(ranks),
      () => undefined,
    );
  }

  /** When all known ranks are used up, the management service names others for the next try. */
  private async choose(): Promise<number> {
    const { search, findRanks, trustsGroup } = this.peer;
    try {
      const rank = search.choose();
      this.resolveDoubt();
      return rank;
    } catch (error) {
      if (!isDaosError(error, 'NOTREPLICA') || (!findRanks && (trustsGroup || search.outsiders.size === 0))) throw error;
      search.reset(findRanks ? await findRanks() : [...search.outsiders]);
      this.rankFailures.add(error);
      throw error;
    }
  }
}
