import { DER, DaosError, derDescription, type DerName } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import { Fault } from '../fault.js';

/** Texts that DAOS's tools print for each status; scripts match on them. */
const STATUS_TEXT: Readonly<Record<DerName, string>> = {
  NO_PERM: 'Operation not permitted',
  NO_HDL: 'Invalid handle',
  INVAL: 'Invalid parameters',
  EXIST: 'Entity already exists',
  NONEXIST: 'The specified entity does not exist',
  UNREACH: 'Unreachable node',
  NOSPACE: 'No space on storage target',
  ALREADY: 'Operation already performed',
  NOMEM: 'Out of memory',
  NOSYS: 'Function not implemented',
  TIMEDOUT: 'Time out',
  BUSY: 'Device or resource busy',
  AGAIN: 'Try again',
  PROTO: 'Incompatible protocol',
  UNINIT: 'Device or resource not initialized',
  TRUNC: 'Buffer too short',
  OVERFLOW: 'Data too long for defined data type or buffer size',
  CANCELED: 'Operation canceled',
  OOG: 'Out of group or member list',
  HG: 'Transport layer mercury error',
  UNREG: 'RPC or protocol version not registered',
  ADDRSTR_GEN: 'Failed to generate an address string',
  PMIX: 'PMIx layer error',
  IVCB_FORWARD: 'Incast variable unavailable locally. Must forward',
  MISC: 'Miscellaneous error',
  BADPATH: 'Bad path name',
  NOTDIR: 'Not a directory',
  CORPC_INCOMPLETE: 'Collective RPC failed',
  NO_RAS_RANK: 'No rank is subscribed to RAS',
  NOTATTACH: 'Service group not attached',
  MISMATCH: 'Version mismatch',
  EXCLUDED: 'Rank has been excluded',
  NOREPLY: 'User provided RPC handler did not send reply back',
  DOS: 'Denial of service',
  BAD_TARGET: 'Incorrect target for the RPC',
  GRPVER: 'Group versioning mismatch',
  HLC_SYNC: 'HLC synchronization error',
  NO_SHMEM: 'Not enough shared memory free',
  ADD_METRIC_FAILED: 'Failed to add the specified metric',
  DURATION_MISMATCH: 'Duration end not paired with duration start',
  OP_NOT_PERMITTED: 'Operation not permitted for metric type provided',
  EXCEEDS_PATH_LEN: 'Path name exceeds permitted length',
  METRIC_NOT_FOUND: 'Read failed because metric not found',
  SHMEM_PERMS: 'Unable to access shared memory segment due to incompatible user or group permissions',
  HG_FATAL: 'Fatal transport layer mercury error',
  QUOTA_LIMIT: 'Quota limit reached',
  IO: 'I / O error',
  FREE_MEM: 'Memory free error',
  ENOENT: 'Entity not found',
  NOTYPE: 'Unknown object type',
  NOSCHEMA: 'Unknown object schema',
  NOLOCAL: 'Object is not local',
  STALE: 'Stale pool map version',
  NOTLEADER: 'Not service leader',
  TGT_CREATE: 'Target create error',
  EP_RO: 'Epoch is read only',
  EP_OLD: 'Epoch is too old. All data have been recycled',
  KEY2BIG: 'Key is too large',
  REC2BIG: 'Record is too large',
  IO_INVAL: 'I / O buffers do not match object extents',
  EQ_BUSY: 'Event queue is busy',
  DOMAIN: 'Domain of cluster component do not match',
  SHUTDOWN: 'Service should shut down',
  INPROGRESS: 'Operation now in progress',
  NOTAPPLICABLE: 'Not applicable',
  NOTREPLICA: 'Not a service replica',
  CSUM: 'Checksum error',
  DF_INVAL: 'Unsupported durable format',
  DF_INCOMPT: 'Incompatible durable format version',
  REC_SIZE: 'Record size error',
  TX_RESTART: 'Transaction should restart',
  DATA_LOSS: 'Data lost or not recoverable',
  OP_CANCELED: 'Operation canceled',
  TX_BUSY: 'TX is not committed',
  AGENT_INCOMPAT: 'Agent is incompatible with libdaos',
  NEED_TX: 'To be handled via distributed transaction',
  RF: 'Failures exceed RF',
  FETCH_AGAIN: 'Fetch again',
  TX_UNCERTAIN: 'TX status is uncertain',
  AGENT_COMM: 'Agent communication error',
  ID_MISMATCH: 'ID mismatch',
  TGT_RETRY: 'Retry with other target',
  NOTSUPPORTED: 'Operation not supported',
  CONTROL_INCOMPAT: 'One or more control plane components are incompatible',
  NO_SERVICE: 'No service available',
  TX_ID_REUSED: 'TX ID may be reused',
  UPDATE_AGAIN: 'update again',
  NVME_IO: 'NVMe I / O error',
  NO_CERT: 'Unable to access one or more certificates',
  BAD_CERT: 'Invalid x509 certificate',
  VOS_PARTIAL_UPDATE: 'Same epoch partial overwrite of VOS array value disallowed',
  CHKPT_BUSY: 'Page is temporarily read only due to checkpointing',
  DIV_BY_ZERO: 'Division by zero',
  OVERLOAD_RETRY: 'retry later because of overloaded service',
  NOT_RESUME: 'Cannot resume former DAOS check instance',
  CONT_NONEXIST: 'The specified container does not exist',
  CONT_DESTROYING: 'The specified container is being destroyed',
  IGNORE: 'current item for iteration or something else should be ignored',
};

/** Statuses whose text says everything once the command has named its subject. */
const SELF_EVIDENT = new Set<string>(['NO_PERM', 'NONEXIST', 'EXIST', 'BUSY', 'ALREADY']);

/** `The specified entity does not exist`. */
export function statusText(error: DaosError): string {
  return error.der === 'UNKNOWN' ? `Unknown error code ${statusNumber(error)}` : STATUS_TEXT[error.der];
}

/** `DER_NONEXIST(-1005): The specified entity does not exist`. */
export function formatStatus(error: DaosError): string {
  return `DER_${error.der}(${statusNumber(error)}): ${statusText(error)}`;
}

/** The status as it came: one that no table knows has it in its text only. */
function statusNumber(error: DaosError): number {
  const unknown = error.der === 'UNKNOWN' ? /^unknown error code (\d+)/.exec(error.detail)?.[1] : undefined;
  return unknown === undefined ? error.status : -Number(unknown);
}

/**
 * One line for users: the message with DAOS statuses in DAOS's words. The detail of a status (which socket, which
 * rank) follows in brackets where the status alone would leave the user guessing.
 */
export function describeError(error: unknown): string {
  if (error instanceof ContextError) return `${error.context}: ${describeError(error.cause)}`;
  if (error instanceof DaosError) return formatStatus(error) + (SELF_EVIDENT.has(error.der) ? '' : detailOf(error));
  if (error instanceof Error) return oneLine(error.message === '' ? error.name : error.message);
  return oneLine(String(error));
}

/** As `describeError`, but never without the detail: the subject of a local error is a file or a device, which the command has not named. */
export function describeLocalError(error: unknown): string {
  if (error instanceof ContextError) return `${error.context}: ${describeLocalError(error.cause)}`;
  return error instanceof DaosError ? formatStatus(error) + detailOf(error) : describeError(error);
}

function detailOf(error: DaosError): string {
  if (error.der === 'UNKNOWN' && /^unknown error( code \d+)?$/.test(error.detail)) return '';
  const plain = error.der === 'UNKNOWN' ? '' : derDescription(error.der);
  return [plain, statusText(error), ''].includes(error.detail) ? '' : ` (${oneLine(error.detail)})`;
}

function oneLine(text: string): string {
  return text.replaceAll(/\s*\n\s*/g, ' ').trim();
}

/** What was being done when `cause` happened; printed as `context: cause`. */
export class ContextError extends Error {
  override readonly name = 'ContextError';
  readonly context: string;

  constructor(context: string, cause: unknown) {
    super(`${context}: ${errorMessage(cause)}`, { cause });
    this.context = context;
  }
}

/** The error at the bottom of the chain of contexts. */
export function rootCause(error: unknown): unknown {
  let at = error;
  for (let depth = 0; depth < 16 && at instanceof ContextError; depth++) at = at.cause;
  return at;
}

/** What was advised against a failure: one line, or undefined. */
export function resolutionOf(error: unknown): string | undefined {
  const root = rootCause(error);
  if (root instanceof DaosError) return 'resolution' in root ? String(root.resolution) : undefined;
  return root instanceof Fault ? root.resolutionText : undefined;
}

/** Number for the `status` of JSON output: the DAOS status, else DER_MISC. */
export function jsonStatus(error: unknown): number {
  const root = rootCause(error);
  return root instanceof DaosError ? statusNumber(root) : -DER.MISC;
}
