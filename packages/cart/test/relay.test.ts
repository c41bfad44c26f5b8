import { DaosError, Hlc } from '@daos/common';
import { findFreePorts } from '@daos/gurt';

import { cartClient, cartListen, defineRpc, f, targetTag, type CartContext, type RpcCaller } from '../src/index.js';
import { RelayCaller, defineRelay } from '../src/internal.js';

const TARGETS = 3;
const MODULE = { module: 0xf3, version: 1 };
const messages = { request: { fails: f.bool }, reply: { text: f.str } };
const WHO = defineRpc({ name: 'WHO', ...MODULE, index: 0, callers: 'anyone', ...messages });
const ORDER = defineRpc({ name: 'ORDER', ...MODULE, index: 1, callers: 'servers', ...messages });
const OTHER = defineRpc({ name: 'OTHER', ...MODULE, index: 2, callers: 'anyone', ...messages });
const RELAY = defineRelay({ name: 'RELAY', ...MODULE, index: 3, callers: 'anyone' }, [WHO, ORDER]);
/** Of a release without the relay. */

let contexts: CartContext[];
let client: CartContext;
let sent: string[];
let served: number;

beforeEach(async () => {
  [contexts, client, sent, served] = [[], cartClient(), [], 0];
  const members = [];
  for (const rank of [0, 1, 2]) {
    const port = await findFreePorts(targetTag(TARGETS));
    members.push({ rank, uri: `ofi+tcp://127.0.0.1:${port}` });
    for (let tag = targetTag(0); tag < targetTag(TARGETS); tag++) {
      const context = await cartListen({ host: '127.0.0.1', port: port + tag, tag, rank, hlc: new Hlc() });
      contexts.push(context);
      context.handleRelay(RELAY, TARGETS);
      for (const rpc of [WHO, ORDER, OTHER]) {
        context.handle(rpc, ({ input, srcRank }) => {
          served++;
          if (input.fails) throw new DaosError('NOSPACE', 'full');
          return { output: { text: `${srcRank ?? 'client'}>${rank}:${tag}` } };
        });
      }
    }
  }
  for (const context of [client, ...contexts]) context.setGroup(members);
});
afterEach(() => Promise.all([client, ...contexts].map((context) => context.close())));

function callerOf(from: CartContext, areIdempotent = false): RpcCaller {
  const counted: RpcCaller = { call: (to, rpc, ...rest) => (sent.push(`${rpc.name} ${to.rank}`), from.call(to, rpc, ...rest)) };
  return new RelayCaller(counted, RELAY, { areIdempotent });
}

/** Calls all targets of the ranks; returns their replies or error codes. */
function callAll(caller: RpcCaller, ranks: number[], rpc = WHO, failingTag = 0): Promise<string[]> {
  const calls = ranks.flatMap((rank) => [2, 3, 4].map((tag) => caller.call({ rank, tag }, rpc, { fails: tag === failingTag })));
  return Promise.all(
    calls.map((call) =>
      call.then(
        ({ output }) => output.text,
        (error: unknown) => (error as DaosError).der,
      ),
    ),
  );
}

it('sends one request per engine, and gives each call its own reply or error', async () => {
  expect(await callAll(callerOf(client), [0, 1], WHO, 3)).toEqual([
    'client>0:2',
    'NOSPACE',
    'client>0:4',
    'client>1:2',
    'NOSPACE',
    'client>1:4',
  ]);
  expect([sent, served]).toEqual([['RELAY 0', 'RELAY 1'], 6]);
});

it('sends a few calls directly', async () => {
  await callAll(callerOf(client), [0]);
  expect(sent).toEqual(Array(3).fill('WHO 0'));
});

it("shows handlers the sender's rank, and lends a client none", async () => {
  expect(await callAll(callerOf(contexts.at(-1)!), [0, 1], ORDER)).toEqual(['2>0:2', '2>0:3', '2>0:4', '2>1:2', '2>1:3', '2>1:4']);
  expect(await callAll(callerOf(client), [0, 1], ORDER)).toEqual(Array(6).fill('NO_PERM'));
});

it('repeats only idempotent calls when a target is unreachable', async () => {
  await contexts[1]!.close();
  expect([(await callAll(callerOf(client), [0, 1])).slice(0, 4), served]).toEqual([['HG', 'HG', 'HG', 'client>1:2'], 5]);
  expect((await callAll(callerOf(client, true), [0, 1])).slice(0, 3)).toEqual(['client>0:2', 'UNREACH', 'client>0:4']);
});

it('rejects other RPCs, other tags, too many calls, and a forwarded call from a client', async () => {
  const to = { rank: 0, tag: 2 };
  const part = { tag: 3, opcode: WHO.opcode, body: WHO.request.encode({ fails: false }) };
  const relay = (...parts: (typeof part)[]) => client.call(to, RELAY.request, { parts });
  expect((await relay({ ...part, opcode: OTHER.opcode })).output.outcomes).toMatchObject([{ status: new DaosError('UNREG').status }]);
  await expect(relay(part, { ...part, tag: 1 })).rejects.toThrow(/BAD_TARGET/);
  await expect(relay(...Array<typeof part>(65).fill(part))).rejects.toThrow(/at most 64/);
  await expect(client.call(to, RELAY.forward, { part, origin: { srcRank: 1, hlc: 0n, peer: '' } })).rejects.toThrow(/NO_PERM/);
  expect(served).toBe(0);
});
