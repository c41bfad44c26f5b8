import { Socket } from 'node:net';

import { defineRpc } from '../../src/index.js';
import { clientOf, startServer } from '../helpers.js';

const WORK = defineRpc({ name: 'WORK', module: 0xf2, version: 1, index: 20, request: {}, reply: {} });
const TO = { rank: 0, tag: 0 };

it('of many requests that came at once, the first replies leave while the others are handled', async () => {
  const server = await startServer();
  const client = clientOf(server);
  const write = Reflect.get(Socket.prototype, 'write') as (...args: unknown[]) => boolean;
  let writes = 0;
  const writesBefore: number[] = [];
  server.handle(WORK, () => {
    writesBefore.push(writes);
    for (const endMs = performance.now() + 0.1; performance.now() < endMs;);
    return { output: {} };
  });
  try {
    await client.call(TO, WORK, {});
    Reflect.set(Socket.prototype, 'write', function (this: Socket, ...args: unknown[]) {
      if (this !== process.stdout && this !== process.stderr) writes++;
      return write.apply(this, args);
    });
    await Promise.all(Array.from({ length: 12 }, () => client.call(TO, WORK, {})));
  } finally {
    Reflect.deleteProperty(Socket.prototype, 'write');
    await client.close();
    await server.close();
  }
  // the first write has all requests
  expect(writesBefore.slice(1)).toEqual([1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3]);
});

it('many calls under way leave in halves, and so do replies that come later', async () => {
  const server = await startServer();
  const client = clientOf(server);
  const write = Reflect.get(Socket.prototype, 'write') as (...args: unknown[]) => boolean;
  const lengths: number[] = [];
  const waiting: (() => void)[] = [];
  server.handle(WORK, () => {
    const answer = new Promise<{ output: object }>((resolve) => waiting.push(() => resolve({ output: {} })));
    if (waiting.length === 32) setImmediate(() => waiting.splice(0).forEach((reply) => reply()));
    return answer;
  });
  const round = () => Promise.all(Array.from({ length: 32 }, () => client.call(TO, WORK, {})));
  try {
    await round();
    Reflect.set(Socket.prototype, 'write', function (this: Socket, ...args: unknown[]) {
      if (this !== process.stdout && this !== process.stderr) lengths.push((args[0] as Uint8Array).length);
      return write.apply(this, args);
    });
    await round();
  } finally {
    Reflect.deleteProperty(Socket.prototype, 'write');
    await client.close();
    await server.close();
  }
  const frameBytes = lengths.reduce((sum, length) => sum + length) / 64;
  expect(lengths.map((length) => length / frameBytes)).toEqual([16, 16, 16, 16]);
});
