import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';
import { StorageFormatReq, StorageFormatResp, StorageScanReq, StorageScanResp } from '@daos/proto/ctl/storage';

import { faultFormatRunningSystem } from '../client_faults.js';
import type { HostResults } from '../rpc/host_request.js';
import { isUnavailable, isUninitialized } from '../rpc/ms_request.js';
import { NotReplicaError } from '../wire_error.js';
import type { ControlClient, ControlOptions } from './control_client.js';
import { systemQuery } from './system.js';

const STORAGE_SCAN = unaryMethod('/ctl.CtlSvc/StorageScan', StorageScanReq, StorageScanResp);
const SYSTEM_QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
const STORAGE_FORMAT = unaryMethod('/ctl.CtlSvc/StorageFormat', StorageFormatReq, StorageFormatResp);
/** Asking whether a system runs must not hold up the format of one that does not. */
const RUNNING_CHECK_TIMEOUT_MS = 30_000;

export interface StorageScanOptions extends ControlOptions {
  /** Hosts to ask; those of the configuration when absent. */
  readonly hosts?: readonly string[] | undefined;
  /** Adds used and free space. */
  readonly usage?: boolean;
  /** Adds device health. */
  readonly health?: boolean;
  /** Adds the SSDs and persistent memory namespaces that a configuration may name. */
  readonly freeDevices?: boolean;
}

/** Storage hardware (or its file-backed stand-in) of each host. */
export async function storageScan(client: ControlClient, scan: StorageScanOptions = {}): Promise<HostResults<StorageScanResp>> {
  const message = StorageScanReq.fromPartial({
    nvme: { Health: scan.health ?? false, Meta: scan.usage ?? false, Basic: !scan.health && !scan.usage },
    scm: { usage: scan.usage ?? false },
    freeDevices: scan.freeDevices,
  });
  return client.callHosts(STORAGE_SCAN, message, scan.hosts, scan);
}

/** Why engines of the hosts that respond have ended for good. It needs neither a quorum nor a rank, and touches no storage. */
export async function engineFailures(
  client: ControlClient,
  options: Pick<StorageScanOptions, 'hosts' | 'timeoutMs'> = {},
): Promise<string[]> {
  const { answers } = await client.callHosts(STORAGE_SCAN, StorageScanReq.fromPartial({}), options.hosts, options);
  return answers.flatMap(({ response }) => response.engineFailures);
}

export interface StorageFormatOptions extends ControlOptions {
  readonly hosts?: readonly string[] | undefined;
  /** Formats again what is formatted. Destroys data. */
  readonly reformat?: boolean;
  /** Lets the engines take over the ranks that they had. */
  readonly replace?: boolean;
}

/** Formats the storage of each host. Throws fault 509 when the system runs, unless `reformat` or `replace` is given. */
export async function storageFormat(client: ControlClient, format: StorageFormatOptions = {}): Promise<HostResults<StorageFormatResp>> {
  if (!format.reformat && !format.replace) await refuseRunningSystem(client, format);
  const message = StorageFormatReq.fromPartial({
    nvme: {},
    scm: {},
    reformat: format.reformat ?? false,
    replace: format.replace ?? false,
  });
  return client.callHosts(STORAGE_FORMAT, message, format.hosts, format);
}

/**
 * Without hosts the system must not run at all. Named hosts only have to be free of it themselves: so the storage of a lost
 * one is formatted while the others go on.
 */
async function refuseRunningSystem(client: ControlClient, options: StorageFormatOptions): Promise<void> {
  if (options.hosts) {
    const message = SystemQueryReq.fromPartial({ sys: client.sys });
    const { answers } = await client.callHosts(SYSTEM_QUERY, message, options.hosts, {
      signal: options.signal,
      timeoutMs: RUNNING_CHECK_TIMEOUT_MS,
    });
    if (answers.some(({ response }) => response.members.length > 0)) throw faultFormatRunningSystem();
    return;
  }
  try {
    const found = await systemQuery(client, { failOnUnavailable: true }, { signal: options.signal, timeoutMs: RUNNING_CHECK_TIMEOUT_MS });
    if (found.members.length > 0) throw faultFormatRunningSystem();
  } catch (error) {
    if (isUninitialized(error) || isUnavailable(error) || error instanceof NotReplicaError) return;
    throw error;
  }
}
