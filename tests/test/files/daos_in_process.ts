import { Readable } from 'node:stream';

import { daosInit } from '@daos/client';
import { runCli } from '@daos/control/cli';
import { PROGRAM, useByteStreams, useDaos } from '@daos/daos-app';
import { decodeByteText } from '@daos/gurt';

import type { TempSystem } from '../../src/index.js';

export interface Outcome {
  readonly isSuccess: boolean;
  readonly out: string;
  readonly err: string;
}

/** Runs a `daos` command in this process, which saves the start of Node.js for each one. Words and output are byte text. */
export async function runDaos(
  temp: TempSystem,
  words: readonly string[],
  { umask = 0o022, input = '' as string | AsyncIterable<Buffer> } = {},
): Promise<Outcome> {
  const text = { out: '', err: '' };
  useDaos(() => daosInit({ agentDir: temp.system.agentDir }));
  useByteStreams({
    input: typeof input === 'string' ? Readable.from([Buffer.from(input)]) : input,
    write: async (data) => void (text.out += decodeByteText(data)),
  });
  const before = process.umask(umask);
  try {
    const streams = { stdout: { write: (part: string) => (text.out += part) }, stderr: { write: (part: string) => (text.err += part) } };
    return { isSuccess: (await runCli(PROGRAM, words, streams)) === 0, ...text };
  } finally {
    process.umask(before);
  }
}
