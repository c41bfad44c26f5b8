import { errorMessage } from '@daos/gurt';
import { CommanderError, type Command } from 'commander';

export interface Streams {
  readonly output: NodeJS.WritableStream;
  readonly error: NodeJS.WritableStream;
}

/** Of the process. */
export const STREAMS: Streams = { output: process.stdout, error: process.stderr };

/** Runs a program to its exit code: one clear line for what goes wrong, never a stack trace. */
export async function runProgram(program: Command, argv: readonly string[], { output, error: errors }: Streams): Promise<number> {
  program.exitOverride().configureOutput({ writeOut: (text) => output.write(text), writeErr: (text) => errors.write(text) });
  try {
    await program.parseAsync(argv, { from: 'user' });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    errors.write(`${program.name()}: ${errorMessage(error)}\n`);
    return 1;
  }
}
