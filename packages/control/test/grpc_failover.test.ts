import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { promisify } from 'node:util';

import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';

import {
  ControlClient,
  GrpcTransport,
  NotLeaderError,
  invokeMs,
  systemErase,
  type ControlConfig,
  type RpcTransport,
  type Timing,
} from '../src/index.js';

const INSECURE = { allow_insecure: true, ca_cert: '', cert: '', key: '' };
const METHOD = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
const MESSAGE = SystemQueryReq.fromPartial({});
const OPTIONS = { timeoutMs: 60_000 };
const TIMING: Timing = { nowMs: () => performance.now(), random: () => 0, sleep: () => Promise.resolve() };
const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };
/** GOAWAY with NO_ERROR and 0 as the last stream that was processed. */
const GOAWAY = Buffer.from('0000080700000000000000000000000000', 'hex');

type Replica = RpcTransport & { readonly leader: string; calls: number };
type Behaviour = (stream: ServerHttp2Stream, socket: Socket) => void;

const cleanups: (() => void)[] = [];
afterEach(() => cleanups.splice(0).forEach((cleanup) => cleanup()));

async function listen(server: Server, port = 0): Promise<number> {
  server.on('connection', (socket: Socket) => cleanups.push(() => socket.destroy()));
  cleanups.push(() => server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** An HTTP/2 server behind a relay, so that `behave` can also act on the client's TCP connection. Returns its address. */
async function serve(behave: Behaviour, port = 0): Promise<string> {
  let current: Socket;
  const back = await listen(
    createHttp2Server().on('stream', (stream: ServerHttp2Stream) =>
      behave(
        stream.on('error', () => undefined),
        current,
      ),
    ),
  );
  const relay = createServer((socket) => {
    current = socket.on('error', () => undefined);
    socket.pipe(connect(back, '127.0.0.1').on('error', () => undefined)).pipe(socket);
  });
  return `127.0.0.1:${await listen(relay, port)}`;
}

function open(): GrpcTransport {
  const transport = new GrpcTransport(INSECURE, 'admin');
  cleanups.push(() => transport.close());
  return transport;
}

/** Runs `then` when the client has received all that was sent before. */
const afterRoundTrip = (stream: ServerHttp2Stream, then: () => void) => setImmediate(() => stream.session?.ping(then));

const succeed: Behaviour = (stream) => {
  stream.respond(HEADERS, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(Buffer.alloc(5));
};

const LOST: [string, Behaviour][] = [
  ['closes the connection before its headers', (_, socket) => socket.end()],
  ['resets the connection', (_, socket) => socket.resetAndDestroy()],
  ['closes the connection after its headers', (stream, socket) => (stream.respond(HEADERS), afterRoundTrip(stream, () => socket.end()))],
  [
    'closes the connection within its reply',
    (stream, socket) => (stream.respond(HEADERS), stream.write(Buffer.of(0, 0, 0, 0, 9, 1)), afterRoundTrip(stream, () => socket.end())),
  ],
  ['cancels the stream', (stream) => stream.close(constants.NGHTTP2_CANCEL)],
  ['sends GOAWAY with an error', (stream) => stream.session?.destroy(new Error('crash'))],
];
const DECLINED: [string, Behaviour][] = [
  ['sends REFUSED_STREAM', (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)],
  ['sends GOAWAY below the stream', (stream, socket) => afterRoundTrip(stream, () => socket.write(GOAWAY))],
];

/** A replica that names a real server as the leader at its first call of `path`, and succeeds at every other call. */
async function replicaOf(behave: Behaviour, path: string): Promise<Replica> {
  const [leader, real] = [await serve(behave), open()];
  const replica: Replica = {
    leader,
    calls: 0,
    close: () => undefined,
    async call(address, method, request, options) {
      if (address === leader) return real.call(address, method, request, options);
      if (method.path === path && replica.calls++ === 0) throw new NotLeaderError(leader, []);
      return method.responseDeserialize(Buffer.alloc(0));
    },
  };
  return replica;
}

describe('a request to the management service', () => {
  it.each([...LOST, ...DECLINED])('fails over when the leader %s', async (_, behave) => {
    const transport = await replicaOf(behave, METHOD.path);
    await invokeMs({ transport, hosts: ['replica:1'], controlPort: 1, timing: TIMING }, { name: 'Req', method: METHOD, message: MESSAGE });
    expect(transport.calls).toBe(2);
  });
});

describe('system erase', () => {
  const ERASE = '/mgmt.MgmtSvc/SystemErase';
  const config: ControlConfig = { name: 'daos_server', hostlist: ['replica'], port: 1, transport_config: INSECURE, path: '' };

  it.each(LOST)('is not sent again when the leader %s', async (_, behave) => {
    const transport = await replicaOf(behave, ERASE);
    await expect(systemErase(new ControlClient(config, { transport, timing: TIMING }))).rejects.toThrow('may have been executed');
    expect(transport.calls).toBe(1);
  });

  it("is not sent again on a follower's redirection to the leader that was lost", async () => {
    let erases = 0;
    const transport = await replicaOf((_, socket) => (erases++, socket.end()), ERASE);
    const context = { transport, hosts: ['replica:1', transport.leader], controlPort: 1, timing: TIMING };
    const request = { name: 'Req', method: { ...METHOD, path: ERASE }, message: MESSAGE, atMostOnce: true };
    await expect(invokeMs(context, request)).rejects.toThrow('may have been executed');
    expect(erases).toBe(1);
  });

  it.each(DECLINED)('fails over when the leader %s', async (_, behave) => {
    const transport = await replicaOf(behave, ERASE);
    await systemErase(new ControlClient(config, { transport, timing: TIMING }));
    expect(transport.calls).toBe(2);
  });
});

describe('one call', () => {
  it.each(LOST)('reaches the server once when it %s', async (_, behave) => {
    let streams = 0;
    const address = await serve((stream, socket) => (streams++, behave(stream, socket)));
    await expect(open().call(address, METHOD, MESSAGE, OPTIONS)).rejects.toMatchObject({ code: 507 });
    expect(streams).toBe(1);
  });

  it('reaches a server as soon as it is back', async () => {
    const gone = createServer();
    const port = await listen(gone);
    await once(gone.close(), 'close');
    const transport = open();
    await expect(transport.call(`127.0.0.1:${port}`, METHOD, MESSAGE, OPTIONS)).rejects.toMatchObject({ code: 506 });
    await expect(transport.call(await serve(succeed, port), METHOD, MESSAGE, OPTIONS)).resolves.toMatchObject({ members: [] });
  });

  it('leaves no timer behind that would keep the process alive', async () => {
    const address = `127.0.0.1:${await listen(createServer((socket) => socket.destroy()))}`;
    const program = `
      import { GrpcTransport } from '@daos/control';
      const method = { path: '/a.B/C', requestSerialize: () => Buffer.alloc(0), responseDeserialize: () => ({}) };
      const transport = new GrpcTransport({ allow_insecure: true }, 'admin');
      const { code } = await transport.call('${address}', method, {}, { timeoutMs: 60_000 }).catch((error) => error);
      await new Promise(setImmediate);
      process.stdout.write(JSON.stringify([code, process.getActiveResourcesInfo().filter((type) => type === 'Timeout')]));`;
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
    expect(JSON.parse(stdout)).toEqual([507, []]);
  });

  it('ignores the proxy variables of the environment', async () => {
    let proxied = 0;
    const proxy = `http://127.0.0.1:${await listen(createServer((socket) => (proxied++, socket.destroy())))}`;
    const before = { ...process.env };
    const variables = { grpc_proxy: proxy, https_proxy: proxy, http_proxy: proxy, no_grpc_proxy: '', no_proxy: '' };
    Object.assign(process.env, variables);
    cleanups.push(() => {
      for (const name of Object.keys(variables)) Reflect.deleteProperty(process.env, name);
      Object.assign(process.env, before);
    });
    await open().call(await serve(succeed), METHOD, MESSAGE, OPTIONS);
    expect(proxied).toBe(0);
  });
});
