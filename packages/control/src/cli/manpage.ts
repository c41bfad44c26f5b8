import { DAOS_VERSION } from '../version.js';
import { visibleCommands, type CliGroup, type CliOption, type CliProgram, type CliVerb } from './definition.js';
import { OUTPUT_OPTION, printOrSave } from './output_file.js';
import { verbUsage } from './parser.js';

/** The hidden verb `manpage`: the program's commands and options as a manual page in section `section`. */
export function manpageVerb(section: number, program: () => CliProgram): CliVerb {
  return {
    name: 'manpage',
    description: 'print the manual page',
    hidden: true,
    options: [OUTPUT_OPTION],
    run: async (context) => {
      const page = manpageText(program(), section);
      printOrSave(context, page);
      return { json: page };
    },
  };
}

/** Written with the macros of man(7). */
function manpageText({ name, description, globals, commands }: CliProgram, section: number): string {
  const lines = [
    `.TH ${name.toUpperCase()} ${section} "" "DAOS ${DAOS_VERSION}"`,
    '.SH NAME',
    `${name} \\- ${escaped(description)}`,
    '.SH SYNOPSIS',
    `\\fB${name}\\fR [OPTIONS] <command>`,
    '.SH OPTIONS',
    ...optionLines(globals),
    '.SH COMMANDS',
    ...commandLines(name, commands),
  ];
  return `${lines.join('\n')}\n`;
}

function commandLines(parent: string, commands: readonly (CliVerb | CliGroup)[]): string[] {
  return visibleCommands(commands).flatMap((command) => {
    const path = `${parent} ${command.name}`;
    const { aliases = [] } = command;
    const summary = escaped(`${command.description}${aliases.length === 0 ? '' : ` (also: ${aliases.join(', ')})`}`);
    if ('commands' in command) return [`.SS ${escaped(path)}`, summary, ...commandLines(path, command.commands)];
    return [`.SS ${escaped(`${path} ${verbUsage(command)}`)}`, summary, ...optionLines(command.options ?? [])];
  });
}

function optionLines(options: readonly CliOption[]): string[] {
  return options
    .filter(({ hidden }) => !hidden)
    .flatMap(({ flags, description, required }) => [
      '.TP',
      `\\fB${escaped(flags)}\\fR`,
      escaped(`${description}${required ? ' (required)' : ''}`),
    ]);
}

/** A line that begins with a dot or an apostrophe would be a request. */
function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll('"', '\\(dq')
    .replaceAll(/^(?=[.'])/gm, '\\&');
}
