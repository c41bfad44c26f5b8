import { DaosError, type Uuid } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';
import { dtxIdParse, dtxIdText, type DtxId } from '@daos/vos';

import type { DdbCommand } from '../command.js';
import { unitOidFormat } from '../path/tree_path.js';
import { containerPlace } from '../place.js';
import type { DdbActiveDtx, DdbPool } from '../pool/ddb_pool.js';
import type { Session } from '../session.js';

const ALL = 'all';

const dtxDump: DdbCommand = {
  name: 'dtx_dump',
  description: 'show the transactions of a container',
  args: ['[path]'],
  options: [
    { flags: '-a, --active', description: 'show only active transactions' },
    { flags: '-c, --committed', description: 'show only committed transactions' },
  ],
  run(session, { args: [path], options }) {
    const { pool } = session;
    const container = containerPlace(pool, path);
    const both = options['active'] === options['committed'];
    if (both || options['active']) printActive(session, container);
    if (both || options['committed']) printCommitted(session, container);
  },
};

const dtxStat: DdbCommand = {
  name: 'dtx_stat',
  description: 'count the transactions of one container or of all containers',
  args: ['[path]'],
  options: [{ flags: '-d, --details', description: 'also show commit times' }],
  run(session, { args: [path], options }) {
    for (const container of containersOf(session.pool, path)) {
      let active = 0;
      for (const _ of session.pool.dtxActive(container)) active++;
      let committed = 0;
      let oldest = Infinity;
      let newest = 0;
      for (const { commitTime } of session.pool.dtxCommitted(container)) {
        committed++;
        oldest = Math.min(oldest, commitTime);
        newest = Math.max(newest, commitTime);
      }
      session.print(`${container}: ${active} active, ${committed} committed`);
      if (options['details'] && committed > 0) session.print(`  committed from ${timeText(oldest)} to ${timeText(newest)}`);
    }
  },
};

const dtxCmtClear: DdbCommand = {
  name: 'dtx_cmt_clear',
  description: 'clear the committed transaction table of a container',
  args: ['[path]'],
  modifies: true,
  async run(session, { args: [path] }) {
    const removed = await session.pool.dtxCommittedClear(containerPlace(session.pool, path));
    session.print(`removed ${removed} committed transactions`);
  },
};

const dtxActCommit: DdbCommand = {
  name: 'dtx_act_commit',
  description: 'commit an active transaction',
  args: ['[path]', '[dtx_id]'],
  modifies: true,
  async run(session, { args: [path, text] }) {
    const container = containerPlace(session.pool, path);
    const id = dtxArgument(text);
    if (!(await session.pool.dtxCommit(container, id))) throw noSuch(id, container);
    session.print(`committed ${dtxIdText(id)}`);
  },
};

const dtxActAbort: DdbCommand = {
  name: 'dtx_act_abort',
  description: 'abort an active transaction',
  args: ['[path]', '[dtx_id]'],
  modifies: true,
  async run(session, { args: [path, text] }) {
    const container = containerPlace(session.pool, path);
    const id = dtxArgument(text);
    if (!(await session.pool.dtxAbort(container, id))) throw noSuch(id, container);
    session.print(`aborted ${dtxIdText(id)}`);
  },
};

const dtxActDiscardInvalid: DdbCommand = {
  name: 'dtx_act_discard_invalid',
  description: 'discard the invalid records of one or all active transactions',
  args: ['[path]', '[dtx_id]'],
  modifies: true,
  async run(session, { args: [path, text] }) {
    const { pool } = session;
    const container = containerPlace(pool, path);
    const ids = text === ALL ? Array.from(pool.dtxActive(container), ({ id }) => id) : [dtxArgument(text)];
    for (const id of ids) {
      const discarded = await pool.dtxDiscardInvalid(container, id);
      session.print(`${dtxIdText(id)}: ${discarded} records dropped`);
    }
  },
};

const dtxAggr: DdbCommand = {
  name: 'dtx_aggr',
  description: 'remove old committed transactions of one container or of all containers',
  args: ['[path]'],
  options: [
    { flags: '-t, --cmt_time <seconds>', description: 'remove transactions committed up to this time, in seconds since the Unix epoch' },
    { flags: '-d, --cmt_date <date>', description: "remove transactions committed up to this date, 'YYYY-MM-DD hh:mm:ss' local time" },
  ],
  modifies: true,
  async run(session, { args: [path], options }) {
    const until = untilTime(options['cmt_time'], options['cmt_date']);
    for (const container of [...containersOf(session.pool, path)]) {
      const removed = await session.pool.dtxAggregate(container, until);
      session.print(`${container}: removed ${removed} committed transactions`);
    }
  },
};

export const DTX_COMMANDS: readonly DdbCommand[] = [
  dtxDump,
  dtxStat,
  dtxCmtClear,
  dtxActCommit,
  dtxActAbort,
  dtxActDiscardInvalid,
  dtxAggr,
];

function printActive(session: Session, container: Uuid): void {
  session.print('Active transactions:');
  let count = 0;
  for (const entry of session.pool.dtxActive(container)) {
    count++;
    for (const line of activeLines(entry)) session.print(line);
  }
  if (count === 0) session.print('  none');
}

function activeLines(entry: DdbActiveDtx): string[] {
  return [
    `ID: ${dtxIdText(entry.id)}`,
    `  Epoch: ${entry.epoch}`,
    `  Grp Cnt: ${entry.groupCount}`,
    `  Ver: ${entry.version}`,
    `  Rec Cnt: ${entry.recordCount}`,
    `  Mbs Flags: ${entry.mbsFlags}`,
    `  Flags: ${entry.flags}`,
    `  Oid: ${unitOidFormat(entry.oid)}`,
  ];
}

function printCommitted(session: Session, container: Uuid): void {
  session.print('Committed transactions:');
  let count = 0;
  for (const { id, epoch, commitTime } of session.pool.dtxCommitted(container)) {
    count++;
    session.print(`ID: ${dtxIdText(id)}`);
    session.print(`  Epoch: ${epoch}`);
    session.print(`  Commit Time: ${timeText(commitTime)}`);
  }
  if (count === 0) session.print('  none');
}

function containersOf(pool: DdbPool, path: string | undefined): Iterable<Uuid> {
  return path === undefined ? pool.containers() : [containerPlace(pool, path)];
}

function dtxArgument(text: string | undefined): DtxId {
  if (text === undefined) throw new DaosError('INVAL', 'specify a transaction ID in the form UUID.HLC');
  return dtxIdParse(text);
}

function noSuch(id: DtxId, container: Uuid): DaosError {
  return new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not active in ${container}`);
}

function timeText(seconds: number): string {
  return new Date(seconds * 1000).toISOString();
}

/** Seconds since 1970 that the options say; undefined: no limit. */
function untilTime(seconds: string | boolean | undefined, date: string | boolean | undefined): number | undefined {
  if (seconds !== undefined && date !== undefined) throw new DaosError('INVAL', 'dtx_aggr: specify a time or a date, not both');
  if (typeof seconds === 'string') {
    const value = parseUnsigned(seconds);
    if (value === undefined) throw new DaosError('INVAL', `"${seconds}" is not a time in seconds`);
    return value;
  }
  if (typeof date !== 'string') return undefined;
  const fields = /^(\d{4})-(\d\d)-(\d\d) (\d\d):(\d\d):(\d\d)$/.exec(date)?.slice(1).map(Number);
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = fields ?? [];
  const time = new Date(year, month - 1, day, hour, minute, second);
  const isReal = time.getMonth() === month - 1 && time.getDate() === day && hour < 24 && minute < 60 && second < 60;
  if (!fields || !isReal) throw new DaosError('INVAL', `"${date}" is not a valid date: expected 'YYYY-MM-DD hh:mm:ss'`);
  return Math.floor(time.getTime() / 1000);
}
