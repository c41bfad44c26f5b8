import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

import type { GroupMember } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';
import { DrpcModule, MgmtMethod, drpcCall } from '@daos/drpc';
import { getLogger } from '@daos/gurt';
import { encodeMessage } from '@daos/proto';
import { ClientTelemetryReq, ClientTelemetryResp, GetAttachInfoReq, GetAttachInfoResp, PoolMonitorReq } from '@daos/proto/mgmt/svc';
import { dcSecRequestCredential } from '@daos/security/dc';

const SOCKET_NAME = 'daos_agent.sock';
const AGENT_DIR_DEFAULT = '/var/run/daos_agent';
const LOCAL_SYSTEM_RUN_DIR = join('.daos', 'run');
const SOCKET_PATH_BYTES_MAX = 107;
const AGENT_TIMEOUT_MS = 30_000;
/** Whether or not the agent takes notice, the application goes on. */
const NOTICE_TIMEOUT_MS = 5_000;

const log = getLogger('mgmt');

/** What the agent tells about the system. */
export interface AttachInfo {
  readonly system: string;
  readonly members: readonly GroupMember[];
  /** Ranks whose host runs a management service replica. */
  readonly managementRanks: readonly number[];
  readonly provider: string;
  readonly serverVersion: string;
  /** Variables that the system's administrator gives to clients which do not have them. */
  readonly environment: Readonly<Record<string, string>>;
}

/** Folder of the agent's socket: as given, from the environment, of a system started here, or the usual one. */
export function agentDirOf(given: string | undefined): string {
  if (given !== undefined) return given;
  const fromEnv = process.env['DAOS_AGENT_DRPC_DIR'];
  if (fromEnv) return fromEnv;
  return existsSync(join(LOCAL_SYSTEM_RUN_DIR, SOCKET_NAME)) ? LOCAL_SYSTEM_RUN_DIR : AGENT_DIR_DEFAULT;
}

/** The local daos_agent, asked over its socket. */
export class Agent {
  /** Of the socket. */
  readonly path: string;

  constructor(dir: string) {
    this.path = socketPath(dir);
  }

  /** Where the engines are. Throws DER_AGENT_COMM without an agent, DER_NONEXIST-like errors of the agent otherwise. */
  async attachInfo(system: string, signal?: AbortSignal): Promise<AttachInfo> {
    const body = encodeMessage(GetAttachInfoReq, GetAttachInfoReq.create({ sys: system, allRanks: true }));
    const answer = await this.reached(() =>
      drpcCall(this.path, DrpcModule.MGMT, MgmtMethod.GET_ATTACH_INFO, body, { timeoutMs: AGENT_TIMEOUT_MS, signal }),
    );
    const info = GetAttachInfoResp.decode(answer);
    if (info.status !== 0) {
      const error = DaosError.fromStatus(info.status, `the agent at ${this.path} could not get attach info for system "${system}"`);
      if (error.der !== 'BAD_CERT') throw error;
      throw new DaosError('BAD_CERT', `${error.detail}: a certificate has expired or is not trusted; the agent's log says which`);
    }
    return {
      system: info.sys || system,
      members: info.rankUris.map(({ rank, uri }) => ({ rank, uri })),
      managementRanks: info.msRanks,
      provider: info.clientNetHint?.provider ?? '',
      environment: environmentOf(info.clientNetHint),
      serverVersion: info.buildInfo ? `${info.buildInfo.major}.${info.buildInfo.minor}.${info.buildInfo.patch}` : 'unknown',
    };
  }

  /** A credential of the calling user, signed by the agent: protobuf bytes. */
  credential(signal?: AbortSignal): Promise<Uint8Array> {
    return this.reached(() => dcSecRequestCredential(this.path, { timeoutMs: AGENT_TIMEOUT_MS, signal }));
  }

  /**
   * Path of the file in which a thread of this process shall keep its metrics. Throws DER_NOSYS when the agent exports
   * none.
   */
  async metricsFile(system: string, jobId: string, thread: number): Promise<string> {
    const body = encodeMessage(ClientTelemetryReq, { sys: system, jobid: jobId, shmKey: thread });
    const { status, path } = ClientTelemetryResp.decode(
      await this.reached(() => drpcCall(this.path, DrpcModule.MGMT, MgmtMethod.SETUP_CLIENT_TELEM, body, { timeoutMs: AGENT_TIMEOUT_MS })),
    );
    if (status !== 0) throw DaosError.fromStatus(status, `the agent at ${this.path} rejected the client telemetry setup`);
    if (path === '') throw new DaosError('NOSYS', `the agent at ${this.path} does not support this client's telemetry format`);
    return path;
  }

  /**
   * Tells of a pool handle that this process has opened or closed, so that the agent can have it closed when the process is
   * killed. Never fails: when the agent does not hear of it, closing is left to the administrator.
   */
  async notifyPool(event: 'connect' | 'disconnect', notice: PoolMonitorReq): Promise<void> {
    const method = event === 'connect' ? MgmtMethod.NOTIFY_POOL_CONNECT : MgmtMethod.NOTIFY_POOL_DISCONNECT;
    try {
      await drpcCall(this.path, DrpcModule.MGMT, method, encodeMessage(PoolMonitorReq, notice), { timeoutMs: NOTICE_TIMEOUT_MS });
    } catch (error) {
      log.debug(`cannot register with daos_agent a change to pool handle ${notice.poolHandleUUID}: ${String(error)}`);
    }
  }

  /** Says what to do when there is no agent. */
  private async reached<T>(ask: () => Promise<T>): Promise<T> {
    try {
      return await ask();
    } catch (error) {
      if (!isDaosError(error, 'UNREACH', 'NO_PERM', 'AGENT_COMM')) throw error;
      throw new DaosError(
        'AGENT_COMM',
        isDaosError(error, 'NO_PERM')
          ? `permission denied connecting to daos_agent at ${this.path}; check the permissions of the socket and its directory`
          : `no daos_agent is listening at ${this.path}; start one (daos_agent, or "npm start" for a local system), or set ` +
              'DAOS_AGENT_DRPC_DIR to its socket directory (DIR/run for a system that "npm start" runs in DIR)',
        { cause: error },
      );
    }
  }
}

/** The servers' `crt_timeout`, overridden by their `client_env_vars`. */
function environmentOf(hint: GetAttachInfoResp['clientNetHint']): Record<string, string> {
  const environment: Record<string, string> = hint?.crtTimeout ? { CRT_TIMEOUT: String(hint.crtTimeout) } : {};
  for (const pair of hint?.envVars ?? []) {
    const split = pair.indexOf('=');
    environment[pair.slice(0, split)] = pair.slice(split + 1);
  }
  return environment;
}

/** Socket paths are short; a folder that is a link to a shorter path is followed. */
function socketPath(dir: string): string {
  const path = join(dir, SOCKET_NAME);
  if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX || !existsSync(dir)) return path;
  return join(realpathSync(dir), SOCKET_NAME);
}
