import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

import { FAKE_TIMEOUTS } from '@daos/gurt/testing';
import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';
import { jest } from '@jest/globals';

import { GrpcTransport } from '../src/index.js';

const CONNECT_MS_MAX = 20_000;

afterEach(() => void jest.useRealTimers());

it('a call to a server that accepts the connection and stays silent fails with fault 508 long before its deadline', async () => {
  const server = createServer((socket) => socket.resume().unref()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const transport = new GrpcTransport({ allow_insecure: true, ca_cert: '', cert: '', key: '' }, 'admin');
  const method = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  jest.useFakeTimers(FAKE_TIMEOUTS);
  const call = transport.call(address, method, SystemQueryReq.fromPartial({}), { timeoutMs: 300_000 });
  await once(server, 'connection');
  jest.advanceTimersByTime(CONNECT_MS_MAX);
  await expect(call.finally(() => (transport.close(), server.close()))).rejects.toMatchObject({ code: 508 });
});
