import { cp } from 'node:fs/promises';

import { collectLogProgress, type CollectLogChoice } from '../cli/collect_log.js';
import { VerbFailure, type VerbContext, type VerbResult } from '../cli/definition.js';
import { HOST_LOG_FOLDERS, archiveCollectedLogs } from '../log_archive.js';
import { describeError } from '../text/error_text.js';
import { hostLogFolder } from './log_copy.js';
import { writeSystemInfo } from './system_info.js';

/** One part of a collection; `name` stands before its error. */
export interface CollectionStep {
  readonly name: string;
  readonly run: () => Promise<unknown>;
}

/** The program's own part: steps that copy its files, and the transfer of the directory to another host. */
export interface LocalCollection {
  readonly steps: readonly CollectionStep[];
  readonly transfer?: () => Promise<void>;
}

/** `support collect-log` of a daemon: collects on this host, without a server. Continues after a failure unless `--stop-on-error` is given. */
export async function collectLocalLogs(context: VerbContext, choice: CollectLogChoice, own: LocalCollection): Promise<VerbResult> {
  const { options, io, signal } = context;
  const steps = allSteps(context, choice, own);
  io.print(`Support logs will be copied to ${choice.folder}\n`);
  const failures: string[] = [];
  for (const [index, { name, run }] of steps.entries()) {
    signal.throwIfAborted();
    await run().catch((error: unknown) => failures.push(`${name}: ${describeError(error)}`));
    io.print(collectLogProgress(index + 1, steps.length));
    if (failures.length > 0 && options['stopOnError'] === true) break;
  }
  io.print('\n');
  const json = { target_folder: choice.folder, failures };
  if (failures.length > 0) throw new VerbFailure(new Error(failures.join('; ')), json);
  return { json };
}

function allSteps(
  { options }: VerbContext,
  { folder, extraDir, logTypes }: CollectLogChoice,
  { steps, transfer }: LocalCollection,
): CollectionStep[] {
  const systemInfo = async (): Promise<void> => writeSystemInfo('', await hostLogFolder(folder, HOST_LOG_FOLDERS.systemInfo));
  const extra = async (): Promise<void> => cp(extraDir, await hostLogFolder(folder, HOST_LOG_FOLDERS.extra), { recursive: true });
  return [
    ...steps,
    ...(logTypes ? [] : [{ name: 'systemInfo', run: systemInfo }]),
    ...(options['extraLogsDir'] === undefined ? [] : [{ name: 'extra', run: extra }]),
    ...(transfer && options['transferArgs'] !== undefined ? [{ name: 'transfer', run: transfer }] : []),
    ...(options['archive'] === true ? [{ name: 'archive', run: () => archiveCollectedLogs(folder) }] : []),
  ];
}
