import { DaosError } from '@daos/common';
import { ContextError } from '@daos/control';
import { Metadata, type ServerUnaryCall } from '@grpc/grpc-js';

import { faultPoolLocked } from '../../src/faults.js';
import { runUnary, type ChainOptions } from '../../src/grpc/chain.js';

it.each([
  ['a locked pool, which its caller waits for,', 'debug', 'PoolEvict', faultPoolLocked('tank', '1', 'noon')],
  ['the end of a call that its caller has cancelled', 'debug', 'PoolEvict', AbortSignal.abort().reason as Error],
  ['the end of its request to an engine', 'debug', 'PoolEvict', new DaosError('CANCELED', 'aborted')],
  ['that end with a context', 'debug', 'PoolEvict', new ContextError('aborted', new DaosError('CANCELED'))],
  ['an upgrade in progress, for which its caller asks again,', 'debug', 'PoolUpgrade', new DaosError('AGAIN', 'still being upgraded')],
  ['another failure of an upgrade', 'error', 'PoolUpgrade', new DaosError('IO', 'broken')],
  ['DER_AGAIN of another call', 'error', 'PoolEvict', new DaosError('AGAIN', 'broken')],
  ['another failure', 'error', 'PoolEvict', new Error('broken')],
])('%s is logged as %s', async (_, level, method, error) => {
  const lines: string[] = [];
  const log = { debug: (line: string) => lines.push(`debug ${line}`), error: (line: string) => lines.push(`error ${line}`) };
  const call = {
    getPath: () => `/mgmt.MgmtSvc/${method}`,
    getPeer: () => '',
    request: { sys: 'daos_server-2.9.100' },
    metadata: new Metadata(),
    getDeadline: () => Infinity,
    cancelled: true,
    on() {},
    once() {},
  };
  const options = { systemName: 'daos_server', secure: false, self: { major: 2, minor: 9, patch: 100 }, log } as unknown as ChainOptions;
  await runUnary(
    call as unknown as ServerUnaryCall<object, object>,
    () => Promise.reject(error),
    options,
    () => new Metadata(),
  );
  expect(lines).toEqual([expect.stringMatching(`^${level} .*(is locked|aborted|upgraded|broken)`)]);
});
