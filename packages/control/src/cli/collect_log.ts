import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import type { CliOption, VerbContext } from './definition.js';

const LOG_TYPES = ['admin', 'control', 'server'];
const DATE = /^\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])$/;
const TIME = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d$/;
const BAR_WIDTH = 100;

/** The options of all programs that collect logs. */
export const COLLECT_LOG_COMMON_OPTIONS: readonly CliOption[] = [
  { flags: '-s, --stop-on-error', description: 'stop at the first error' },
  {
    flags: '-t, --target-folder <dir>',
    description: 'destination directory, locally and on every host (default: a new temporary directory)',
  },
  { flags: '-z, --archive', description: 'archive the destination directory as a .tar.gz file' },
  { flags: '-c, --extra-logs-dir <dir>', description: 'also collect this directory from every host' },
  formed('-D, --start-date <date>', 'collect only log lines from this date onward', DATE, 'YYYY-MM-DD'),
  formed('-F, --end-date <date>', 'collect only log lines up to this date', DATE, 'YYYY-MM-DD'),
  formed('-S, --log-start-time <time>', 'start time on the start date', TIME, 'HH:MM:SS'),
  formed('-E, --log-end-time <time>', 'end time on the end date', TIME, 'HH:MM:SS'),
];

/** The options of programs that collect the logs of servers. */
export const COLLECT_LOG_OPTIONS: readonly CliOption[] = [
  ...COLLECT_LOG_COMMON_OPTIONS,
  {
    flags: '-T, --transfer-args <arguments>',
    description: "transfer the collected logs by running the server's file_transfer_exec with these arguments",
  },
  { flags: '-e, --log-type <types>', description: 'collect only logs of these types: admin,control,server', parse: logTypes },
];

export interface CollectLogChoice {
  readonly folder: string;
  readonly startDate: string;
  readonly endDate: string;
  readonly startTime: string;
  readonly endTime: string;
  readonly extraDir: string;
  readonly transferArgs: string;
  /** As `--log-type` has them; undefined: these and everything else. */
  readonly logTypes: readonly string[] | undefined;
}

/** What was asked for. Throws when the options do not fit together. */
export function collectLogChoice({ options }: VerbContext, side: 'server' | 'client' = 'server'): CollectLogChoice {
  const text = (name: string): string => (typeof options[name] === 'string' ? options[name] : '');
  const choice = {
    folder: resolve(text('targetFolder') || join(tmpdir(), `daos_support_${side}_logs_${timeText()}`)),
    startDate: text('startDate'),
    endDate: text('endDate'),
    startTime: text('logStartTime'),
    endTime: text('logEndTime'),
    extraDir: text('extraLogsDir'),
    transferArgs: text('transferArgs'),
    logTypes: text('logType') === '' ? undefined : text('logType').split(','),
  };
  const { startDate, endDate, startTime, endTime } = choice;
  if ((startDate === '') !== (endDate === '')) throw new Error('--start-date and --end-date must be used together');
  if (startDate === '' && (startTime !== '' || endTime !== ''))
    throw new Error('--log-start-time and --log-end-time require --start-date and --end-date');
  if (`${startDate} ${startTime}` > `${endDate} ${endTime || '24'}`) throw new Error('the end of the log time range is before its start');
  return choice;
}

/** A line that replaces the one before. */
export function collectLogProgress(done: number, all: number): string {
  const filled = Math.floor((done * BAR_WIDTH) / all);
  return `\r[${'='.repeat(filled).padEnd(BAR_WIDTH)}] ${done}/${all}`;
}

function logTypes(text: string): string {
  const unknown = text.split(',').find((type) => !LOG_TYPES.includes(type));
  if (unknown !== undefined) throw new Error(`invalid log type ${JSON.stringify(unknown)}, use ${LOG_TYPES.join(',')}`);
  return text;
}

/** An option whose value has a form. */
function formed(flags: string, description: string, pattern: RegExp, form: string): CliOption {
  const parse = (text: string): string => {
    if (!pattern.test(text)) throw new Error(`${JSON.stringify(text)} is not of the form ${form}`);
    return text;
  };
  return { flags, description, parse };
}

/** RFC 3339, as far as a file name may have it. */
function timeText(): string {
  return new Date().toISOString().replace(/\.\d+/, '');
}
