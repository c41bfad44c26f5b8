import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { sumOf } from '../measure/host_counters.js';

const PROBE = fileURLToPath(new URL('probe.cjs', import.meta.url));

/** By function name; a counter of anything else has one entry. */
export type Tally = Record<string, number>;
/** Ends a count. */
export type Stop<T> = () => Promise<T>;

/** The Node.js processes of one role, such as the engines, which run with `probe.cts` and `copies.c`. */
export class Probes {
  /** For those processes. Busy polling and the watch on threads would add work that depends on the speed of the machine. */
  readonly env: Readonly<Record<string, string>>;

  /** `copiesLibrary`: the compiled `copies.c`. */
  constructor(
    private readonly directory: string,
    copiesLibrary: string,
  ) {
    mkdirSync(directory);
    const quiet = { D_BUSY_POLL: '0', DAOS_SCHED_UNIT_RUNTIME_MAX: '0', DAOS_COSTLY_ASSERTS: '0' };
    this.env = { ...quiet, DAOS_PROBE_DIR: directory, LD_PRELOAD: copiesLibrary, NODE_OPTIONS: `--require ${JSON.stringify(PROBE)}` };
  }

  /** A `DAOS_NODE` for the bridge, from which libdaos hides these variables. */
  writeNodeWrapper(): string {
    const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
    const words = [...Object.entries(this.env).map(([name, value]) => `${name}=${value}`), process.execPath];
    const wrapper = join(this.directory, 'node');
    writeFileSync(wrapper, `#!/bin/sh\nexec env ${words.map(quoted).join(' ')} "$@"\n`, { mode: 0o755 });
    return wrapper;
  }

  /** Counting calls or promises discards the optimized code for good. */
  async count(counter: 'calls' | 'promises' | 'heapBytes' | 'allocations'): Promise<Stop<Tally>> {
    const sockets = this.named('.sock').map((name) => connect(join(this.directory, name)));
    await Promise.all(
      sockets.map(async (socket) => {
        socket.write(counter);
        await once(socket, 'readable');
      }),
    );
    return async () => {
      const sum: Tally = {};
      for (const reply of await Promise.all(sockets.map((socket) => text(socket.end())))) {
        for (const [name, count] of Object.entries(JSON.parse(reply) as Tally)) sum[name] = (sum[name] ?? 0) + count;
      }
      return sum;
    };
  }

  /** Needs strace. */
  async countSystemCalls(): Promise<Stop<Tally>> {
    const pids = this.pids();
    const strace = spawn('strace', ['-f', '-c', '-U', 'calls,name', ...pids.flatMap((pid) => ['-p', pid])], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const lines: AsyncIterator<string, undefined> = createInterface(strace.stderr)[Symbol.asyncIterator]();
    for (let attached = 0; attached < pids.length; attached++) {
      const { value } = await lines.next();
      if (!value?.includes('attached')) throw new Error(`strace cannot attach to the processes: ${value}`);
    }
    return async () => {
      strace.kill('SIGINT');
      const tally: Tally = {};
      for (let line; (line = (await lines.next()).value) !== undefined;) {
        const [, count, name] = /^\s*(\d+) (\w+)$/.exec(line) ?? [];
        if (name !== undefined && name !== 'total') tally[name] = Number(count);
      }
      return tally;
    };
  }

  /** Since the start. */
  copiedBytes(): number {
    return sumOf(this.pids(), (pid) => Number(readFileSync(join(this.directory, `${pid}.copied`)).readBigUInt64LE()));
  }

  /** The function and the reason of each since the start. */
  deoptimizations(): string[] {
    const logs = this.pids().map((pid) => join(this.directory, `${pid}.deopts`));
    const lines = logs
      .filter((log) => existsSync(log))
      .flatMap((log) => [...readFileSync(log, 'utf8').matchAll(/^\[bailout .*reason: (.*)\): begin.*?<JSFunction (\S*)/gm)]);
    return lines.map(([, reason, name]) => `${name}: ${reason}`);
  }

  private pids(): string[] {
    return this.named('.0.sock').map((name) => name.slice(0, name.indexOf('.')));
  }

  private named(suffix: string): string[] {
    const names = readdirSync(this.directory).filter((name) => name.endsWith(suffix));
    if (names.length === 0) throw new Error(`no process has loaded the probe of ${this.directory}`);
    return names;
  }
}
