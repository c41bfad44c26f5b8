import { MounterService } from '@daos/proto/csi/mounter';
import { Client, credentials, status, type MethodDefinition } from '@grpc/grpc-js';

import { CsiError } from '../status.js';
import { DFUSE_TIMEOUT_MS } from './mounter.js';

/** Longer than the mounter waits for dfuse, whose error says more. */
const CALL_TIMEOUT_MS = DFUSE_TIMEOUT_MS + 10_000;

/** Calls the mounter of this node. Each call connects anew, so none waits for the backoff of an earlier failure. */
export class MounterClient {
  constructor(private readonly socket: string) {}

  mount(directory: string, words: string[]): Promise<void> {
    return this.call(MounterService.mount, { directory, arguments: words });
  }

  unmount(directory: string): Promise<void> {
    return this.call(MounterService.unmount, { directory });
  }

  private call<Request>({ path, requestSerialize }: MethodDefinition<Request, object>, request: Request): Promise<void> {
    const client = new Client(`unix:${this.socket}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        requestSerialize,
        (bytes) => bytes,
        request,
        { deadline: Date.now() + CALL_TIMEOUT_MS },
        (error) => {
          client.close();
          if (!error) resolve();
          else if (error.code !== status.UNAVAILABLE) reject(new CsiError(status[error.code] as keyof typeof status, error.details));
          else reject(new CsiError('UNAVAILABLE', `the mounter at ${this.socket} is not running: check its pod on this node`));
        },
      );
    });
  }
}
