// Manual pages and completions, made of what the programs say of themselves.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';

import { completionScript } from '../../../packages/control/dist/src/cli/completion.js';
import { parseCommandLine } from '../../../packages/control/dist/src/cli/index.js';
import { ROOT } from '../workspace.mjs';
import { write } from './files.mjs';

/** `usr/share/man/man8/dmg.8.gz` and the like: the program's help, and that of each of its commands. */
export async function writeManuals(root, programs, version) {
  for (const { name, app, section } of programs) {
    const program = await definitionOf(app);
    const chapters = program?.name === name ? chaptersOf(program) : [{ words: [name], help: helpOf(root, name) }];
    const summary = chapters[0].help.split('\n').find((line, i) => i > 0 && line !== '' && !line.endsWith(':')) ?? name;
    const page = [
      `.TH ${name.toUpperCase()} ${section} "" "DAOS ${version}"`,
      `.SH NAME\n${name} \\- ${escaped(summary.replace(/\.$/, ''))}`,
      ...chapters.map(
        ({ words, help }, i) => `.${i === 0 ? 'SH DESCRIPTION' : `SS ${escaped(words.join(' '))}`}\n.nf\n${escaped(help)}\n.fi`,
      ),
    ];
    write(join(root, `usr/share/man/man${section}/${name}.${section}.gz`), gzipSync(`${page.join('\n')}\n`, { level: 9 }));
  }
}

/** Programs without commands have nothing to complete. */
export async function writeCompletions(root, programs) {
  for (const { name, app } of programs) {
    const program = await definitionOf(app);
    if (program?.name !== name) continue;
    write(join(root, 'usr/share/bash-completion/completions', name), completionScript(program, false));
    write(join(root, 'usr/share/zsh/vendor-completions', `_${name}`), `#compdef ${name}\n${completionScript(program, true)}`);
  }
}

/** How the tools with many commands define them. */
async function definitionOf(app) {
  const path = join(ROOT, 'apps', app, 'dist/src/program.js');
  return existsSync(path) ? (await import(pathToFileURL(path).href)).PROGRAM : undefined;
}

function chaptersOf(program) {
  const chapters = [];
  const visit = (words, commands) => {
    const { help } = parseCommandLine(program, [...words, '--help']);
    chapters.push({ words: [program.name, ...words], help });
    for (const command of commands ?? []) visit([...words, command.name], command.commands);
  };
  visit([], program.commands);
  return chapters;
}

function helpOf(root, name) {
  const env = { ...process.env, DAOS_NODE: process.execPath, NODE_OPTIONS: '' };
  const { status, stdout, stderr } = spawnSync(join(root, 'usr/bin', name), ['--help'], { env, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${name} --help ends with ${status}: ${stderr}`);
  return stdout;
}

/** Text as roff prints it: a line may not begin with a dot or a quote. */
function escaped(text) {
  return text
    .trimEnd()
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^(?=[.'])/gm, '\\&');
}
