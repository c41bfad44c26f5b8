import { hostname } from 'node:os';

import { fileWriter, type LogWriter } from '@daos/gurt';

import type { Syslog } from './syslog.js';

/** Masks of a control-plane log, most severe first; `DISABLED` shows nothing. */
export const CONTROL_LOG_MASKS = ['DISABLED', 'ERROR', 'NOTICE', 'INFO', 'DEBUG', 'TRACE'] as const;
export type ControlLogMask = (typeof CONTROL_LOG_MASKS)[number];
export type ControlLogLevel = Exclude<ControlLogMask, 'DISABLED'>;

/** Bytes of one line; a longer message is cut. */
const LINE_LENGTH_MAX = 16 * 1024;
const SYSLOG_SEVERITIES: Readonly<Record<ControlLogLevel, number>> = { ERROR: 3, NOTICE: 5, INFO: 6, DEBUG: 7, TRACE: 7 };

export interface ControlLogOptions {
  readonly mask?: ControlLogMask;
  /** Empty or absent: the console. */
  readonly file?: string;
  /** One JSON object per line. */
  readonly json?: boolean;
  /** Every line also goes to syslog, with this program name. */
  readonly syslogTag?: string;
}

/**
 * The log of daos_server and daos_agent. In a file: `HOST LEVEL YYYY/MM/DD hh:mm:ss message`. On the console: INFO bare
 * on stdout, the others with their level before them, NOTICE and ERROR on stderr.
 */
export class ControlLog {
  private file: LogWriter | undefined;
  private syslog: Syslog | undefined;
  private readonly host = hostname().split('.')[0] ?? 'localhost';

  private constructor(
    private mask: number,
    private readonly json: boolean,
    private readonly toConsole: boolean,
  ) {}

  /** Opens the log; rejects when the file cannot be made. */
  static async open(options: ControlLogOptions = {}): Promise<ControlLog> {
    const file = options.file ?? '';
    const log = new ControlLog(CONTROL_LOG_MASKS.indexOf(options.mask ?? 'INFO'), options.json ?? false, file === '');
    if (file !== '') log.file = openFile(file);
    if (options.syslogTag !== undefined) {
      const { Syslog } = await import('./syslog.js');
      log.syslog = new Syslog(options.syslogTag, (reason) => log.error(`logging to syslog has stopped: ${reason}`));
    }
    return log;
  }

  error(message: string): void {
    this.write('ERROR', message);
  }
  notice(message: string): void {
    this.write('NOTICE', message);
  }
  info(message: string): void {
    this.write('INFO', message);
  }
  debug(message: string): void {
    this.write('DEBUG', message);
  }
  trace(message: string): void {
    this.write('TRACE', message);
  }

  /** A notice that the operator must see: `print` shows it when the log does not reach the console. */
  announce(message: string, print: (message: string) => void): void {
    this.notice(message);
    if (!this.toConsole || !this.enabled('NOTICE')) print(message);
  }

  enabled(level: ControlLogLevel): boolean {
    return CONTROL_LOG_MASKS.indexOf(level) <= this.mask;
  }

  setMask(mask: ControlLogMask): void {
    this.mask = CONTROL_LOG_MASKS.indexOf(mask);
  }

  async close(): Promise<void> {
    this.file?.close();
    this.file = undefined;
    await this.syslog?.close();
  }

  private write(level: ControlLogLevel, message: string): void {
    if (!this.enabled(level)) return;
    const text = oneLine(message);
    this.syslog?.write(SYSLOG_SEVERITIES[level], text);
    if (this.toConsole) this.writeConsole(level, text);
    else this.file?.write(`${this.json ? this.jsonLine(level, text) : `${this.host} ${level} ${stamp(new Date())} ${text}`}\n`);
  }

  private writeConsole(level: ControlLogLevel, text: string): void {
    const out = level === 'ERROR' || level === 'NOTICE' ? process.stderr : process.stdout;
    if (this.json) out.write(`${this.jsonLine(level, text)}\n`);
    else out.write(level === 'INFO' ? `${text}\n` : `${level}: ${text}\n`);
  }

  private jsonLine(level: ControlLogLevel, text: string): string {
    return JSON.stringify({ level, time: new Date().toISOString(), hostname: this.host, message: text });
  }
}

/** On a full disk lines are lost, and the service goes on. */
function openFile(path: string): LogWriter {
  try {
    return fileWriter(path, Infinity);
  } catch (cause) {
    throw new Error(`create log file: ${(cause as Error).message}`, { cause });
  }
}

function oneLine(message: string): string {
  const text = message.trimEnd().replaceAll('\n', '\\n');
  return text.length <= LINE_LENGTH_MAX ? text : `${text.slice(0, LINE_LENGTH_MAX)}...`;
}

/** Local time as `YYYY/MM/DD hh:mm:ss`. */
function stamp(time: Date): string {
  const two = (value: number) => String(value).padStart(2, '0');
  return (
    `${time.getFullYear()}/${two(time.getMonth() + 1)}/${two(time.getDate())} ` +
    `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}`
  );
}
