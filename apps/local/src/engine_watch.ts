import { closeSync, existsSync, fstatSync, openSync, readSync, statSync } from 'node:fs';

/** What a server writes when it leaves an engine stopped. */
const GIVEN_UP = 'it is not restarted by itself';
const ERROR_RE = /^\S+ ERROR \S+ \S+ (.*)$/gm;
const ERRORS_SHOWN = 3;
/** Of the end of a log. */
const READ_BYTES_MAX = 64 * 1024;

/**
 * Finds engines that did not start. A server goes on without them, and the control API knows nothing of one that never got a rank: only the
 * server's log tells.
 */
export class EngineWatch {
  private readonly logs: readonly { readonly file: string; readonly start: number }[];

  /** Only what is added to these logs of servers from now on counts. */
  constructor(files: readonly string[]) {
    this.logs = files.map((file) => ({ file, start: statSync(file, { throwIfNoEntry: false })?.size ?? 0 }));
  }

  /** Throws, with the last errors of its server, when an engine has ended and stays so. */
  check(): void {
    for (const { file, start } of this.logs) {
      const errors = [...readFrom(file, start).matchAll(ERROR_RE)].map(([, text = '']) => text);
      const last = errors.findIndex((text) => text.includes(GIVEN_UP));
      if (last < 0) continue;
      throw new Error(`an engine did not start; from ${file}:\n${errors.slice(Math.max(0, last - ERRORS_SHOWN), last).join('\n')}`);
    }
  }
}

function readFrom(file: string, start: number): string {
  if (!existsSync(file)) return '';
  const fd = openSync(file, 'r');
  try {
    const { size } = fstatSync(fd);
    const bytes = Buffer.alloc(Math.max(0, Math.min(size - start, READ_BYTES_MAX)));
    return bytes.toString('utf8', 0, readSync(fd, bytes, 0, bytes.length, size - bytes.length));
  } finally {
    closeSync(fd);
  }
}
