import {
  FAULT_ROLLED_BACK,
  RpcStatusError,
  clientFaults,
  isFault,
  isUninitialized,
  type ControlClient,
  type ControlLog,
} from '@daos/control';
import { RateLimit, errorMessage } from '@daos/gurt';
import { unaryMethod, type UnaryMethod } from '@daos/proto';
import { JoinReq, JoinResp } from '@daos/proto/mgmt/svc';

/** An engine waits for its system as long as its server runs: the other servers may start at any time. */
const JOIN_TIMEOUT_MS = Infinity;
const TRY_TIMEOUT_MS = 10_000;
const NOTICE_INTERVAL_MS = 60_000;
const GRPC_PERMISSION_DENIED = 7;

const JOIN = unaryMethod('/mgmt.MgmtSvc/Join', JoinReq, JoinResp);

/** Asks the management service to admit an engine, until it decides or `signal` aborts. The log says what the engine waits for. */
export function requestJoin(client: ControlClient, request: JoinReq, log: ControlLog, signal: AbortSignal): Promise<JoinResp> {
  return callPatiently(client, { name: 'JoinReq', method: JOIN, request }, `engine ${request.idx}`, log, signal);
}

/** A request that `engine` needs in order to join. */
export function callPatiently<Req extends object, Resp>(
  client: ControlClient,
  { name, method, request }: { readonly name: string; readonly method: UnaryMethod<Req, Resp>; readonly request: Req },
  engine: string,
  log: ControlLog,
  signal: AbortSignal,
): Promise<Resp> {
  const notices = new RateLimit(NOTICE_INTERVAL_MS);
  const canRetry = (error: unknown): boolean => {
    if (!mayPass(error)) return false;
    notices.run('join', () => log.notice(`${engine} is waiting to join the system: ${errorMessage(error)}`));
    return true;
  };
  return client.callMs(name, method, request, { timeoutMs: JOIN_TIMEOUT_MS, tryTimeoutMs: TRY_TIMEOUT_MS, canRetry, signal });
}

/** Without certificates, the replicas refuse a server until its name resolves to its current address. */
function mayPass(error: unknown): boolean {
  const isUnknownHost = error instanceof RpcStatusError && error.code === GRPC_PERMISSION_DENIED;
  return isUnknownHost || isUninitialized(error) || isFault(error, FAULT_ROLLED_BACK, ...clientFaults.CONNECTION_FAULTS);
}
