import { formatBytes } from '@daos/common';
import { readTextFile } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { Administration, parseRulesFile, previewExpiry, type PreviewedKey } from '@daos/s3/internal';

import { failAs, withPool } from '../session.js';

const RULES_BYTES_MAX = 1024 * 1024;

/** `daos s3 list-expiring`. Text is printed page by page, because a rule may select millions of keys. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const [poolId, bucket = ''] = context.args;
  const { rules: file } = context.options as { rules?: string };
  const rules = file === undefined ? undefined : rulesOf(file);
  const keys: object[] = [];
  const totals = { due: 0, later: 0, refused: 0 };
  const onPage = (page: readonly PreviewedKey[]): void => {
    context.signal.throwIfAborted();
    for (const { key, versionId, size, rule, timeMs, isRefused } of page) {
      const [expires, state] = [new Date(timeMs).toISOString(), isRefused ? 'refused' : timeMs <= Date.now() ? 'due' : 'later'] as const;
      totals[state]++;
      if (context.json) keys.push({ key, versionId, size, rule, expires, state });
      const columns = [expires.slice(0, 10), state.padEnd(7), formatBytes(size).padStart(7), JSON.stringify(rule), JSON.stringify(key)];
      context.io.print(`${columns.join('  ')}${versionId === undefined ? '' : `  version ${versionId}`}\n`);
    }
  };
  const obstacle = await withPool(context, poolId, { mode: 'rw' }, async (pool) => {
    await using admin = await Administration.open(pool);
    return await previewExpiry(admin, bucket, { rules, onPage });
  }).catch(failAs(`failed to list the expiring keys of bucket ${bucket}`));
  context.io.print(`Keys that are due now: ${totals.due}; later: ${totals.later}\n`);
  if (totals.refused > 0)
    context.io.notice(`file modes keep the rules' author from removing ${totals.refused} keys: let the owner set them`);
  if (obstacle !== undefined) context.io.notice(`the rules are not in force: ${obstacle}`);
  return { json: { keys, obstacle } };
}

function rulesOf(file: string): ReturnType<typeof parseRulesFile> {
  const text = readTextFile(file, RULES_BYTES_MAX);
  try {
    return parseRulesFile(text);
  } catch (error) {
    return failAs(`${file} has no valid lifecycle rules`)(error);
  }
}
