import { spawn, type ChildProcessByStdio } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';

const FACILITY_DAEMON = 3 << 3;
/** Lines are dropped while this much is waiting for a syslog daemon that does not read. */
const BACKLOG_BYTES_MAX = 1024 * 1024;
const MESSAGE_BYTES_MAX = 32 * 1024;
const CLOSE_TIMEOUT_MS = 2000;

/** Sends lines to the local syslog daemon through logger(1), because Node.js has no datagram sockets in the Unix domain. */
export class Syslog {
  private readonly logger: ChildProcessByStdio<Writable, null, Readable>;
  private readonly ended: Promise<void>;
  private isOpen = true;

  /** `failed` is called once when logger cannot be started or exits early; later lines are dropped. */
  constructor(tag: string, failed: (reason: string) => void) {
    const args = ['--tag', tag, `--id=${process.pid}`, '--prio-prefix', '--size', String(MESSAGE_BYTES_MAX), '--socket-errors=on'];
    // in its own process group, so that Ctrl-C does not end it before the lines of the shutdown
    this.logger = spawn('logger', args, { stdio: ['pipe', 'ignore', 'pipe'], detached: true });
    let reason = 'logger has exited';
    this.logger.on('error', (error) => (reason = `cannot run logger of util-linux: ${error.message}`));
    this.logger.stderr.on('data', (text: Buffer) => (reason = text.toString().trim()));
    // EPIPE: the exit is reported below
    this.logger.stdin.on('error', () => undefined);
    this.ended = new Promise((resolve) => {
      this.logger.once('close', () => {
        const isEarly = this.isOpen;
        this.isOpen = false;
        if (isEarly) failed(reason);
        resolve();
      });
    });
  }

  /** `severity`: as in RFC 5424, from 3 (error) to 7 (debug). */
  write(severity: number, line: string): void {
    const { stdin } = this.logger;
    if (this.isOpen && stdin.writableLength < BACKLOG_BYTES_MAX) stdin.write(`<${FACILITY_DAEMON | severity}>${line}\n`);
  }

  async close(): Promise<void> {
    this.isOpen = false;
    this.logger.stdin.end();
    const timer = setTimeout(() => this.logger.kill(), CLOSE_TIMEOUT_MS);
    await this.ended;
    clearTimeout(timer);
  }
}
