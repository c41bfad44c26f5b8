import type { ServerUnaryCall } from '@grpc/grpc-js';
import { ControlLog } from '@daos/control';

import { runUnary } from '../src/grpc/chain.js';
import { LocalCallers } from '../src/grpc/local_caller.js';
import { ServerHosts } from '../src/grpc/server_hosts.js';

const JOIN = '/mgmt.MgmtSvc/Join';
const QUERY = '/mgmt.MgmtSvc/SystemQuery';

/** Answers a call from `peer` as the control port does without certificates. */
async function callFrom(peer: string, path: string, hosts: ServerHosts, owner?: number): Promise<string> {
  const call = {
    getPath: () => path,
    getPeer: () => peer,
    getDeadline: () => Infinity,
    on: () => undefined,
    metadata: { get: () => [] },
    request: {},
  };
  const options = {
    systemName: 'daos_server',
    self: { major: 2, minor: 9, patch: 0 },
    secure: false,
    localCallers: new LocalCallers(1001, () => owner),
    serverHosts: hosts,
    log: await ControlLog.open({ mask: 'DISABLED' }),
  };
  const { error } = await runUnary(
    call as unknown as ServerUnaryCall<unknown, object>,
    () => Promise.resolve({}),
    options,
    () => {
      throw new Error('no details expected');
    },
  );
  return error?.details ?? 'ok';
}

describe('without certificates, a server of another host', () => {
  const hosts = new ServerHosts({
    listed: ['storage1', '10.0.0.5', '10.1.0.0/24'],
    joined: () => ['10.0.0.7'],
    resolve: (name) => Promise.resolve(name === 'storage1' ? ['10.0.0.1'] : []),
  });

  it('may join when its host is a replica, is listed, or has joined before', async () => {
    for (const host of ['10.0.0.1', '10.0.0.5', '10.1.0.200', '10.0.0.7', '[::ffff:10.0.0.7]']) {
      expect(await callFrom(`${host}:40000`, JOIN, hosts)).toBe('ok');
    }
  });

  it('is refused else, and told where its host has to stand', async () => {
    for (const host of ['10.0.0.9', '10.1.1.1', '[fe80::1]']) {
      expect(await callFrom(`${host}:40000`, JOIN, hosts)).toMatch(/must be listed in 'transport_config.server_hosts'/);
    }
    expect(await callFrom('10.0.0.9:40000', QUERY, hosts)).toBe('ok');
  });

  it('is nobody of this host: there the user counts', async () => {
    expect(await callFrom('10.0.0.9:40000', JOIN, hosts, 1001)).toBe('ok');
    expect(await callFrom('10.0.0.7:40000', JOIN, hosts, 1002)).toMatch(/run as the same user/);
  });

  it('stays known while its name cannot be resolved', async () => {
    let addresses = ['10.0.0.1'];
    const named = new ServerHosts({ listed: ['storage1'], joined: () => [], resolve: () => Promise.resolve(addresses) });
    expect(await named.has('10.0.0.1:1', 0)).toBe(true);
    addresses = [];
    expect(await named.has('10.0.0.1:1', 60_000)).toBe(true);
    addresses = ['10.0.0.2'];
    expect([await named.has('10.0.0.2:1', 120_000), await named.has('10.0.0.1:1', 120_000)]).toEqual([true, false]);
  });
});
