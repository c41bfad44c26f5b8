import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';

import {
  CTL_ADD_LOG_MSG,
  CTL_FI_TOGGLE,
  CTL_SET_FI_ATTR,
  CTL_SET_LOG,
  cartClient,
  cartListen,
  serveCtl,
  serveSelfTest,
  uriOf,
  type CartContext,
  type CtlChange,
  type CtlFault,
  type CtlFaults,
} from '@daos/cart';
import { Hlc } from '@daos/common';
import { findFreePorts } from '@daos/gurt';

import { main as cartCtlMain } from '../src/cart_ctl.js';
import { main as selfTest } from '../src/self_test.js';

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

type Program = typeof selfTest;

let dir: string;
let contexts: CartContext[];
let masks: string[];
const changes: CtlChange[] = [];
const cartCtl: Program = (argv, streams) => cartCtlMain(argv, streams, (rank, opcode, request) => changes[rank]!(opcode, request));
let faults: (CtlFault | boolean)[];

async function run(program: Program, ...argv: string[]): Promise<Ran> {
  const output = new PassThrough();
  const error = new PassThrough();
  const [out, err] = [text(output), text(error)];
  const code = await program(argv, { output, error });
  output.end();
  error.end();
  return { code, out: await out, err: await err };
}

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'cart-app-'));
  masks = [];
  faults = [];
  const ctlFaults: CtlFaults = { set: (fault) => void faults.push(fault), enable: (isEnabled) => void faults.push(isEnabled) };
  contexts = await Promise.all([0, 1].map((rank) => cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank, hlc: new Hlc() })));
  for (const [rank, context] of contexts.entries()) {
    serveSelfTest(context);
    changes[rank] = serveCtl(context, {
      contexts: () => [{ tag: 0, uri: context.uri }],
      setLogMask: (mask) => void masks.push(mask),
      ...(rank === 0 && { faults: ctlFaults }),
    });
    context.setGroup(contexts.map(({ uri }, rank) => ({ rank, uri })));
  }
  const lines = contexts.map(({ uri }, rank) => `${rank} ${uri}`);
  await writeFile(join(dir, 'mygroup.attach_info_tmp'), ['name mygroup', 'size 2', 'all yes', ...lines, ''].join('\n'));
});

afterAll(async () => {
  await Promise.all(contexts.map((context) => context.close()));
  await rm(dir, { recursive: true });
});

describe('self_test', () => {
  const args = (...more: string[]): string[] => ['-g', 'mygroup', '-p', dir, '-r', '20', ...more];

  it('tests all contexts of all ranks with empty, small and bulk data, both ways', async () => {
    const { code, out, err } = await run(selfTest, ...args('-s', '0,100 4096,b1M 0,0 b1M'));
    expect([code, err]).toEqual([0, '']);
    expect(out.match(/Results for message size \(.*\)/g)).toEqual([
      'Results for message size (0-EMPTY 0-EMPTY) (max_inflight_rpcs = 16)',
      'Results for message size (100-IOV 4096-IOV) (max_inflight_rpcs = 16)',
      'Results for message size (1048576-BULK 0-EMPTY) (max_inflight_rpcs = 16)',
      'Results for message size (0-EMPTY 1048576-BULK) (max_inflight_rpcs = 16)',
    ]);
    expect(out.match(/RPC Failures: 0\n/g)).toHaveLength(4);
    expect(out.match(/\t\t[01]:0 - \d+/g)).toHaveLength(8);
  });

  it('sends from, and receives into, buffers that are aligned as asked', async () => {
    const { code, out } = await run(selfTest, ...args('-a', '3', '-s', '100 4096,200K 200K'));
    expect([code, out.match(/RPC Failures: 0\n/g)?.length]).toEqual([0, 2]);
    expect((await run(selfTest, ...args('-a', '256'))).err).toMatch(/an integer from 0 to 255/);
    expect((await run(selfTest, ...args('-a', '0', '-m', '0:0'))).err).toMatch(/-a cannot be used with -m/);
  });

  it('waits for ranks that are still starting, but not with -n', async () => {
    const port = await findFreePorts(1);
    await writeFile(join(dir, 'late.attach_info_tmp'), `0 ${uriOf({ host: '127.0.0.1', port })}\n`);
    const late = (...more: string[]): Promise<Ran> => run(selfTest, '-g', 'late', '-p', dir, '-r', '20', '-e', '0:0', '-s', '0', ...more);
    expect((await late('-n')).out).toContain('RPC Failures: 20');
    const waiting = late();
    const context = await cartListen({ host: '127.0.0.1', port, tag: 0, rank: 0, hlc: new Hlc() });
    serveSelfTest(context);
    expect((await waiting).code).toBe(0);
    await context.close();
  });

  it('prints one record per size, with latencies in order', async () => {
    const { out } = await run(selfTest, ...args('-s', '64', '-q', '-i', '4', '--json'));
    const record = JSON.parse(out) as { calls: number; failures: number; latency: Record<string, number>; master: null };
    expect(record).toMatchObject({ master: null, calls: 40, failures: 0, send: { kind: 'IOV', bytes: 64 } });
    const { min = 0, p25 = 0, median = 0, p75 = 0, max = 0 } = record.latency;
    expect([min, p25, median, p75, max]).toEqual([min, p25, median, p75, max].sort((a, b) => a - b));
    expect(min).toBeGreaterThan(0);
  });

  it('lets ranks send to each other', async () => {
    const { code, out } = await run(selfTest, ...args('-m', '0:0', '-m', '1:0', '-e', '0-1:0', '-s', '16', '--json'));
    expect(code).toBe(0);
    const records = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { master: { rank: number }; calls: number });
    expect(records.map(({ master, calls }) => [master.rank, calls])).toEqual([
      [0, 40],
      [1, 40],
    ]);
  });

  it('counts what fails, says why, and fails', async () => {
    const { code, out, err } = await run(selfTest, ...args('-e', '0,7:0', '-s', '16'));
    expect(code).toBe(1);
    expect(err).toContain('20 RPCs failed');
    expect(out).toContain('RPC Failures: 20');
    expect(out).toMatch(/First failure: DER_OOG.*rank 7/);
    expect(out).toMatch(/0:0 - \d+\n/);
  });

  it.each([
    [['-r', '0'], /an integer from 1/],
    [['-i', 'x'], /an integer from 1/],
    [['-s', 'x'], /message sizes "x"/],
    [['-e', '1'], /endpoints "1"/],
    [['--nonsense'], /unknown option/],
    [['-s', '0 64M', '-i', '5'], /bytes of replies in flight is 335544320, expected 0 to 268435456/],
    [['-e', '0-2048:0'], /number of endpoints is 2049/],
  ])('refuses %j', async (more, message) => {
    const { code, err } = await run(selfTest, ...args(...more));
    expect(code).toBe(1);
    expect(err).toMatch(message);
  });

  it('says which attach file is missing or malformed', async () => {
    expect((await run(selfTest, '-g', 'other', '-p', dir)).err).toContain(join(dir, 'other.attach_info_tmp'));
    await writeFile(join(dir, 'bad.attach_info_tmp'), 'name bad\nnonsense\n');
    expect((await run(selfTest, '-g', 'bad', '-p', dir)).err).toMatch(/bad.attach_info_tmp, line 2: "nonsense"/);
    await writeFile(join(dir, 'wrong.attach_info_tmp'), 'name mygroup\n');
    expect((await run(selfTest, '-g', 'wrong', '-p', dir)).err).toContain('the file is for group "mygroup"');
  });
});

describe('cart_ctl', () => {
  const args = (command: string, ...more: string[]): string[] => [command, '--group-name', 'mygroup', '--cfg_path', dir, ...more];

  it('has one entry per rank', async () => {
    const pid = await run(cartCtl, ...args('get_pid'));
    expect(pid.out).toBe(`rank 0\npid: ${process.pid}\nrank 1\npid: ${process.pid}\n`);
    const contextList = await run(cartCtl, ...args('list_ctx', '--rank', '1'));
    expect(contextList.out).toBe(`rank 1\nctx_num: 1\n  context 0: ${contexts[1]?.uri}\n`);
    const cache = await run(cartCtl, ...args('get_uri_cache', '--rank', '0'));
    expect(cache.out).toBe(`rank 0\n${contexts.map(({ uri }, rank) => `  rank = ${rank}, tag = 0, uri = ${uri}\n`).join('')}`);
    expect((await run(cartCtl, ...args('get_hostname'))).out).toMatch(/^rank 0\nhostname: \S+\nrank 1\nhostname: \S+\n$/);
    expect((await run(cartCtl, ...args('dump_counters', '--rank', '0'))).out).toContain('group_members: 2');
  });

  it('sets the log mask, and leaves a line in the log', async () => {
    expect((await run(cartCtl, ...args('set_log', '-l', 'ERR,rpc=DEBUG'))).code).toBe(0);
    expect(masks).toEqual(['ERR,rpc=DEBUG', 'ERR,rpc=DEBUG']);
    expect((await run(cartCtl, ...args('add_log_msg', '-m', 'here'))).code).toBe(0);
  });

  it('cannot change an engine over the data plane', async () => {
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: contexts[0]!.uri }]);
    const to = { rank: 0, tag: 0 };
    const outcomes = await Promise.allSettled([
      client.call(to, CTL_SET_LOG, { mask: 'DEBUG' }),
      client.call(to, CTL_ADD_LOG_MSG, { message: 'forged' }),
      client.call(to, CTL_FI_TOGGLE, { isEnabled: true }),
      client.call(to, CTL_SET_FI_ATTR, { id: 1, maxFaults: 0, probabilityPercent: 100, errorCode: 0 }),
    ]);
    await client.close();
    expect(outcomes).toMatchObject(Array(4).fill({ reason: { der: 'NO_PERM' } }));
  });

  it('sets, enables and disables faults', async () => {
    const attr = await run(cartCtl, ...args('set_fi_attr', '--rank', '0', '--attr', '131,2,50,-1011,a, b'));
    expect(attr).toEqual({ code: 0, out: 'rank 0\nfault 131 is set\n', err: '' });
    await run(cartCtl, ...args('set_fi_attr', '--rank', '0', '--attr', '7,0,100,0'));
    expect((await run(cartCtl, ...args('disable_fi', '--rank', '0'))).out).toBe('rank 0\nfaults are disabled\n');
    expect((await run(cartCtl, ...args('enable_fi', '--rank', '0'))).out).toBe('rank 0\nfaults are enabled\n');
    expect(faults).toEqual([
      { id: 131, maxFaults: 2, probabilityPercent: 50, errorCode: -1011, argument: 'a, b' },
      { id: 7, maxFaults: 0, probabilityPercent: 100, errorCode: 0 },
      false,
      true,
    ]);
  });

  it.each([
    [['set_fi_attr'], /set_fi_attr needs --attr/],
    [['set_fi_attr', '--attr', '1,2,3'], /"1,2,3" is not ID,MAX_FAULTS/],
    [['set_fi_attr', '--attr', '1,2,101,0'], /"1,2,101,0" is not/],
    [['set_fi_attr', '--attr', '1,2,100,0', '--rank', '1'], /DER_NOSYS/],
    [['set_fi_attr', '--attr', '1,2,100,-9999999999', '--rank', '0'], /DER_INVAL.*fault 1: -9999999999 is not a valid error number/],
    [['enable_fi', '--rank', '1'], /DER_NOSYS.*fault injection is not enabled in this process/],
    [['set_log'], /set_log needs -l/],
    [['add_log_msg'], /add_log_msg needs -m/],
    [['get_pid', '--rank', 'x'], /--rank/],
    [['get_pid', '--rank', ''], /--rank specifies no ranks/],
    [['get_pid', '--rank', '5'], /DER_OOG.*rank 5/],
    [['dance'], /Allowed choices/],
    [['add_log_msg', '-m', 'x'.repeat(1025)], /1025 characters/],
  ])('refuses %j', async (words, message) => {
    const [command = '', ...more] = words;
    const { code, err } = await run(cartCtl, ...args(command, ...more));
    expect(code).toBe(1);
    expect(err).toMatch(message);
  });
});
