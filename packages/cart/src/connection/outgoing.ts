import { DaosError } from '@daos/common';
import { UNKNOWN_HOST } from '@daos/common/internal';

import type { Address } from './address.js';
import type { Call } from '../call/call.js';
import { ClientConnection, type ClientSide } from './client_connection.js';
import type { DeadlineTimer, Ticking } from '../call/deadline_timer.js';
import { CONNECT_TIMEOUT_MS, QUEUE_MAX } from '../limits.js';
import { openProvider } from '../provider/choice.js';
import type { Channel, Provider } from '../provider/provider.js';
import { RpcFeature, type Endpoint } from '../types.js';

/** An address that has vanished resets no connection, so its calls would otherwise wait for their whole timeout. */
const SILENCE_MS = 2_000;

/**
 * The sending side towards one endpoint: a queue of calls, and a connection that is made when there is something to
 * send and made anew after it was lost. At most `inFlightMax` calls are on the wire, the rest waits in order.
 */
export class Outgoing implements Ticking {
  private queue: Call[] = [];
  private queueHead = 0;
  private connection: ClientConnection | undefined;
  private readonly provider: Provider;
  /** Set until the connection is ready; ends the attempt. */
  private connecting: (() => void) | undefined;
  private ready = false;
  private stopConnectTimer: (() => void) | undefined;
  private isTicking = false;
  private silenceEndsMs = Infinity;

  /** Throws as `openProvider`. */
  constructor(
    private readonly to: Endpoint,
    readonly address: Address,
    private readonly side: ClientSide,
    private readonly timer: DeadlineTimer,
    private readonly inFlightMax: number,
  ) {
    this.provider = openProvider(address.provider, side.identity);
  }

  /** Calls that wait for their reply. */
  get onWire(): number {
    return this.connection?.calls.size ?? 0;
  }

  /** Sends the call, or keeps it until there is room. */
  submit(call: Call): void {
    if (!this.isTicking) {
      this.isTicking = true;
      this.timer.watch(this);
    }
    if (this.ready && this.queueHead === this.queue.length && this.hasRoom()) {
      this.send(call);
      return;
    }
    if (this.queue.length - this.queueHead >= QUEUE_MAX) {
      call.fail(new DaosError('OVERLOAD_RETRY', `${call.subject}: too many queued RPCs (${QUEUE_MAX})`));
      return;
    }
    if (call.features & RpcFeature.QUEUE_FRONT) this.pushFront(call);
    else this.queue.push(call);
    if (!this.connection && !this.connecting) this.open();
  }

  private pushFront(call: Call): void {
    if (this.queueHead > 0) this.queue[--this.queueHead] = call;
    else this.queue.unshift(call);
  }

  /** Settles a call with an error before its reply came. */
  cancel(call: Call, error: DaosError): void {
    if (call.settled || call.isLeaving) return;
    if (call.slot >= 0 && this.connection) this.connection.cancel(call, error);
    else call.fail(error);
    this.pump();
  }

  tick(nowMs: number): boolean {
    let waiting = 0;
    for (let i = this.queueHead; i < this.queue.length; i++) {
      const call = this.queue[i] as Call;
      if (call.settled) continue;
      if (nowMs >= call.deadlineMs) this.expire(call);
      else waiting++;
    }
    for (const call of this.connection?.calls ?? []) if (nowMs >= call.deadlineMs) this.expire(call);
    // Every reply clears the flag.
    const hasReplied = this.connection?.isClockDue === false;
    if (this.connection) this.connection.isClockDue = true;
    this.isTicking = waiting > 0 || this.connecting !== undefined || (this.connection?.calls.size ?? 0) > 0;
    this.watchSilence(nowMs, hasReplied);
    return this.isTicking;
  }

  private watchSilence(nowMs: number, hasReplied: boolean): void {
    const isOver = nowMs >= this.silenceEndsMs;
    if (hasReplied || !this.isTicking || isOver) this.silenceEndsMs = Infinity;
    else this.silenceEndsMs = Math.min(this.silenceEndsMs, nowMs + SILENCE_MS);
    if (isOver) this.side.onSilence?.();
  }

  /** Fails every call with the error and closes. The next call connects again. */
  close(error: DaosError): void {
    const { connection } = this;
    this.connecting?.();
    this.reset();
    connection?.close(undefined);
    for (const call of connection?.calls ?? []) call.fail(error);
    this.failQueue(error);
  }

  /** Connects anew, so that the peer proves who it is. Calls under way fail as if the connection were lost. */
  demandProof(): void {
    const { connection, ready } = this;
    if (connection && ready && !connection.isProven) connection.close(undefined);
  }

  private expire(call: Call): void {
    const what = call.slot >= 0 ? 'no reply' : this.ready ? 'not sent' : 'not connected';
    this.cancel(call, new DaosError('TIMEDOUT', `${call.subject}: ${what} within ${call.timeoutMs} ms`));
  }

  private hasRoom(): boolean {
    const { connection } = this;
    return connection !== undefined && connection.calls.size < this.inFlightMax && !connection.isCongested;
  }

  private send(call: Call): void {
    try {
      this.connection?.send(call);
    } catch (error) {
      call.fail(error);
    }
  }

  /** Sends waiting calls while there is room. */
  private pump(): void {
    if (!this.ready) return;
    while (this.queueHead < this.queue.length && this.hasRoom()) {
      const call = this.queue[this.queueHead++] as Call;
      if (!call.settled) this.send(call);
    }
    if (this.queueHead === this.queue.length && this.queueHead > 0) {
      this.queue = [];
      this.queueHead = 0;
    }
  }

  private open(): void {
    const { host, port } = this.address;
    this.stopConnectTimer = this.timer.after(CONNECT_TIMEOUT_MS, () => {
      this.close(new DaosError('UNREACH', `no connection to ${host}:${port} within ${CONNECT_TIMEOUT_MS} ms`));
    });
    if (host === UNKNOWN_HOST) {
      const refusal = setImmediate(() => this.refused(new Error('the rank has not joined since its system was moved')));
      this.connecting = () => clearImmediate(refusal);
      return;
    }
    this.connecting = this.provider.connect(
      this.address,
      (channel) => this.connected(channel),
      (error) => this.refused(error),
    );
  }

  private connected(channel: Channel): void {
    const connection: ClientConnection = new ClientConnection(
      channel,
      this.side,
      this.to,
      () => {
        if (this.connection === connection) this.stopConnectTimer?.();
      },
      () => {
        if (this.connection !== connection) return;
        this.connecting = undefined;
        this.ready = true;
        this.pump();
      },
      (error) => this.lost(connection, error),
      () => this.pump(),
    );
    this.connection = connection;
  }

  private refused(error: Error): void {
    this.reset();
    this.side.metrics.addressFailed.increment();
    const { host, port } = this.address;
    this.failQueue(new DaosError('UNREACH', `cannot connect to ${host}:${port}: ${error.message}`, { cause: error }));
  }

  private lost(connection: ClientConnection, error: DaosError): void {
    if (this.connection !== connection) return;
    const wasReady = this.ready;
    this.reset();
    for (const call of connection.calls) call.fail(new DaosError(error.der, `${call.subject}: ${error.detail}`));
    if (!wasReady) this.failQueue(error);
    // Calls that took the place of those that failed may have begun to connect.
    else if (this.queueHead < this.queue.length && !this.connecting) this.open();
  }

  private reset(): void {
    this.stopConnectTimer?.();
    this.stopConnectTimer = undefined;
    this.connection = undefined;
    this.connecting = undefined;
    this.ready = false;
  }

  private failQueue(error: DaosError): void {
    const calls = this.queue.slice(this.queueHead);
    this.queue = [];
    this.queueHead = 0;
    for (const call of calls) if (!call.settled) call.fail(new DaosError(error.der, `${call.subject}: ${error.detail}`, { cause: error }));
  }
}
