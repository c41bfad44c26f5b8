import { isMainThread } from 'node:worker_threads';

import type { Logger as PinoLogger } from 'pino';

import lazyModules from '../lazy_modules.cjs';
import { formatLogLine, logHost, type LogFields } from './log_line.js';
import { LogLevel } from './log_mask.js';
import { logSettingsFrom, type LogFormat } from './log_settings.js';
import { fileWriter, renameLog, stderrWriter, type LogWriter } from './log_writer.js';

export type { LogFields } from './log_line.js';

/** Writes the log lines of one facility. Messages are whole sentences without a final newline. */
export interface Logger {
  readonly facility: string;
  debug(message: string, fields?: LogFields): void;
  /** A debug message of one stream, see DD_MASK. */
  debugOn(stream: string, message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  note(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  crit(message: string, fields?: LogFields): void;
  /** True when a message of this level would be written; guards costly arguments. */
  enabled(level: LogLevel): boolean;
  /** True when a debug message of this stream would be written. */
  debugEnabled(stream: string): boolean;
}

export interface LogOptions {
  /** As D_LOG_MASK, e.g. `INFO,rpc=DEBUG`. Default: D_LOG_MASK, else ERR. */
  readonly mask?: string;
  /** As DD_MASK, e.g. `io,group_metadata`. Default: DD_MASK, else all. */
  readonly streams?: string;
  /** As DD_SUBSYS. */
  readonly subsystems?: string;
  /** Log file; default D_LOG_FILE, else standard error. */
  readonly file?: string;
  /** Program name in each line; default `DAOS`. */
  readonly ident?: string;
  /** Level from which lines also go to standard error when there is a file; default DD_STDERR. */
  readonly stderrLevel?: LogLevel;
  /** Level from which lines are written at once, and not at the end of the tick; default D_LOG_FLUSH, else DEBUG. */
  readonly flushLevel?: LogLevel;
  /** Size at which the file is renamed to `<file>.old`; default D_LOG_SIZE, else 1 GiB. */
  readonly sizeMax?: number;
  /** Xstream (or thread) id shown in each line; default the process id, as clients of DAOS show. */
  readonly threadId?: number;
  /** `daos`: DAOS's text lines. `json`: one JSON record per line. Default D_LOG_FORMAT, else `daos`. */
  readonly format?: LogFormat;
}

const PINO_LEVELS = ['trace', 'debug', 'info', 'info', 'warn', 'error', 'fatal', 'fatal', 'fatal', 'fatal'] as const;

const { settings, complaints: environmentComplaints } = logSettingsFrom(process.env, process.pid);

/** What the settings lead to. */
const state: {
  /** Changes with every new mask, so that loggers drop their cached level. */
  generation: number;
  writer: LogWriter | undefined;
  stderr: LogWriter | undefined;
  pino: PinoLogger | undefined;
  rankIsSet: boolean;
} = { generation: 0, writer: undefined, stderr: undefined, pino: undefined, rankIsSet: false };

/** Changes how this thread logs. Options that are absent keep their value. Bad parts of masks are logged and returned. */
export function configureLogging(options: LogOptions): string[] {
  if (options.ident !== undefined) settings.ident = options.ident;
  if (options.threadId !== undefined) settings.threadId = options.threadId;
  if (options.stderrLevel !== undefined) settings.stderrLevel = options.stderrLevel;
  if (options.flushLevel !== undefined) settings.flushLevel = options.flushLevel;
  if (options.sizeMax !== undefined) settings.sizeMax = options.sizeMax;
  if (options.format !== undefined) settings.format = options.format;
  if (options.file !== undefined && options.file !== settings.file) useFile(options.file || undefined);
  if (options.subsystems !== undefined) settings.mask.applySubsystems(options.subsystems);
  const complaints = [
    ...(options.mask === undefined ? [] : settings.mask.apply(options.mask)),
    ...(options.streams === undefined ? [] : settings.streams.apply(options.streams)),
  ];
  state.generation++;
  complain(complaints);
  return complaints;
}

/**
 * Tells the log the rank of this engine. With D_LOG_FILE_APPEND_RANK it becomes part of the file's name, once. The
 * main thread comes first: it renames the file, other threads go on in the renamed one.
 */
export function setLogRank(rank: number): void {
  const { file } = settings;
  if (!settings.appendRank || state.rankIsSet || file === undefined) return;
  state.rankIsSet = true;
  const renamed = `${file}.${rank}`;
  if (isMainThread) renameLog(file, renamed);
  useFile(renamed);
}

/** Writes a line that marks this moment in the log, whatever the masks say. */
export function markLog(text: string): void {
  emit(LogLevel.EMIT, 'misc', `mark: ${text}`, undefined);
}

/**
 * Adds a debug stream beside DAOS's. Throws INVAL for a bad or taken name and when there are ten.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function addDebugStream(name: string): void {
  settings.streams.addStream(name);
}

/**
 * Names several debug streams and groups at once. Throws INVAL for a bad name or member and when there are ten.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function addDebugGroup(name: string, members: readonly string[]): void {
  settings.streams.addGroup(name, members);
}

/**
 * Level from which a facility is logged now.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function logLevelOf(facility: string): LogLevel {
  return settings.mask.levelOf(facility);
}

class FacilityLogger implements Logger {
  private generation = -1;
  private level: LogLevel = LogLevel.EMIT;

  constructor(readonly facility: string) {}

  enabled(level: LogLevel): boolean {
    if (this.generation !== state.generation) {
      this.level = settings.mask.levelOf(this.facility);
      this.generation = state.generation;
    }
    return level >= this.level;
  }

  debugEnabled(stream: string): boolean {
    return this.enabled(LogLevel.DEBUG) && settings.streams.isShown(stream);
  }

  debug(message: string, fields?: LogFields): void {
    this.log(LogLevel.DEBUG, message, fields);
  }

  debugOn(stream: string, message: string, fields?: LogFields): void {
    if (this.debugEnabled(stream)) emit(LogLevel.DEBUG, this.facility, message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.log(LogLevel.INFO, message, fields);
  }

  note(message: string, fields?: LogFields): void {
    this.log(LogLevel.NOTE, message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.log(LogLevel.WARN, message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.log(LogLevel.ERR, message, fields);
  }

  crit(message: string, fields?: LogFields): void {
    this.log(LogLevel.CRIT, message, fields);
  }

  private log(level: LogLevel, message: string, fields: LogFields | undefined): void {
    if (this.enabled(level)) emit(level, this.facility, message, fields);
  }
}

const loggers = new Map<string, Logger>();

/** The logger of a facility, e.g. `pool`. Cheap to call and to keep. */
export function getLogger(facility: string): Logger {
  let logger = loggers.get(facility);
  if (!logger) {
    logger = new FacilityLogger(facility);
    loggers.set(facility, logger);
  }
  return logger;
}

function emit(level: LogLevel, facility: string, message: string, fields: LogFields | undefined): void {
  const writer = openWriter();
  if (settings.format === 'json') {
    pinoLogger(writer)[PINO_LEVELS[level]]({ facility, tid: settings.threadId, ...fields }, message);
    return;
  }
  const line = formatLogLine(level, settings, facility, message, fields);
  writer.write(line, level < settings.flushLevel);
  const { file, stderrLevel, stderrInLog } = settings;
  if (file !== undefined && !stderrInLog && stderrLevel !== undefined && level >= stderrLevel) {
    state.stderr ??= stderrWriter();
    state.stderr.write(line);
  }
}

function useFile(file: string | undefined): void {
  state.writer?.close();
  state.writer = undefined;
  state.pino = undefined;
  settings.file = file;
}

function openWriter(): LogWriter {
  if (state.writer) return state.writer;
  const { file, sizeMax, truncate } = settings;
  if (file !== undefined) {
    try {
      // Other threads find what this one has written.
      state.writer = fileWriter(file, sizeMax, { truncate: truncate && isMainThread });
      settings.truncate = false;
      return state.writer;
    } catch (error) {
      settings.file = undefined;
      process.stderr.write(`cannot write log file ${file}: ${(error as Error).message}\n`);
    }
  }
  state.writer = stderrWriter();
  return state.writer;
}

/** pino costs some 20 ms to load: only a program that writes JSON records pays for it. */
function pinoLogger(writer: LogWriter): PinoLogger {
  if (!state.pino) {
    const pino = lazyModules.pino();
    const base = { ident: settings.ident, pid: process.pid, host: logHost() };
    state.pino = pino({ level: 'trace', base }, { write: (line) => writer.write(line) });
  }
  return state.pino;
}

function complain(complaints: readonly string[]): void {
  for (const complaint of complaints) getLogger('clog').error(`${complaint}, ignored`);
}

/** What this process writes to standard error by way of Node.js goes to the log file from now on. */
function takeStderr(): void {
  process.stderr.write = (chunk: Uint8Array | string, ...rest: unknown[]): boolean => {
    openWriter().write(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString());
    const done = rest.at(-1);
    if (typeof done === 'function') process.nextTick(done);
    return true;
  };
}

if (isMainThread) {
  if (settings.stderrInLog && settings.file !== undefined) takeStderr();
  complain(environmentComplaints);
}
