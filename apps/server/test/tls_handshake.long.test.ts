import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';

import { GrpcTransport, NotLeaderError, invokeMs, type RpcTransport } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { ListPoolsReq, ListPoolsResp } from '@daos/proto/mgmt/pool';
import { certificatePaths, clientCertificateDir, generateCertificates, type CertificatePaths } from '@daos/security/certificates';

import { TestSystem } from './server_harness.js';

const LIST = unaryMethod('/mgmt.MgmtSvc/ListPools', ListPoolsReq, ListPoolsResp);

let system: TestSystem;
let ours: CertificatePaths;
let foreign: CertificatePaths;

beforeAll(async () => {
  system = await TestSystem.create();
  const [certs, others] = [join(system.dir, 'certs'), join(system.dir, 'others')];
  await Promise.all([certs, others].map((dir) => generateCertificates(dir, { keyBits: 2048 })));
  ours = certificatePaths(certs, 'admin');
  foreign = certificatePaths(others, 'admin');
  const config = { allow_insecure: false, ...certificatePaths(certs, 'server'), client_cert_dir: clientCertificateDir(certs) };
  await system.start({ autoFormat: true }, `transport_config: ${JSON.stringify(config)}`);
});
afterAll(async () => {
  await system.stop();
  await system.remove();
});

/** Asks a replica that names `leader` at the first call and succeeds at the second. Returns how often the replica was called. */
async function askThrough(leader: string, paths: CertificatePaths): Promise<number> {
  const real = new GrpcTransport({ allow_insecure: false, ...paths }, 'admin');
  let calls = 0;
  const transport: RpcTransport = {
    close: () => undefined,
    async call(address, method, request, options) {
      if (address === leader) return real.call(address, method, request, options);
      if (calls++ === 0) throw new NotLeaderError(leader, []);
      return method.responseDeserialize(Buffer.alloc(0));
    },
  };
  const timing = { nowMs: () => performance.now(), random: () => 0, sleep: () => Promise.resolve() };
  const request = { name: 'Req', method: LIST, message: ListPoolsReq.fromPartial({}) };
  await invokeMs({ transport, hosts: ['replica:1'], controlPort: 1, timing }, request).finally(() => real.close());
  return calls;
}

describe('a TLS handshake that the leader does not finish', () => {
  const closeAfterCertificate = (socket: Socket): void => {
    const server = connect(system.port, '127.0.0.1').on('error', () => undefined);
    server.pipe(socket);
    socket.once('data', (hello) => {
      server.write(hello);
      socket.once('data', () => (server.destroy(), socket.end()));
    });
  };

  it.each([
    ['at once', (socket: Socket) => socket.once('data', () => socket.end())],
    ['by a reset', (socket: Socket) => socket.once('data', () => socket.resetAndDestroy())],
    ['after its certificate', closeAfterCertificate],
  ])('fails over when the connection is closed %s', async (_, behave) => {
    const leader = createServer((socket) => behave(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
    await once(leader, 'listening');
    expect(await askThrough(`127.0.0.1:${(leader.address() as AddressInfo).port}`, ours).finally(() => leader.close())).toBe(2);
  });

  const expectFault = (paths: CertificatePaths, text: string) =>
    expect(askThrough(`127.0.0.1:${system.port}`, paths)).rejects.toMatchObject({
      code: 903,
      description: expect.stringContaining(text) as unknown,
    });

  it('is a certificate fault when the two sides have different CAs', () =>
    expectFault(foreign, "the server's certificate is not signed by the CA"));

  it("is a certificate fault when the client's certificate is from another CA", () =>
    expectFault({ ...foreign, ca_cert: ours.ca_cert }, "this client's certificate is not signed by the CA"));

  it("is a certificate fault when the client does not trust the server's CA", () =>
    expectFault({ ...ours, ca_cert: foreign.ca_cert }, 'certificate'));
});

describe('an expired certificate', () => {
  let dir: string;
  beforeAll(async () => {
    dir = join(system.dir, 'expired');
    const { now } = Date;
    Date.now = () => Date.UTC(2015, 0);
    await generateCertificates(dir, { keyBits: 2048 }).finally(() => (Date.now = now));
  });

  it.each([
    ['rejects', true],
    ['accepts', false],
  ])('is named as the cause when the server %s the client', async (_, requestCert) => {
    const { ca_cert, cert, key } = certificatePaths(dir, 'server');
    const options = { ca: readFileSync(ca_cert), cert: readFileSync(cert), key: readFileSync(key), requestCert };
    const leader = createTlsServer(options, (socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
    await once(leader, 'listening');
    const asked = askThrough(`127.0.0.1:${(leader.address() as AddressInfo).port}`, certificatePaths(dir, 'admin'));
    await expect(asked.finally(() => leader.close())).rejects.toThrow(/code = 903 .*certificate has expired/);
  });
});
