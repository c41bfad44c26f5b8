import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { loadControlConfig } from '@daos/control';
import { parseCommandLine, runCli, type CliGroup, type CliProgram, type CliVerb } from '@daos/control/cli';

import { TempSystem, WORKSPACE } from '../../src/index.js';

/** How a command says that it is not implemented, as opposed to failing for its arguments or for the state of the system. */
const UNSUPPORTED = /DER_NOSYS|does not manage SSDs/;

/** The commands of the daemons of DAOS 2.9. */
const DAEMON_COMMANDS = {
  server: [
    ...['start', 'version', 'config generate', 'dump-topology', 'network scan', 'support collect-log'],
    ...['ms recover', 'ms restore', 'ms status', 'nvme prepare', 'nvme reset', 'nvme scan', 'scm prepare', 'scm reset', 'scm scan'],
  ],
  agent: ['start', 'version', 'server-version', 'dump-attachinfo', 'dump-topology', 'net-scan', 'support collect-log'],
};
/** Those that use the configuration in /etc or contact its servers; the daemons' own tests run them. */
const NEEDS_CONFIGURATION = /^(start|server-version|dump-attachinfo|net-scan|ms |support )/;

/** Arguments for each command; the first pattern that matches applies. A command without a match gets none. */
type Arguments = readonly (readonly [RegExp, string])[];

/** The commands that the README lists as unsupported for a program. */
async function documented(program: string): Promise<string[]> {
  const readme = await readFile(join(WORKSPACE, 'README.md'), 'utf8');
  const [, section = ''] = /^### Unsupported commands\n([\s\S]*?)^#/m.exec(readme) ?? [];
  const [, item = ''] = new RegExp(`^- \`${program}\`:(.*(?:\\n  .*)*)`, 'm').exec(section) ?? [];
  return [...item.matchAll(/`([^`]+)`/g)].map(([, command = '']) => command).sort();
}

async function programOf(app: string): Promise<CliProgram> {
  const url = pathToFileURL(join(WORKSPACE, 'apps', app, 'dist/src/program.js'));
  return ((await import(url.href)) as { PROGRAM: CliProgram }).PROGRAM;
}

function commandsOf(nodes: readonly (CliVerb | CliGroup)[]): string[] {
  return nodes.flatMap((node) => ('commands' in node ? commandsOf(node.commands).map((rest) => `${node.name} ${rest}`) : [node.name]));
}

async function run(program: CliProgram, argv: readonly string[]): Promise<{ code: number; output: string }> {
  let output = '';
  const stream = { write: (text: string) => (output += text) };
  return { code: await runCli(program, argv, { stdout: stream, stderr: stream }), output };
}

/** Runs the commands, and returns those that fail as unsupported. */
async function unsupportedAmong(program: CliProgram, commands: readonly string[], args: Arguments): Promise<string[]> {
  const failures = new Map<string, string>();
  for (const command of commands) {
    const argv = `${command} ${args.find(([pattern]) => pattern.test(command))?.[1] ?? ''}`.trim().split(' ');
    // A command that stops at a usage error says nothing about its implementation.
    expect(() => parseCommandLine(program, argv)).not.toThrow();
    const { code, output } = await run(program, argv);
    if (code !== 0) failures.set(command, output);
  }
  return [...failures]
    .filter(([, output]) => UNSUPPORTED.test(output))
    .map(([command]) => command)
    .sort();
}

describe("the README's list of unsupported commands", () => {
  let temp: TempSystem;
  let metrics: Server;
  let acl: string;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1 });
    process.env['DAOS_AGENT_DRPC_DIR'] = temp.system.agentDir;
    acl = join(temp.work, 'acl');
    await writeFile(acl, 'A::OWNER@:rwdtT\n');
    metrics = createServer((_request, response) => response.end()).listen(0, '127.0.0.1');
    await once(metrics, 'listening');
  }, 180_000);
  afterAll(async () => {
    delete process.env['DAOS_AGENT_DRPC_DIR'];
    metrics.close();
    await temp.remove();
  }, 180_000);

  it.each(['server', 'agent'] as const)('has exactly the commands of DAOS that daos_%s refuses', async (app) => {
    const program = await programOf(app);
    expect(commandsOf(program.commands)).toEqual(expect.arrayContaining(DAEMON_COMMANDS[app]));
    const runnable = DAEMON_COMMANDS[app].filter((command) => !NEEDS_CONFIGURATION.test(command));
    expect(await unsupportedAmong(program, runnable, [])).toEqual(await documented(`daos_${app}`));
  });

  it('has exactly the commands of daos that fail as unsupported', async () => {
    const args: Arguments = [
      [/^completion$/, 'bash'],
      [/^pool list$/, ''],
      [/^health net-test$/, '--rep-count 1'],
      // A complete run takes seconds; diagnostics.long.test.ts has one.
      [/^pool autotest$/, 'missing'],
      [/^pool query-targets$/, 'tank --rank 0'],
      [/^pool set-attr$/, 'tank key:value'],
      [/^pool (get|del)-attr$/, 'tank key'],
      [/^pool |^container list$/, 'tank'],
      [/^container (create|destroy)$/, 'tank scratch'],
      [/^container backup$/, `tank home --file ${join(temp.work, 'archive')}`],
      [/^container restore$/, `tank restored --file ${join(temp.work, 'archive')}`],
      [/^container extract-backup$/, `--file ${join(temp.work, 'archive')} --dst ${join(temp.work, 'extracted')}`],
      [/^filesystem diff$/, 'tank home --since missing'],
      [/^container (list|verify)-backup$/, `--file ${join(temp.work, 'archive')}`],
      [/^container clone$/, '--src daos://tank/home --dst daos://tank/cloned'],
      [/^container (destroy-snap|rollback)$/, 'tank home --epc 1'],
      [/^container (hold|release)-snap$/, 'tank home --epc 1 --hold name'],
      [/^container set-attr$/, 'tank home key:value'],
      [/^container (get|del)-attr$/, 'tank home key'],
      [/^container set-prop$/, 'tank home label:home'],
      [/^container set-owner$/, 'tank home --group nobody@ --no-check'],
      [/^container delete-acl$/, 'tank home --principal GROUP@'],
      [/^container overwrite-acl$/, `tank home --acl-file ${acl}`],
      [/^container update-acl$/, 'tank home --entry A::OWNER@:rwdtTaAo'],
      [/^container link$/, `tank home --path ${join(temp.work, 'link')}`],
      [/^s3 revoke-key$/, 'tank UNKNOWN'],
      [/^s3 import-key$/, `tank app --secret-file ${acl}`],
      [/^s3 list-expiring$/, 'tank home'],
      [/^s3 /, 'tank'],
      [/^object query$/, 'tank home 0.1'],
      [/^container |^filesystem (check|scan|fix-root|fix-sb)$/, 'tank home'],
      [/^filesystem fix-entry$/, 'tank home --dfs-path /dir --type'],
      [/^filesystem set-attr$/, 'tank home --dfs-path /dir --chunk-size 2MiB'],
      [/^filesystem (get-attr|reset-.*)$/, 'tank home --dfs-path /dir'],
      [/^filesystem (evict|query)$/, temp.work],
      [/^filesystem copy$/, `--src ${acl} --dst daos://tank/home/file`],
      [/^filesystem put$/, `${acl} daos://tank/home/file`],
      [/^filesystem get$/, `daos://tank/home/file ${join(temp.work, 'file')}`],
      [/^filesystem mv$/, 'daos://tank/home/file daos://tank/home/moved'],
      [/^filesystem chmod$/, '644 daos://tank/home/file'],
      [/^filesystem chown$/, '0 daos://tank/home/file'],
      [/^filesystem mkdir$/, 'daos://tank/home/dir'],
      [/^filesystem /, 'daos://tank/home/file'],
    ];
    const program = await programOf('daos');
    expect(await unsupportedAmong(program, commandsOf(program.commands), args)).toEqual(await documented('daos'));
  }, 180_000);

  it('has exactly the commands of dmg that fail as unsupported', async () => {
    const program = await programOf('dmg');
    const { hostlist, port } = await loadControlConfig(temp.system.controlConfig);
    const host = hostlist[0]?.includes(':') ? hostlist[0] : `${hostlist[0]}:${port}`;
    const [, device] = /"uuid": "([^"]+)"/.exec((await run(program, ['storage', 'query', 'list-devices', '--json'])).output) ?? [];
    expect(device).toBeDefined();
    // The system has no rank 9: these commands reach the server and leave rank 0 in service.
    const args: Arguments = [
      [/^check repair$/, '1 0'],
      [/^check set-policy$/, '--reset-defaults'],
      [/^container set-owner$/, 'tank home --group nobody@'],
      [/^pool list$/, ''],
      [/^pool create$/, '--size 1GB scratch'],
      [/^pool destroy$/, 'scratch'],
      [/^pool (drain|exclude|extend|reintegrate)$/, 'tank --ranks 9'],
      [/^pool query-targets$/, 'tank --rank 0'],
      [/^pool set-prop$/, 'tank reclaim:lazy'],
      [/^pool delete-acl$/, 'tank --principal GROUP@'],
      [/^pool (overwrite|update)-acl$/, `tank --acl-file ${acl}`],
      [/^pool /, 'tank'],
      [/^storage nvme-add-device$/, `-l ${host} --pci-address 0000:81:00.0 --engine-index 0`],
      [/^storage nvme-rebind$/, `-l ${host} --pci-address 0000:81:00.0`],
      [/^storage replace nvme$/, `--host ${host} --old-uuid ${device} --new-uuid ${device}`],
      [/^storage set nvme-faulty$/, `--host ${host} --uuid ${device} --force`],
      [/^support collect-log$/, `--target-folder ${join(temp.work, 'logs')} --log-type control`],
      // Otherwise it serves until it is interrupted; console.long.test.ts runs it.
      [/^console$/, `--token-file ${join(temp.work, 'absent')}`],
      [/^system cleanup$/, 'machine'],
      [/^system (clear-exclude|drain|exclude|reintegrate|retire|start)$/, '--ranks 9'],
      [/^system set-attr$/, 'key:value'],
      [/^system del-attr$/, 'key'],
      [/^system set-prop$/, 'pool_scrub_thresh:0'],
      [/^telemetry config$/, `--install-dir ${temp.work}`],
      [/^telemetry metrics /, `--host 127.0.0.1 --port ${(metrics.address() as AddressInfo).port}`],
    ];
    const all = commandsOf(program.commands);
    // The checker can be enabled only in a stopped system.
    const last = ['storage set nvme-faulty', 'system stop', 'check enable', 'check disable', 'system erase'];
    const ordered = [...all.filter((command) => !last.includes(command)), ...last];
    expect(await unsupportedAmong(program, ordered, args)).toEqual(await documented('dmg'));
  }, 180_000);
});
