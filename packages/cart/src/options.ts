import type { Hlc } from '@daos/common';
import type { Environment, Random } from '@daos/gurt';

import type { CallLimits } from './call/call_limits.js';
import type { TlsFiles } from './connection/tls_identity.js';
import type { FaultHook } from './fault.js';
import type { PrimaryGroup } from './group/primary_group.js';
import type { Impostor } from './types.js';

export interface CartOptions extends Partial<CallLimits> {
  /** Variables from which limits that are not given are taken; default the process's. */
  readonly environment?: Environment;
  /** The process's clock. Servers always have one; a client without one only forwards what servers sent. */
  readonly hlc?: Hlc;
  /** The ranks that can be called; default one of this context's own. Contexts of a process may share one. */
  readonly group?: PrimaryGroup;
  /** Strikes requests and replies that this context sends. For tests. */
  readonly faultHook?: FaultHook;
  /** Called when a peer's clock is too far ahead of this host's, at most once an hour. */
  readonly onClockDrift?: () => void;
  /** Called every few seconds while an endpoint has calls but sends no reply: its rank may have moved to another address. */
  readonly onSilence?: () => void;
  readonly random?: Random;
  /**
   * Connections are encrypted, and both ends prove who they are by certificates of one authority. Default: what
   * D_TLS_CA_CERT, D_TLS_CERT and D_TLS_KEY name, else no protection.
   */
  readonly tls?: TlsFiles;
  /**
   * What the engines of a system know, and nobody else (SECRET_BYTES). With it, peers are taken for engines that prove once per
   * connection that they have it, too. Without, they are believed. See also `setSecret`.
   */
  readonly secret?: Uint8Array;
}

export interface CartListenOptions extends CartOptions {
  readonly hlc: Hlc;
  /** `ofi+tcp` (sockets, the default), `ofi+verbs` or `libfabric+tcp`. Calls use the provider in the URI of their rank. */
  readonly provider?: string | undefined;
  /** Address to listen on. */
  readonly host: string;
  /** Port of this very tag; 0 picks a free one. */
  readonly port: number;
  readonly tag: number;
  readonly rank?: number;
  /** Starts without reading requests; `open` lets them in. */
  readonly closedAtFirst?: boolean;
  /** For data that is pulled from clients. */
  readonly bulkBudgetBytes?: number;
  /** For data that is pulled from other engines. */
  readonly engineBulkBudgetBytes?: number;
  /** Told of an error that a handler throws and that is no `DaosError`, before it is answered DER_MISC. */
  readonly onInternalError?: (error: unknown) => void;
  /** Told of a peer that claims a rank without proof, at most once a minute for each host. */
  readonly onImpostor?: (impostor: Impostor) => void;
}
