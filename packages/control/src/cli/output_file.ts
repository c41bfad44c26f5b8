import { writeFileSync } from 'node:fs';

import { errorMessage } from '@daos/gurt';

import type { CliOption, VerbContext } from './definition.js';

export const OUTPUT_OPTION: CliOption = { flags: '-o, --output <file>', description: 'write to a file instead of standard output' };

/** Prints a text, or writes it to the file that `--output` names; `-` is standard output. */
export function printOrSave({ options: { output }, io }: VerbContext, text: string): void {
  if (typeof output !== 'string' || output === '-') return io.print(text);
  try {
    writeFileSync(output, text);
  } catch (cause) {
    throw new Error(`cannot write ${output}: ${errorMessage(cause)}`, { cause });
  }
}
