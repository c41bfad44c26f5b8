import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { runLoad, type Endpoint } from '../src/s3/load.js';
import { firstAndRepeated } from '../src/s3/workloads.js';

let server: Server | undefined;
afterEach(() => void server?.close());

async function listen(given: Server): Promise<Endpoint> {
  await once((server = given).listen(0, '127.0.0.1'), 'listening');
  return { port: (given.address() as AddressInfo).port, credentials: { id: 'id', secret: 'secret' } };
}

/** Sends the pieces apart, and closes the connection. */
async function getFrom(pieces: readonly string[]): Promise<number> {
  const scripted = createServer({ noDelay: true }, (socket) => {
    const respond = async (): Promise<void> => {
      for (const piece of pieces) await sleep(5, socket.write(piece));
      socket.end();
    };
    socket.on('error', () => undefined).once('data', () => void respond());
  });
  return runLoad(await listen(scripted), { method: 'GET', paths: ['/b/k'], inFlight: 1, responseBytes: 4 });
}

it.each([
  ['GET', 0, 1 << 20],
  ['PUT', 1 << 20, 0],
] as const)('sends one %s per path, on as many connections as requests are in flight', async (method, requestBytes, responseBytes) => {
  const [seen, ports] = [new Array<string>(), new Set<number | undefined>()];
  const http = createHttpServer((request, response) => {
    ports.add(request.socket.remotePort);
    void buffer(request).then(({ length }) => {
      seen.push(`${request.method} ${request.url} ${length}`);
      response.setHeader('content-length', responseBytes).end(Buffer.alloc(responseBytes));
    });
  });
  const paths = Array.from({ length: 10 }, (_, i) => `/b/${i}`);
  await runLoad(await listen(http), {
    method,
    paths,
    inFlight: 3,
    responseBytes,
    ...(requestBytes && { body: Buffer.alloc(requestBytes) }),
  });
  expect(seen.sort()).toEqual(paths.map((path) => `${method} ${path} ${requestBytes}`));
  expect(ports.size).toBe(3);
});

it('accepts a response that arrives in pieces', async () => {
  await expect(getFrom(['HTTP/1.1 200 OK\r\nContent-Le', 'ngth: 4\r\n\r', '\nda', 'ta'])).resolves.toEqual(expect.any(Number));
});

it.each([
  ['HTTP/1.1 503 Slow Down\r\nContent-Length: 4\r\n\r\ndata', 'HTTP/1.1 503 Slow Down'],
  ['HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nda', 'Content-Length is 2 instead of 4'],
  ['HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nda', 'the server has closed the connection'],
  ['HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndata!', 'the response is longer than its Content-Length'],
])('does not count %j as a read', async (response, reason) => {
  await expect(getFrom([response])).rejects.toThrow(`GET /b/k: ${reason}`);
});

it('reports the first pass, and the mean of the third and later ones', async () => {
  const seconds = [100, 50, 3, 1];
  expect(await firstAndRepeated(async () => seconds.shift()!)).toEqual({ first: 100, repeated: 2 });
});
