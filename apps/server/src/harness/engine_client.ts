import { DaosError, daosErrorFrom } from '@daos/common';
import { CheckMethod, DrpcModule, MgmtMethod, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsReply, encodeMetrics, type MetricSnapshot } from '@daos/gurt';
import { encodeMessage, type MessageType } from '@daos/proto';
import { CartCtlReq, CartCtlResp } from '@daos/proto/ctl/cart_ctl';
import { SetLogMasksReq, SetLogMasksResp } from '@daos/proto/ctl/server';
import { DaosResp, FailureDetail, GroupUpdateReq, GroupUpdateResp, PingRankReq, PrepShutdownReq, SetRankReq } from '@daos/proto/mgmt/svc';

import type { JoinOutcome } from './instance.js';

/** Modules may recover large pools before they are set up. */
const SET_UP_TIMEOUT_MS = 30 * 60_000;
const CALL_TIMEOUT_MS = 60_000;
const PING_TIMEOUT_MS = 1000;

/** Sends one dRPC call to a socket and returns the body of the answer. Fault 611 when nobody listens there. */
export type DrpcCaller = (
  socketPath: string,
  module: number,
  method: number,
  body: Uint8Array,
  options: { timeoutMs: number; signal?: AbortSignal },
) => Promise<Uint8Array>;

/** Calls of the server to one engine. A status other than 0 in an answer is thrown as that DAOS error. */
export class EngineClient {
  constructor(
    readonly socketPath: string,
    private readonly drpc: DrpcCaller,
  ) {}

  /** Again for a rank that it has: gives it another secret. */
  async setRank({ rank, mapVersion, fabricSecret }: JoinOutcome): Promise<void> {
    const request = { rank, mapVersion, fabricSecret, fabricProofOptional: false };
    await this.call(MgmtMethod.SET_RANK, SetRankReq, request, DaosResp);
  }

  async setUp(): Promise<void> {
    const body = await this.drpc(this.socketPath, DrpcModule.MGMT, MgmtMethod.SET_UP, new Uint8Array(0), {
      timeoutMs: SET_UP_TIMEOUT_MS,
    });
    throwStatus(body, decode(DaosResp, body).status, 'SET_UP');
  }

  /** An engine that already has this version, or a newer one, is content. */
  async groupUpdate(update: GroupUpdateReq): Promise<void> {
    try {
      await this.call(MgmtMethod.GROUP_UPDATE, GroupUpdateReq, update, GroupUpdateResp);
    } catch (error) {
      if (!(error instanceof DaosError && error.der === 'GRPVER')) throw error;
    }
  }

  responds(rank: number | undefined): Promise<boolean> {
    return this.call(MgmtMethod.PING_RANK, PingRankReq, { rank }, DaosResp, { timeoutMs: PING_TIMEOUT_MS }).then(
      () => true,
      () => false,
    );
  }

  async prepShutdown(rank: number): Promise<void> {
    await this.call(MgmtMethod.PREP_SHUTDOWN, PrepShutdownReq, { rank }, DaosResp);
  }

  async setLogMasks(request: SetLogMasksReq): Promise<string[]> {
    const { errors } = await this.call(MgmtMethod.SET_LOG_MASKS, SetLogMasksReq, request, SetLogMasksResp);
    return errors;
  }

  cartCtl(request: CartCtlReq): Promise<CartCtlResp> {
    return this.call(MgmtMethod.CART_CTL, CartCtlReq, request, CartCtlResp);
  }

  /** All metrics of the engine. */
  async readMetrics(timeoutMs: number): Promise<readonly MetricSnapshot[]> {
    const request = encodeMetrics({ path: '', reset: false });
    const answer = await this.drpc(this.socketPath, DrpcModule.TELEMETRY, TelemetryMethod.READ, request, { timeoutMs });
    try {
      return decodeMetricsReply(answer).metrics;
    } catch (error) {
      throw new DaosError('PROTO', 'the engine returned a malformed response', { cause: daosErrorFrom(error) });
    }
  }

  /** Has an engine in check mode forward an RPC to a rank. */
  relayCheck(body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.drpc(this.socketPath, DrpcModule.CHECK, CheckMethod.RELAY, body, { timeoutMs });
  }

  /** Any method of module `mgmt`. */
  async call<Req, Resp extends { status: number }>(
    method: number,
    requestType: MessageType<Req>,
    request: object,
    responseType: MessageType<Resp>,
    options: { timeoutMs?: number; signal?: AbortSignal } = {},
  ): Promise<Resp> {
    const body = encodeMessage(requestType, requestType.fromPartial(request));
    const answer = await this.drpc(this.socketPath, DrpcModule.MGMT, method, body, {
      ...options,
      timeoutMs: options.timeoutMs ?? CALL_TIMEOUT_MS,
    });
    const response = decode(responseType, answer);
    throwStatus(answer, response.status, `engine call ${methodName(method)}`);
    return response;
  }
}

function decode<Resp>(type: MessageType<Resp>, body: Uint8Array): Resp {
  try {
    return type.decode(body);
  } catch (cause) {
    throw new DaosError('PROTO', 'the engine returned a malformed response', { cause });
  }
}

function methodName(method: number): string {
  return Object.entries(MgmtMethod).find(([, id]) => id === method)?.[0] ?? String(method);
}

/** The engine says behind its answer what is wrong; one of DAOS leaves it at the status. */
function throwStatus(answer: Uint8Array, status: number, what: string): void {
  if (status !== 0) throw DaosError.fromStatus(status, decode(FailureDetail, answer).detail || what);
}
