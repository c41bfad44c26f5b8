import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';

import { getLogger } from '@daos/gurt';
import type { MounterService } from '@daos/proto/csi/mounter';

import type { Methods } from '../server.js';
import { CsiError } from '../status.js';
import { detach, mountAt } from './mounts.js';

const log = getLogger('misc');

/** For dfuse to mount or to end. The kubelet abandons a call after 120 s, and then repeats it. */
export const DFUSE_TIMEOUT_MS = 100_000;
const LATE = Symbol('late');

interface Dfuse {
  readonly words: readonly string[];
  readonly child: ChildProcess;
  /** Resolves with its last message when it has ended. */
  readonly ended: Promise<string>;
}

/** Runs the dfuse processes of a node. They end with this process, so it does as little as possible, and is seldom upgraded. */
export class Mounter {
  /** By directory. */
  private readonly running = new Map<string, Dfuse>();
  /** By directory: the last operation. Pods that share a volume ask at the same time. */
  private readonly turns = new Map<string, Promise<unknown>>();

  /** `common`: arguments of every dfuse. */
  constructor(
    private readonly program: string,
    private readonly common: readonly string[],
    private readonly timeoutMs = DFUSE_TIMEOUT_MS,
  ) {}

  get methods(): Methods<MounterService> {
    return {
      mount: ({ directory, arguments: words }) => this.inTurn(directory, () => this.mount(directory, words)),
      unmount: ({ directory }) => this.inTurn(directory, () => this.unmount(directory)),
    };
  }

  /** Unmounts all, which stores what they have buffered. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.running].map(([directory, dfuse]) => stop(dfuse).then(() => detach(directory))));
  }

  private async mount(directory: string, words: readonly string[]): Promise<void> {
    const present = this.running.get(directory);
    if (present && !present.child.killed && (await mountAt(directory))) {
      if (isDeepStrictEqual(present.words, words)) return;
      throw new CsiError('ALREADY_EXISTS', `${directory} is mounted with other options: ${present.words.join(' ')}`);
    }
    await this.unmount(directory);
    await mkdir(directory, { recursive: true, mode: 0o750 });
    const { child, ended } = this.start(directory, words);
    // it prints one line when it has mounted
    const mounted = new Promise<undefined>((resolve) => child.stdout?.once('data', () => resolve(undefined)));
    const failure = await this.inTime(Promise.race([ended, mounted]));
    if (failure === LATE) {
      // no pod has the volume yet, so nothing is buffered
      child.kill('SIGKILL');
      throw new CsiError('DEADLINE_EXCEEDED', `dfuse did not mount ${directory} within ${this.timeoutMs / 1000} s; see "dmg system query"`);
    }
    if (failure !== undefined) throw new CsiError(failure.includes('DER_NONEXIST') ? 'NOT_FOUND' : 'FAILED_PRECONDITION', failure);
  }

  private async unmount(directory: string): Promise<void> {
    const present = this.running.get(directory);
    if (present && (await this.inTime(stop(present))) === LATE) {
      const state = `dfuse for ${directory} did not end within ${this.timeoutMs / 1000} s, and keeps running to store its data`;
      throw new CsiError('DEADLINE_EXCEEDED', `${state}; see "dmg system query"`);
    }
    await detach(directory);
  }

  private inTime<T>(work: Promise<T>): Promise<T | typeof LATE> {
    return Promise.race([work, setTimeout(this.timeoutMs, LATE, { ref: false })]);
  }

  private start(directory: string, words: readonly string[]): Dfuse {
    const env = { ...process.env, DAOS_PARENT_WATCH: '1' };
    const child = spawn(this.program, ['--foreground', `--mountpoint=${directory}`, ...this.common, ...words], { env });
    let message = 'dfuse has ended';
    createInterface(child.stderr).on('line', (line) => process.stderr.write(`${words.slice(0, 2).join(' ')}: ${(message = line)}\n`));
    child.on('error', (error) => (message = `cannot run ${this.program}: ${error.message}`));
    const ended = new Promise<string>((resolve) => {
      child.once('close', (code, signal) => {
        this.running.delete(directory);
        if (code !== 0) log.error(`dfuse for ${directory} has ended with ${signal ?? `code ${code}`}`);
        resolve(message);
      });
    });
    this.running.set(directory, { words, child, ended });
    return { words, child, ended };
  }

  private async inTurn(directory: string, work: () => Promise<void>): Promise<object> {
    const turn = Promise.allSettled([this.turns.get(directory)]).then(work);
    this.turns.set(directory, turn);
    try {
      await turn;
      return {};
    } finally {
      if (this.turns.get(directory) === turn) this.turns.delete(directory);
    }
  }
}

/** Sends one signal only: at a second one, dfuse would drop what it has not stored yet. */
function stop({ child, ended }: Dfuse): Promise<string> {
  if (!child.killed) child.kill('SIGTERM');
  return ended;
}
