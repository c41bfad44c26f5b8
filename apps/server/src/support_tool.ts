import { HOST_LOG_FOLDERS, LOG_FUNCTIONS, SERVER_INFOS, SERVER_LOGS, type LogFunction } from '@daos/control';
import { collectLogChoice, type CollectLogChoice, type VerbContext, type VerbResult } from '@daos/control/cli';
import { collectLocalLogs, hostLogFolder, transferLogs, type CollectionStep } from '@daos/control/support';
import { CollectLogReq } from '@daos/proto/ctl/support';

import { loadServerConfig, type ServerConfig } from './config/server_config.js';
import { collectLog } from './ctl/collect_log.js';
import { writeServerInfo } from './ctl/support_info.js';
import { findConfig } from './start.js';

/** Metrics are asked of engines, which a server that runs does: `dmg support collect-log`. */
const OFFLINE_INFOS = SERVER_INFOS.filter((name) => name !== 'daos_metrics');
const NO_ENGINES = { instances: [] };

/** `daos_server support collect-log`: what this host has, also while no server runs. With `--ignore-config`, only facts about the host. */
export async function runCollectLog(context: VerbContext): Promise<VerbResult> {
  const { config: path, ignoreConfig } = context.options;
  const config = ignoreConfig === true ? undefined : loadServerConfig(findConfig(typeof path === 'string' ? path : undefined));
  const choice = collectLogChoice(context);
  const { folder, logTypes } = choice;
  if (!config && logTypes) throw new Error('--log-type cannot be used with --ignore-config: the configuration names the log files');
  const infos = (logTypes ? [] : OFFLINE_INFOS).map((name) => ({
    name,
    run: async () => writeServerInfo({ harness: NO_ENGINES }, name, await hostLogFolder(folder, HOST_LOG_FOLDERS.serverInfo)),
  }));
  return collectLocalLogs(context, choice, {
    steps: [...(config ? fileSteps(config, choice) : []), ...infos],
    transfer: () => transferLogs({ folder, adminHost: '', program: config?.fileTransferExec ?? '', args: choice.transferArgs }),
  });
}

/** The configuration file and the logs that it names. */
function fileSteps(config: ServerConfig, choice: CollectLogChoice): CollectionStep[] {
  const step = (what: LogFunction, kind = ''): CollectionStep => {
    const request = CollectLogReq.fromPartial({
      TargetFolder: choice.folder,
      LogFunction: LOG_FUNCTIONS[what],
      LogCmd: kind,
      LogStartDate: choice.startDate,
      LogEndDate: choice.endDate,
      LogStartTime: choice.startTime,
      LogEndTime: choice.endTime,
    });
    return { name: kind || what, run: () => collectLog({ config, harness: NO_ENGINES }, request) };
  };
  const logs = Object.entries(SERVER_LOGS).filter(([type]) => choice.logTypes?.includes(type) ?? true);
  return [...(choice.logTypes ? [] : [step('config')]), ...logs.map(([, kind]) => step('logs', kind))];
}
