import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { isRunning, type Programs } from '../system/programs.js';
import type { Access, Place, Write } from './access.js';
import type { FileCalls } from './file_calls.js';
import type { Reply, Request } from './user_program.js';

const PROGRAM = fileURLToPath(new URL('user_program.js', import.meta.url));

/** A user's program, in a process of its own. */
export class ProgramAccess implements Access {
  readonly modes = ['replace', 'overwrite', 'overwrite', 'truncate'] as const;
  private user: ChildProcess | undefined;
  private readonly waiting = new Map<number, (reply: Reply) => void>();
  private sent = 0;

  constructor(
    readonly name: string,
    protected readonly programs: Programs,
    private readonly args: readonly ['mount', string] | readonly ['library', string, string],
    /** The words that run it as another user. */
    private readonly login: readonly string[] = [],
  ) {}

  get process(): ChildProcess | undefined {
    return this.user;
  }

  async start(): Promise<void> {
    if (isRunning(this.user)) return;
    [this.user] = await this.programs.serve(this.name, [...this.login, process.execPath, PROGRAM, ...this.args], true);
    this.user.on('message', (reply: Reply) => this.waiting.get(reply.id)?.(reply));
    this.user.once('exit', (code, signal) => this.waiting.forEach((end, id) => end({ id, error: `it ended with ${code ?? signal}` })));
  }

  async read(paths: readonly string[], place?: Place): Promise<(Uint8Array | undefined)[]> {
    return this.call('read', [paths], place);
  }

  async write(write: Write): Promise<boolean> {
    return this.call('write', [write]);
  }

  async remove(path: string, syncs: boolean): Promise<void> {
    return this.call('remove', [path, syncs]);
  }

  async call<M extends keyof FileCalls>(
    method: M,
    args: Parameters<FileCalls[M]>,
    place?: Place,
  ): Promise<Awaited<ReturnType<FileCalls[M]>>> {
    const { user } = this;
    if (!isRunning(user) || !isRunning(this.process)) throw new Error('it is not running');
    const id = this.sent++;
    user.send({ id, method, args, place } satisfies Request);
    const { result, error } = await new Promise<Reply>((resolve) => this.waiting.set(id, resolve));
    this.waiting.delete(id);
    if (error !== undefined) throw new Error(error);
    return result as Awaited<ReturnType<FileCalls[M]>>;
  }
}
