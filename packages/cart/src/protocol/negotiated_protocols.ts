import { DaosError, isDaosError } from '@daos/common';

import { TAG_SYSTEM, type RpcCaller } from '../types.js';
import { protoQuery } from './proto_query.js';

/** Answers that another rank would give as well. */
const FINAL = ['NONEXIST', 'UNREG', 'CANCELED'] as const;

/** What of a client the negotiation needs. */
export interface ProtocolPeers {
  readonly caller: RpcCaller;
  /** Ranks known now, in the order in which they are asked. */
  ranks(): readonly number[];
}

/**
 * The protocol versions that a client speaks with its system: each module's is asked for once, from the known ranks in
 * turn, when it is first needed, and used from then on.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export class NegotiatedProtocols {
  private readonly versions = new Map<number, Promise<number>>();

  /** `timeoutMs` bounds each try. */
  constructor(
    private readonly peers: ProtocolPeers,
    private readonly timeoutMs?: number,
  ) {}

  /**
   * Of implementations by version of a module's protocol, the one that fits the system:
   *
   *     const connect = await protocols.choose(2, { 7: POOL_CONNECT_V7, 6: POOL_CONNECT_V6 });
   *
   * Throws DER_NONEXIST or DER_UNREG when the system has none of them, DER_UNREACH when there is nobody to ask, else
   * the error of the last rank that was asked. What failed is asked again next time.
   */
  async choose<T>(module: number, byVersion: Readonly<Record<number, T>>): Promise<T> {
    const version = await this.versionOf(module, Object.keys(byVersion).map(Number));
    const chosen = byVersion[version];
    if (chosen === undefined)
      throw new DaosError('UNREG', `version ${version} of module ${module} is in use, but the caller does not support it`);
    return chosen;
  }

  /** The version in use of a module, of those given. Throws as `choose` does. */
  versionOf(module: number, versions: readonly number[]): Promise<number> {
    const known = this.versions.get(module);
    if (known) return known;
    const asked = this.ask(module, versions);
    this.versions.set(module, asked);
    asked.catch(() => this.versions.delete(module));
    return asked;
  }

  private async ask(module: number, versions: readonly number[]): Promise<number> {
    let failure: unknown = new DaosError('UNREACH', `no rank is available to query the version of module ${module}`);
    const options = this.timeoutMs === undefined ? {} : { timeoutMs: this.timeoutMs };
    for (const rank of this.peers.ranks()) {
      try {
        return await protoQuery(this.peers.caller, { rank, tag: TAG_SYSTEM }, module, versions, options);
      } catch (error) {
        if (isDaosError(error, ...FINAL)) throw error;
        failure = error;
      }
    }
    throw failure;
  }
}
