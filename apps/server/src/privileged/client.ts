import { DaosError, isDaosError } from '@daos/common';
import { drpcCall } from '@daos/drpc';

import { carryOut, type Permits } from './operations.js';
import { HELPER_METHOD, HELPER_MODULE, helperSocketPath, replySchema, type Privileged, type PrivilegedRequest } from './requests.js';

/** A format discards the whole device. */
const CALL_TIMEOUT_MS = 280_000;

export function isRoot(): boolean {
  return process.getuid?.() === 0;
}

export function requireRoot(command: string): void {
  if (!isRoot()) throw new DaosError('NO_PERM', `${command} changes the devices of this host: run it with sudo`);
}

/** Root needs no helper: it carries out the same requests itself, for `storage`. */
export function privileged(storage: () => Permits['storage']): Privileged {
  return (request) => (isRoot() ? carryOut(request, { storage: storage(), owner: undefined }) : askHelper(request));
}

export async function askHelper(request: PrivilegedRequest, socketPath = helperSocketPath()): Promise<Uint8Array> {
  const body = Buffer.from(JSON.stringify(request));
  const bytes = await drpcCall(socketPath, HELPER_MODULE, HELPER_METHOD, body, { timeoutMs: CALL_TIMEOUT_MS }).catch((cause: unknown) => {
    if (!isDaosError(cause, 'UNREACH', 'NO_PERM')) throw cause;
    const remedy = cause.der === 'UNREACH' ? 'start it with "systemctl start daos_server_helper"' : 'start it with --user for this user';
    const subject = 'mount' in request ? request.mount : request.device;
    throw new DaosError(cause.der, `${subject} needs daos_server_helper, which does not answer at ${socketPath}: ${remedy}`, { cause });
  });
  const reply = replySchema.parse(JSON.parse(Buffer.from(bytes).toString()));
  if ('der' in reply) throw new DaosError(reply.der as DaosError['der'], reply.detail);
  return Buffer.from(reply.result, 'base64');
}
