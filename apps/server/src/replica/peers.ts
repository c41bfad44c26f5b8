import type { ControlLog, RpcTransport } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { unaryMethod } from '@daos/proto';
import { RaftAck, RaftHello, RaftPacket } from '@daos/proto/raft/transport';

import { birthplaceOf, type ReplicaIdentity } from './identity.js';

const HELLO_TIMEOUT_MS = 2_000;
/** A message that takes longer is worth nothing any more: the protocol sends another one. */
const PACKET_TIMEOUT_MS = 2_000;
/** Packets on their way to one replica; more are dropped, and sent again by the protocol. */
const PACKETS_MAX = 128;

const HELLO = unaryMethod('/RaftTransport/Hello', RaftHello, RaftHello);
const DELIVER = unaryMethod('/RaftTransport/Deliver', RaftPacket, RaftAck);

export interface ReplicaPeersOptions {
  readonly transport: RpcTransport;
  readonly log: ControlLog;
  /** System name as requests carry it. */
  readonly sys: string;
  /** Own control address, `ip:port`. */
  readonly ownAddress: string;
  readonly identity: () => ReplicaIdentity | undefined;
  /** See `ReplicaHistory`. */
  readonly marks: () => Partial<Pick<RaftHello, 'mark' | 'gap'>>;
  readonly status: () => Pick<RaftHello, 'copy' | 'engines' | 'isDamaged'>;
}

/**
 * The other replicas of the management service: where they are, and messages to them. A replica is known by its name; its
 * address is learnt from what it sends, so that a server may come back with another one.
 */
export class ReplicaPeers {
  private readonly addresses = new Map<string, string>();
  private readonly onTheWay = new Map<string, number>();
  private readonly unreachable = new Set<string>();

  constructor(private readonly options: ReplicaPeersOptions) {}

  /** Where a replica is, as far as this server knows. */
  addressOf(replica: string): string {
    return this.locate(replica) ?? birthplaceOf(replica);
  }

  /** Undefined unless the replica was heard of since the start. */
  locate(replica: string): string | undefined {
    return this.options.identity()?.replica === replica ? this.options.ownAddress : this.addresses.get(replica);
  }

  /** A replica was heard of from this address. */
  met(replica: string, address: string): void {
    if (replica !== '' && address !== '') this.addresses.set(replica, address);
  }

  /** What this server says of itself. */
  introduction(): RaftHello {
    const { sys, ownAddress, marks, status } = this.options;
    const { replica = '', database = '', generation = 0 } = this.options.identity() ?? {};
    return RaftHello.fromPartial({ sys, address: ownAddress, replica, database, generation, ...marks(), ...status() });
  }

  /** Asks the server at a configured address who it is; undefined when it does not answer. */
  async hello(address: string): Promise<RaftHello | undefined> {
    try {
      const answer = await this.options.transport.call(address, HELLO, this.introduction(), { timeoutMs: HELLO_TIMEOUT_MS });
      this.met(answer.replica, answer.address);
      return answer;
    } catch (error) {
      this.options.log.debug(`replica ${address} is not responding: ${errorMessage(error)}`);
      return undefined;
    }
  }

  /** Sends one message of the protocol; whether it arrives shows in what comes back. */
  send(replica: string, message: Uint8Array): void {
    const { sys, ownAddress, identity, transport } = this.options;
    const own = identity();
    const count = this.onTheWay.get(replica) ?? 0;
    if (!own || count >= PACKETS_MAX) return;
    // Never to its birthplace: in a copy of a system, the original is there. Greetings find the address.
    if (!this.addresses.has(replica)) return;
    this.onTheWay.set(replica, count + 1);
    const packet = RaftPacket.fromPartial({
      sys,
      address: ownAddress,
      database: own.database,
      generation: own.generation,
      replica: own.replica,
      to: replica,
      ...this.options.marks(),
      message: Buffer.from(message.buffer, message.byteOffset, message.byteLength),
    });
    void transport
      .call(this.addressOf(replica), DELIVER, packet, { timeoutMs: PACKET_TIMEOUT_MS })
      .then(
        () => {
          if (this.unreachable.delete(replica)) this.options.log.info(`replica ${replica} is responding again`);
        },
        (error: unknown) => {
          this.lost(replica, error);
        },
      )
      .finally(() => {
        this.onTheWay.set(replica, (this.onTheWay.get(replica) ?? 1) - 1);
      });
  }

  /** One line per silence, not one per message. */
  private lost(replica: string, error: unknown): void {
    if (this.unreachable.has(replica)) return;
    this.unreachable.add(replica);
    const why = errorMessage(error);
    this.options.log.notice(`replica ${replica} at ${this.addressOf(replica)} is not responding: ${why}`);
  }
}
