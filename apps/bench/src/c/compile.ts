import { execFile } from 'node:child_process';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const WORKSPACE = fileURLToPath(new URL('../../../../..', import.meta.url));
const SOURCES = join(WORKSPACE, 'apps/bench/src');
const run = promisify(execFile);

/** Compiles a C file below `src` in a directory, with an SDK or else one that is built there, and returns the program. */
export async function compileWithSdk(source: string, directory: string, givenSdk: string | undefined): Promise<string> {
  const [program, sdk] = [join(directory, basename(source, '.c')), givenSdk ?? join(directory, 'sdk')];
  if (givenSdk === undefined) await run(process.execPath, [join(WORKSPACE, 'scripts/sdk.mjs'), '--built', '--to', sdk]);
  const libraries = [`-L${sdk}/lib64`, `-Wl,-rpath,${sdk}/lib64`, '-ldfs', '-ldaos', '-lgurt'];
  await run('cc', ['-O2', `-I${sdk}/include`, join(SOURCES, source), '-o', program, ...libraries]);
  return program;
}

/** Compiles a C file below `src` to a library for LD_PRELOAD, and returns that. */
export async function compileLibrary(source: string, directory: string): Promise<string> {
  const library = join(directory, `${basename(source, '.c')}.so`);
  await run('cc', ['-O2', '-shared', '-fPIC', '-fno-builtin', join(SOURCES, source), '-o', library, '-ldl']);
  return library;
}
