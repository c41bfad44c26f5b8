import { toldError, versionLine } from '@daos/common';
import { errorMessage, unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError, type Option } from 'commander';

import { runConnect } from './commands/connect.js';
import { runDiskAdd, runDiskReplace } from './commands/disk.js';
import { runInvite } from './commands/invite.js';
import { runEnv, runResize, runStop } from './commands/manage.js';
import { connectOptions, dirOption, normalizeVariables, parseCapacity, providerOption, startOptions } from './commands/options.js';
import { runScrub } from './commands/scrub.js';
import { runStart } from './commands/start.js';
import { runStatus } from './commands/status.js';
import { runUnit } from './commands/unit.js';
import { runDemo } from './demo.js';
import { CONTAINER_LABEL, POOL_LABEL } from './local_system.js';

function buildProgram(): Command {
  const program = new Command('daos_local').description('Runs a complete DAOS system on this host, in one directory or on several disks.');
  const command = (name: string, description: string, options: readonly Option[] = [dirOption()]): Command =>
    options.reduce(
      (made, option) => made.addOption(option),
      program.command(name, { isDefault: name === 'start' }).description(description),
    );
  program.version(versionLine('daos_local'), '--version', 'show the version');
  command('start', 'run a system in the foreground; Ctrl-C shuts it down cleanly', startOptions()).action(runStart);
  command('status', 'test its disks, pool, gateway and mount; exit status 0 if all of it serves and no data is lost, 3 if it is stopped')
    .option('-j, --json', 'print JSON')
    .action(runStatus);
  command('stop', 'shut it down cleanly, and wait for that').action(runStop);
  command('env', 'print the variables that give a shell its programs, address and S3 credentials').action(runEnv);
  command('resize', `grow the pool ${POOL_LABEL} while it is in use`)
    .argument('<size>', 'how much it can store, such as 500GB', parseCapacity)
    .action(runResize);
  command('scrub', 'verify all copies of all data, and repair what is corrupt')
    .option('-w, --wait', 'show the progress until it ends; fail if data is damaged, lost or unverified')
    .option('--stop', 'stop the running scrub')
    .action(runScrub);
  const disk = command('disk', 'replace or add a disk of a system that runs with --disk', []);
  disk
    .command('replace')
    .description('put a new disk in the place of another, and wait until it is filled')
    .argument('<old>', 'the disk, as "status" names it')
    .argument('[new]', 'an empty directory on the new disk; default: the same path')
    .addOption(dirOption())
    .action(runDiskReplace);
  disk
    .command('add')
    .description('spread the data over one more disk, and wait until it is filled')
    .argument('<new>', 'an empty directory on the new disk')
    .addOption(dirOption())
    .action(runDiskAdd);
  command('unit', 'print a systemd unit that runs "start" with these options, as this user', startOptions())
    .option('--connect <file>', 'run "connect" with this invitation instead')
    .action(runUnit);
  command('invite', 'write the address and the certificates that another host needs for "connect"')
    .argument('<file>', 'the invitation to create')
    .option('--user <name>', `let this account use the container ${CONTAINER_LABEL}; one with the owner's name already can`)
    .option('--host <name>', 'the name by which the other host finds this one, also after its address changes')
    .action(runInvite);
  command('connect', 'use the system of another host: wait for it, and run an agent and a mount in the foreground', connectOptions())
    .argument('<file>', 'what "invite" wrote there')
    .action(runConnect);
  command('demo', 'copy a directory in, kill every process, restart, copy it out and compare', [providerOption()])
    .argument('<directory>', 'directory to copy')
    .option('--keep', 'keep the temporary directory')
    .option(
      '--engines <n>',
      'with 4 or more: lose two of them permanently and rebuild their replicas',
      unsignedOption(InvalidArgumentError),
    )
    .action(async (folder: string, options: { keep?: boolean; engines?: number; provider?: string }) => {
      process.exitCode = await runDemo(folder, options);
    });
  command('version', 'show the version', []).action(() => void process.stdout.write(`${versionLine('daos_local')}\n`));
  return program;
}

async function main(): Promise<void> {
  for (const name of normalizeVariables(process.env))
    process.stderr.write(`WARNING: ${name} has no effect; see "daos_local start --help"\n`);
  await buildProgram().parseAsync();
}

main().catch((error: unknown) => {
  process.stderr.write(`ERROR: ${errorMessage(toldError(error))}\n`);
  process.exitCode = 1;
});
