import { errorMessage } from '@daos/gurt';
import type { Metadata, ServerUnaryCall, StatusObject } from '@grpc/grpc-js';
import { DaosError, isDaosError } from '@daos/common';
import {
  FAULT_ROLLED_BACK,
  NotLeaderError,
  NotReplicaError,
  RpcStatusError,
  annotateError,
  formatStatus,
  isFault,
  isUnavailable,
  isUninitialized,
  rootCause,
  type ControlLog,
} from '@daos/control';

import { FAULT_POOL_LOCKED, faultWrongSystem } from '../faults.js';
import { componentOfCommonName, isBetweenServers, mayCall } from './authorization.js';
import type { LocalCallers } from './local_caller.js';
import { relayOf, relayedError } from './relayed.js';
import { hostOfPeer, type ServerHosts } from './server_hosts.js';
import { checkVersion, splitSystemName, type Component, type Version } from './version_check.js';

const GRPC_PERMISSION_DENIED = 7;
const GRPC_UNAUTHENTICATED = 16;
const GRPC_UNKNOWN = 2;
const DETAILS_TRAILER = 'grpc-status-details-bin';

/** What a handler knows about its call. */
export interface CallContext {
  readonly path: string;
  /** IP address and port of the caller. */
  readonly peer: string;
  /** Who calls: from the certificate, else from the header; undefined when neither says so. */
  readonly component: Component | undefined;
  /** Aborts when the caller gives up or its deadline passes. */
  readonly signal: AbortSignal;
  /** Unix ms until when the caller waits; Infinity when it did not say. */
  readonly deadlineMs: number;
}

export type UnaryHandler<Req, Resp> = (request: Req, context: CallContext) => Promise<Resp>;

/** What the checks before every handler need. */
export interface ChainOptions {
  readonly systemName: string;
  readonly self: Version;
  readonly secure: boolean;
  readonly listenHost?: string;
  /** Judge callers where there are no certificates: those of this host, and others. */
  readonly localCallers: LocalCallers;
  readonly serverHosts: ServerHosts;
  readonly log: ControlLog;
}

export interface UnaryReply<Resp> {
  readonly response?: Resp;
  readonly error?: Partial<StatusObject>;
}

/**
 * Runs one call through all checks, in DAOS's order: authorisation, version, system name, handler, and a response whose
 * `status` is not 0 becomes that DAOS error. Failures come back as gRPC statuses with typed details.
 */
export async function runUnary<Req, Resp>(
  call: ServerUnaryCall<Req, Resp>,
  handler: UnaryHandler<Req, Resp>,
  options: ChainOptions,
  makeMetadata: () => Metadata,
): Promise<UnaryReply<Resp>> {
  const path = call.getPath();
  const started = performance.now();
  try {
    const component = await authorise(call, options, path);
    checkCaller(call, options, component);
    checkSystem(call.request, options.systemName);
    const response = await handler(call.request, contextOf(call, path, component));
    throwStatus(response);
    return { response };
  } catch (error) {
    const elapsed = (performance.now() - started).toFixed(1);
    const line = `gRPC handler for ${path.slice(1)} failed: ${logText(error)} (elapsed: ${elapsed}ms)`;
    const isAbandoned = call.cancelled && isCancellation(rootCause(error));
    if (isAbandoned || isNoNews(error) || isUpgrading(path, error)) options.log.debug(line);
    else options.log.error(line);
    return { error: toGrpcStatus(relayedError(error, relayOf(options.listenHost, call.getPeer())), makeMetadata) };
  }
}

function isCancellation(error: unknown): boolean {
  return isDaosError(error, 'CANCELED') || (error as Error | undefined)?.name === 'AbortError';
}

/** Clients ask again and again while the service starts or a pool is locked, and any server for the way to its leader. */
function isNoNews(error: unknown): boolean {
  const isRedirect = error instanceof NotLeaderError || error instanceof NotReplicaError;
  return isRedirect || isUnavailable(error) || isUninitialized(error) || isFault(error, FAULT_ROLLED_BACK, FAULT_POOL_LOCKED);
}

/** The client repeats this call until the upgrade has ended. */
function isUpgrading(path: string, error: unknown): boolean {
  return path === '/mgmt.MgmtSvc/PoolUpgrade' && isDaosError(rootCause(error), 'AGAIN');
}

/** The component that the certificate names. Refuses one that may not call `path`. */
async function authorise(call: ServerUnaryCall<unknown, unknown>, options: ChainOptions, path: string): Promise<Component | undefined> {
  if (!options.secure) {
    if (isBetweenServers(path)) await checkServer(call.getPeer(), options, path);
    return undefined;
  }
  const certificate = call.getAuthContext().sslPeerCertificate;
  if (!certificate?.subject) throw new RpcStatusError(GRPC_UNAUTHENTICATED, 'the caller has no certificate');
  const commonName = String(certificate.subject.CN);
  const component = componentOfCommonName(commonName);
  if (component && mayCall(component, path)) return component;
  throw new RpcStatusError(GRPC_PERMISSION_DENIED, `${component ?? 'undefined component'} does not have permission to call ${path}`);
}

/** Without certificates: refuses other users of this host, and hosts that are none of the system's. */
async function checkServer(peer: string, { localCallers, serverHosts }: ChainOptions, path: string): Promise<void> {
  const isTrusted = localCallers.mayBeServer(peer);
  if (isTrusted ?? (await serverHosts.has(peer))) return;
  const why =
    isTrusted === false
      ? 'servers on this host must run as the same user'
      : `${hostOfPeer(peer)} must be listed in 'transport_config.server_hosts' on the hosts in 'mgmt_svc_replicas'`;
  throw new RpcStatusError(GRPC_PERMISSION_DENIED, `${path} is restricted to servers; without certificates, ${why}`);
}

function checkCaller(call: ServerUnaryCall<unknown, unknown>, options: ChainOptions, component: Component | undefined): void {
  checkVersion({
    self: options.self,
    secure: options.secure,
    peerComponent: component,
    componentHeader: header(call.metadata, 'x-daos-component'),
    versionHeader: header(call.metadata, 'x-daos-version'),
    sys: systemOf(call.request),
  });
}

function header(metadata: Metadata, key: string): string | undefined {
  const [value] = metadata.get(key);
  return value?.toString();
}

function systemOf(request: unknown): string | undefined {
  const sys = (request as { sys?: unknown } | null)?.sys;
  return typeof sys === 'string' ? sys : undefined;
}

function checkSystem(request: unknown, own: string): void {
  const sys = systemOf(request);
  if (sys === undefined) return;
  const { name } = splitSystemName(sys);
  // A system whose own name ends like a version is also named without a suffix.
  if (name !== own && sys !== own) throw faultWrongSystem(name, own);
}

function throwStatus(response: unknown): void {
  const status = (response as { status?: unknown } | null)?.status;
  if (typeof status === 'number' && status !== 0) throw DaosError.fromStatus(status);
}

function contextOf(call: ServerUnaryCall<unknown, unknown>, path: string, component: Component | undefined): CallContext {
  const abort = new AbortController();
  call.on('cancelled', () => {
    abort.abort();
  });
  const deadline = call.getDeadline();
  const deadlineMs = deadline instanceof Date ? deadline.getTime() : deadline;
  const named = header(call.metadata, 'x-daos-component');
  const fromHeader = named === undefined ? undefined : componentOfCommonName(named);
  return { path, peer: call.getPeer(), component: component ?? fromHeader, signal: abort.signal, deadlineMs };
}

/** gRPC's form of a failure; details go into a trailer. */
export function toGrpcStatus(error: unknown, makeMetadata: () => Metadata): Partial<StatusObject> {
  const { code, message, details } = annotateError(error);
  const status: Partial<StatusObject> = { code: code === 0 ? GRPC_UNKNOWN : code, details: message };
  if (!details) return status;
  const metadata = makeMetadata();
  metadata.set(DETAILS_TRAILER, details);
  return { ...status, metadata };
}

function logText(error: unknown): string {
  if (error instanceof DaosError) return `${formatStatus(error)} (${error.detail})`;
  return errorMessage(error);
}
