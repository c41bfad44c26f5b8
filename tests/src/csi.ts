import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

import { Client, credentials, status, type ServiceError } from '@grpc/grpc-js';

import { WORKSPACE } from './commands.js';

interface Method<Request, Response> {
  readonly path: string;
  requestSerialize(value: Request): Buffer;
  requestDeserialize(bytes: Buffer): Request;
  responseDeserialize(bytes: Buffer): Response;
}

/** Calls a method of a generated service. Absent fields are sent as their zero values. An error begins with the name of its status. */
export function csiCall<Request, Response>(
  socket: string,
  method: Method<Request, Response>,
  request: Partial<Request>,
): Promise<Response> {
  const client = new Client(`unix:${socket}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
  const whole = { ...method.requestDeserialize(Buffer.alloc(0)), ...request };
  return new Promise((resolve, reject) => {
    const done = (error: ServiceError | null, response?: Response): void => {
      client.close();
      if (error) reject(new Error(`${status[error.code]}: ${error.details}`));
      else resolve(response as Response);
    };
    client.makeUnaryRequest(
      method.path,
      (value: Request) => method.requestSerialize(value),
      (bytes) => method.responseDeserialize(bytes),
      whole,
      done,
    );
  });
}

/** Starts a command of `daos_csi`, which ends with this process, and waits until it listens. */
export async function startCsi(agentDir: string, words: readonly string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [join(WORKSPACE, 'apps/csi/bin/daos_csi.mjs'), ...words], {
    env: { ...process.env, NODE_OPTIONS: '', D_LOG_MASK: 'CRIT', DAOS_PARENT_WATCH: '1', DAOS_AGENT_DRPC_DIR: agentDir },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
  if (child.exitCode !== null) throw new Error(`daos_csi ${words.join(' ')} has ended with ${child.exitCode}`);
  return child;
}
