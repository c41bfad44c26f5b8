import { DaosError } from '@daos/common';

import { tagAddress } from '../connection/address.js';
import type { Call } from './call.js';
import type { ClientSide } from '../connection/client_connection.js';
import type { DeadlineTimer } from './deadline_timer.js';
import type { FaultHook } from '../fault.js';
import type { GroupChange, PrimaryGroup } from '../group/primary_group.js';
import type { UriLookup } from '../group/uri_lookup.js';
import { INLINE_BYTES_MAX } from '../limits.js';
import { Outgoing } from '../connection/outgoing.js';
import { URI_LOOKUP } from '../protocol/internal_rpc.js';
import { RpcQuota } from './rpc_quota.js';
import { RpcFeature } from '../types.js';

const TAGS_MAX = 1024;
const NOTHING = new Uint8Array(0);

/** Brings calls to the connections of their endpoints, which it makes and, when the group changes, closes. */
export class CallRouter {
  faultHook: FaultHook | undefined;
  readonly quota: RpcQuota;
  /** For calls whose data the server pulls. */
  readonly bulkQuota: RpcQuota;
  private readonly outgoing = new Map<number, Outgoing>();
  /** Calls that a fault holds back: no connection has them. */
  private readonly heldBack = new Set<Call>();
  private readonly stopGroupChanges: () => void;
  private closed = false;

  /** `lookup` finds ranks outside the group; servers, which know all, have none. */
  constructor(
    private readonly group: PrimaryGroup,
    private readonly side: ClientSide,
    private readonly timer: DeadlineTimer,
    private readonly inFlightMax: number,
    private readonly lookup: UriLookup | undefined,
  ) {
    this.quota = new RpcQuota(side.metrics);
    this.bulkQuota = new RpcQuota(side.metrics);
    this.stopGroupChanges = group.onChange((change) => this.groupChanged(change));
  }

  /** Calls that wait for their reply. */
  get onWire(): number {
    let calls = 0;
    for (const outgoing of this.outgoing.values()) calls += outgoing.onWire;
    return calls;
  }

  /** Sends a call when there is room, and settles it. Throws DER_CANCELED when the router is closed. */
  submit(call: Call): void {
    if (this.quota.max > 0 && call.rpc.opcode !== URI_LOOKUP.opcode) this.submitWithin(this.quota, call, () => this.submitAdmitted(call));
    else this.submitAdmitted(call);
  }

  /** Settles a call with an error before its reply came. */
  cancel(call: Call, error: DaosError): void {
    const outgoing = this.outgoing.get(call.rank * TAGS_MAX + call.tag);
    if (outgoing) outgoing.cancel(call, error);
    else call.fail(error);
  }

  /** Peers that have not proven who they are have to do so from now on. */
  demandProofs(): void {
    for (const outgoing of this.outgoing.values()) outgoing.demandProof();
  }

  /** Every call fails with DER_CANCELED. */
  close(): void {
    this.closed = true;
    this.stopGroupChanges();
    const error = new DaosError('CANCELED', 'context closed');
    this.quota.close(error);
    this.bulkQuota.close(error);
    for (const outgoing of this.outgoing.values()) outgoing.close(error);
    for (const call of this.heldBack) call.fail(error);
  }

  private submitAdmitted(call: Call): void {
    if (call.dataLength > INLINE_BYTES_MAX && this.bulkQuota.max > 0) this.submitWithin(this.bulkQuota, call, () => this.dispatch(call));
    else this.dispatch(call);
  }

  private dispatch(call: Call): void {
    if (this.faultHook) this.submitWithFault(this.faultHook, call);
    else this.route(call);
  }

  private submitWithin(quota: RpcQuota, call: Call, start: () => void): void {
    const stopTimer = this.expireLater(call);
    quota.admit(call, () => {
      stopTimer();
      this.sendLate(start, call);
    });
  }

  private route(call: Call): void {
    const outgoing = this.outgoingTo(call.rank, call.tag);
    if (outgoing) outgoing.submit(call);
    else if (!this.lookup || this.group.size === 0 || call.rpc.opcode === URI_LOOKUP.opcode) call.fail(this.outside(call));
    else this.routeAfterLookup(this.lookup, call);
  }

  private routeAfterLookup(lookup: UriLookup, call: Call): void {
    const stopTimer = this.expireLater(call);
    const learned = (): void => {
      stopTimer();
      if (!call.settled) this.sendLate(() => this.route(call), call);
    };
    lookup.learn(call.rank).then(learned, (error: unknown) => {
      stopTimer();
      call.fail(this.closed ? new DaosError('CANCELED', 'context closed') : error);
    });
  }

  /** Outside the promise of the call, nothing may be thrown. */
  private sendLate(send: () => void, call: Call): void {
    try {
      send();
    } catch (error) {
      call.fail(error);
    }
  }

  private submitWithFault(hook: FaultHook, call: Call): void {
    const fault = hook.faultAt({ stage: 'request', opcode: call.rpc.opcode, rank: call.rank, tag: call.tag });
    switch (fault?.action) {
      case 'drop':
        if (call.features & RpcFeature.NO_REPLY) call.succeed(undefined, NOTHING);
        else this.holdBack(call, call.deadlineMs === Infinity ? Infinity : call.timeoutMs, () => call.fail(notOver(call)));
        break;
      case 'delay':
        this.holdBack(call, fault.delayMs, () => {
          if (!call.settled) this.sendLate(() => this.route(call), call);
        });
        break;
      case 'fail':
        call.fail(fault.error);
        break;
      case undefined:
        this.route(call);
    }
  }

  /** Keeps a call for some time, Infinity until the router is closed, and then goes on with it. */
  private holdBack(call: Call, ms: number, goOn: () => void): void {
    this.heldBack.add(call);
    if (ms === Infinity) return;
    this.timer.after(ms, () => {
      this.heldBack.delete(call);
      goOn();
    });
  }

  /** Ends a call that is with no connection at its deadline; the returned function calls it off. */
  private expireLater(call: Call): () => void {
    if (call.deadlineMs === Infinity) return () => undefined;
    return this.timer.after(call.timeoutMs, () => call.fail(notOver(call)));
  }

  private outside(call: Call): DaosError {
    return new DaosError('OOG', `rank ${call.rank} is not in the group (version ${this.group.version})`);
  }

  /** Where calls to an endpoint go; undefined for a rank outside the group. Throws DER_CANCELED when closed. */
  private outgoingTo(rank: number, tag: number): Outgoing | undefined {
    if (this.closed) throw new DaosError('CANCELED', 'context closed');
    const key = rank * TAGS_MAX + tag;
    const known = this.outgoing.get(key);
    if (known) return known;
    const uri = this.group.uriOf(rank);
    if (uri === undefined) return undefined;
    const outgoing = new Outgoing({ rank, tag }, tagAddress(uri, tag), this.side, this.timer, this.inFlightMax);
    this.outgoing.set(key, outgoing);
    return outgoing;
  }

  /** Calls to ranks that left or moved end at once. */
  private groupChanged({ removed, moved }: GroupChange): void {
    const gone = new Set([...removed, ...moved]);
    if (gone.size === 0) return;
    for (const [key, outgoing] of this.outgoing) {
      const rank = Math.floor(key / TAGS_MAX);
      if (!gone.has(rank)) continue;
      this.outgoing.delete(key);
      const uri = this.group.uriOf(rank);
      outgoing.close(
        uri === undefined ? new DaosError('OOG', `rank ${rank} left the group`) : new DaosError('HG', `rank ${rank} moved to ${uri}`),
      );
    }
  }
}

function notOver({ subject, timeoutMs }: Call): DaosError {
  return new DaosError('TIMEDOUT', `${subject}: did not complete within ${timeoutMs} ms`);
}
