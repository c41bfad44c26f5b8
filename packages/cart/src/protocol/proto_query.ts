import { DaosError } from '@daos/common';

import type { HandlerTable } from '../call/handler_table.js';
import type { Endpoint, RpcCaller } from '../types.js';
import { PROTO_QUERY } from './internal_rpc.js';

/** Answers a query from what is registered. Throws DER_NONEXIST or DER_UNREG as `PROTO_QUERY` says. */
export function answerProtoQuery(handlers: HandlerTable, module: number, versions: readonly number[]): number {
  const served = handlers.versionsOf(module);
  if (!served) throw new DaosError('NONEXIST', `no version of module ${module} is served here`);
  const common = versions.filter((version) => served.has(version));
  if (common.length > 0) return Math.max(...common);
  throw new DaosError('UNREG', `module ${module} is served in version ${[...served].join(', ')}, not in ${versions.join(', ')}`);
}

/**
 * The highest version of a module's protocol that an endpoint serves and the caller knows. Throws DER_NONEXIST when it
 * serves nothing of the module, DER_UNREG when none of `versions`, and transport errors.
 */
export async function protoQuery(
  caller: RpcCaller,
  to: Endpoint,
  module: number,
  versions: readonly number[],
  options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
): Promise<number> {
  const { output } = await caller.call(to, PROTO_QUERY, { module, versions }, options);
  if (versions.includes(output.version)) return output.version;
  throw new DaosError('PROTO', `rank ${to.rank} returned version ${output.version} of module ${module}, which was not requested`);
}
