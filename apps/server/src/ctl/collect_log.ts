import { cp } from 'node:fs/promises';
import { isAbsolute } from 'node:path';

import { DaosError } from '@daos/common';
import { HOST_LOG_FOLDERS, LOG_FUNCTIONS, SERVER_LOGS, archiveCollectedLogs } from '@daos/control';
import { copyConfig, copyLogs, hostLogFolder, logPeriod, transferLogs, writeSystemInfo } from '@daos/control/support';
import type { CollectLogReq, CollectLogResp } from '@daos/proto/ctl/support';

import type { LogSource } from '../context.js';
import { writeServerInfo } from './support_info.js';

/** Kinds of logs as an earlier dmg names them. */
const FORMER_KINDS: Readonly<Record<string, string | undefined>> = { EngineLogs: SERVER_LOGS.server, ControlLogs: SERVER_LOGS.control };

/** Puts logs, configuration or what the system says into `<target folder>/<this host>`. */
export async function collectLog(context: LogSource, request: CollectLogReq): Promise<CollectLogResp> {
  const { TargetFolder: target, LogFunction: what, LogCmd: command } = request;
  if (!isAbsolute(target)) throw new DaosError('INVAL', `the target directory "${target}" is not an absolute path`);
  const folder = (name: string): Promise<string> => hostLogFolder(target, name);
  switch (what) {
    case LOG_FUNCTIONS.config:
      await copyConfig(context.config.path, await folder(HOST_LOG_FOLDERS.config));
      break;
    case LOG_FUNCTIONS.systemInfo:
      await writeSystemInfo(command, await folder(HOST_LOG_FOLDERS.systemInfo));
      break;
    case LOG_FUNCTIONS.serverInfo:
      await writeServerInfo(context, command, await folder(HOST_LOG_FOLDERS.serverInfo));
      break;
    case LOG_FUNCTIONS.logs: {
      const source = logsOf(context, command);
      await copyLogs(
        source.files,
        await folder(source.folder),
        logPeriod({
          startDate: request.LogStartDate,
          endDate: request.LogEndDate,
          startTime: request.LogStartTime,
          endTime: request.LogEndTime,
        }),
      );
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
