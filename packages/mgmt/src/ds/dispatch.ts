import { DaosError, isDaosError } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';
import { encodeMessage, type MessageType } from '@daos/proto';
import { FailureDetail } from '@daos/proto/mgmt/svc';

const log = getLogger('mgmt');

/** One dRPC method of the engine: protobuf bytes in, protobuf bytes out. */
export type DrpcMethod = (body: Uint8Array) => Promise<Uint8Array>;

interface WithStatus {
  status: number;
}

/**
 * Makes a dRPC method of a handler. A `DaosError` that it throws travels in the response's `status`, as DAOS does it, and its text
 * behind the response: the call itself succeeds. A body that cannot be decoded is DER_PROTO, any other error DER_MISC with a log line.
 */
export function drpcMethod<Req, Resp extends WithStatus>(
  name: string,
  request: { decode(bytes: Uint8Array): Req },
  response: MessageType<Resp>,
  handler: (request: Req) => Promise<Partial<Resp> | undefined>,
): DrpcMethod {
  return async (body) => {
    const failed = (error: DaosError) =>
      Buffer.concat([
        encodeMessage(response, response.fromPartial({ status: error.status })),
        encodeMessage(FailureDetail, { detail: error.detail }),
      ]);
    let decoded: Req;
    try {
      decoded = request.decode(body);
    } catch (cause) {
      return failed(new DaosError('PROTO', `${name}: request cannot be decoded`, { cause }));
    }
    try {
      const result = await handler(decoded);
      return encodeMessage(response, response.fromPartial({ ...result, status: 0 }));
    } catch (error) {
      // The caller repeats this call until the upgrade has ended.
      const isUpgrading = name === 'POOL_UPGRADE' && isDaosError(error, 'AGAIN');
      log[isUpgrading ? 'debug' : 'error'](`${name} failed: ${errorMessage(error)}`);
      return failed(isDaosError(error) ? error : new DaosError('MISC', `${name}: ${String(error)}`));
    }
  };
}
