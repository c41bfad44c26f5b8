import { existsSync, readdirSync } from 'node:fs';
import { copyFile, cp, mkdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname, isAbsolute, join } from 'node:path';

import { DaosError } from '@daos/common';
import { HOST_LOG_FOLDERS, LOG_FUNCTIONS, SERVER_LOGS, archiveCollectedLogs } from '@daos/control';
import type { CollectLogReq, CollectLogResp } from '@daos/proto/ctl/support';

import type { LogSource } from '../context.js';
import { copyLog, type LogPeriod } from './log_copy.js';
import { transferLogs } from './log_transfer.js';
import { writeServerInfo, writeSystemInfo } from './support_info.js';

/** Kinds of logs as an earlier dmg names them. */
const FORMER_KINDS: Readonly<Record<string, string | undefined>> = { EngineLogs: SERVER_LOGS.server, ControlLogs: SERVER_LOGS.control };

/** Puts logs, configuration or what the system says into `<target folder>/<this host>`. */
export async function collectLog(context: LogSource, request: CollectLogReq): Promise<CollectLogResp> {
  const { TargetFolder: target, LogFunction: what, LogCmd: command } = request;
  if (!isAbsolute(target)) throw new DaosError('INVAL', `the target directory "${target}" is not an absolute path`);
  const folder = async (name: string): Promise<string> => {
    const path = join(target, hostname().split('.')[0] ?? 'host', name);
    await mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  };
  switch (what) {
    case LOG_FUNCTIONS.config: {
      const { path } = context.config;
      // A hidden file would be overlooked.
      await copyFile(path, join(await folder(HOST_LOG_FOLDERS.config), basename(path).replace(/^\./, '')));
      break;
    }
    case LOG_FUNCTIONS.systemInfo:
      await writeSystemInfo(command, await folder(HOST_LOG_FOLDERS.systemInfo));
      break;
    case LOG_FUNCTIONS.serverInfo:
      await writeServerInfo(context, command, await folder(HOST_LOG_FOLDERS.serverInfo));
      break;
    case LOG_FUNCTIONS.logs: {
      const source = logsOf(context, command);
      await copyLogs(source.files, await folder(source.folder), periodOf(request));
      break;
    }
    case LOG_FUNCTIONS.extra:
      await cp(request.ExtraLogsDir, await folder(HOST_LOG_FOLDERS.extra), { recursive: true });
      break;
    case LOG_FUNCTIONS.transfer:
      await transferLogs({
        folder: target,
        adminHost: request.AdminNode,
        program: context.config.fileTransferExec,
        args: request.FileTransferExecArgs,
      });
      break;
    case LOG_FUNCTIONS.archive:
      await archiveCollectedLogs(target);
      break;
    default:
      throw new DaosError('NOSYS', `log collection ${what}`);
  }
  return { status: 0 };
}

function logsOf({ config }: LogSource, kind: string): { readonly files: readonly string[]; readonly folder: string } {
  switch (FORMER_KINDS[kind] ?? kind) {
    case SERVER_LOGS.server:
      return { files: config.engines.map(({ logFile }) => logFile), folder: HOST_LOG_FOLDERS.engines };
    case SERVER_LOGS.control:
      return { files: [config.logFile], folder: HOST_LOG_FOLDERS.control };
    // The helper of DAOS's server, which ours does without: only a file that another release has left can be there.
    case SERVER_LOGS.admin:
      return { files: [config.helperLogFile], folder: HOST_LOG_FOLDERS.admin };
    default:
      throw new DaosError('INVAL', `unknown log type "${kind}": valid types are ${Object.values(SERVER_LOGS).join(', ')}`);
  }
}

/** Each log with those that were put aside under a longer name. */
async function copyLogs(logs: readonly string[], folder: string, period: LogPeriod | undefined): Promise<void> {
  for (const log of logs.filter((path) => path !== '' && existsSync(dirname(path)))) {
    const place = dirname(log);
    const names = readdirSync(place, { withFileTypes: true }).filter((entry) => entry.isFile() && entry.name.startsWith(basename(log)));
    for (const { name } of names) await copyLog(join(place, name), join(folder, name), period);
  }
}

function periodOf({ LogStartDate, LogEndDate, LogStartTime, LogEndTime }: CollectLogReq): LogPeriod | undefined {
  if (LogStartDate === '' || LogEndDate === '') return undefined;
  const day = (date: string): string => date.replaceAll('-', '/');
  return { from: `${day(LogStartDate)} ${LogStartTime || '00:00:00'}`, to: `${day(LogEndDate)} ${LogEndTime || '23:59:59'}` };
}
