import { HOST_LOG_FOLDERS } from '@daos/control';
import { collectLogChoice, runCli, type VerbContext, type VerbResult } from '@daos/control/cli';
import { collectLocalLogs, copyConfig, copyLogs, hostLogFolder, logPeriod, writeOutput, type CollectionStep } from '@daos/control/support';

import { PROGRAM } from '../program.js';
import { loadSession } from '../session.js';

/** Verbs that need no server; their output is collected. */
const OWN_VERBS = ['version', 'net-scan', 'dump-topology'];

/** `daos_agent support collect-log`: the agent's configuration and log, the client logs that `D_LOG_FILE` names, and facts about the host. */
export async function collectLog(context: VerbContext): Promise<VerbResult> {
  if (context.options['transferArgs'] !== undefined) {
    throw new Error('--transfer-args needs a transfer program, which only daos_server.yml can name: use --archive and copy the file');
  }
  const choice = collectLogChoice(context, 'client');
  const { config, path } = await loadSession(context);
  const step = (name: string, fill: (folder: string) => Promise<void>): CollectionStep => ({
    name,
    run: async () => fill(await hostLogFolder(choice.folder, name)),
  });
  const period = logPeriod(choice);
  return collectLocalLogs(context, choice, {
    steps: [
      ...(path === undefined ? [] : [step(HOST_LOG_FOLDERS.agentConfig, (folder) => copyConfig(path, folder))]),
      step(HOST_LOG_FOLDERS.agent, (folder) => copyLogs([config.log_file], folder, period)),
      step(HOST_LOG_FOLDERS.client, (folder) => copyLogs([process.env['D_LOG_FILE'] ?? ''], folder, period)),
      step(HOST_LOG_FOLDERS.agentInfo, (folder) => writeVerbOutputs(path, folder)),
    ],
  });
}

/** The error of a verb that fails goes into its file. */
async function writeVerbOutputs(configPath: string | undefined, folder: string): Promise<void> {
  for (const verb of OWN_VERBS) {
    let text = '';
    const stream = { write: (part: string) => (text += part) };
    await runCli(PROGRAM, [...(configPath === undefined ? [] : ['-o', configPath]), verb], { stdout: stream, stderr: stream });
    await writeOutput(folder, `daos_agent ${verb}`, text);
  }
}
