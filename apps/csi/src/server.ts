import { lstat, rm } from 'node:fs/promises';
import { promisify } from 'node:util';

import { errorMessage, getLogger } from '@daos/gurt';
import { Server, ServerCredentials, type ServiceDefinition, type handleUnaryCall } from '@grpc/grpc-js';

import { statusOf } from './status.js';

const log = getLogger('misc');

/** The methods of a generated service as functions. A call goes on when its caller has gone: a copy may outlast many deadlines. */
export type Methods<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends {
    requestDeserialize(bytes: Buffer): infer Request;
    responseSerialize(value: infer Response): Buffer;
  }
    ? (request: Request, call?: { readonly cancelled: boolean }) => Response | Promise<Response>
    : never;
};

export function addService<Service extends ServiceDefinition>(server: Server, service: Service, methods: Methods<Service>): void {
  const handlers = Object.entries(methods as Record<string, (request: unknown, call: unknown) => unknown>).map(([name, method]) => {
    const handler: handleUnaryCall<unknown, unknown> = (call, reply) => {
      (async () => method(call.request, call))().then(
        (response) => reply(null, response),
        (error: unknown) => {
          log.warn(`${name}: ${errorMessage(error)}`);
          reply({ code: statusOf(error), details: errorMessage(error) });
        },
      );
    };
    return [name, handler] as const;
  });
  server.addService(service, Object.fromEntries(handlers));
}

/** Listens on a Unix socket that only this user and its group can use, in place of one that an earlier process has left. */
export async function listen(path: string, add: (server: Server) => void): Promise<Server> {
  const server = new Server();
  add(server);
  if ((await lstat(path).catch(() => undefined))?.isSocket()) await rm(path);
  const mask = process.umask(0o007);
  try {
    await promisify(server.bindAsync.bind(server))(`unix:${path}`, ServerCredentials.createInsecure());
  } catch (cause) {
    throw new Error(`cannot listen on ${path}: check that its directory exists and is writable, and that the path is short`, { cause });
  } finally {
    process.umask(mask);
  }
  return server;
}
