import type { CliGroup, CliOption, CliProgram, CliVerb } from './definition.js';
import { UsageError, visibleCommands } from './definition.js';

const SHELLS = ['bash', 'zsh'];

/** The verb `completion`: prints a script that lets a shell complete the program's commands and flags. */
export function completionVerb(name: string, program: () => CliProgram): CliVerb {
  return {
    name: 'completion',
    description: `print a shell completion script: source <(${name} completion bash)`,
    args: [{ name: '<bash or zsh>', required: true }],
    run: ({ args: [shell = ''], io }) => {
      if (!SHELLS.includes(shell))
        throw new UsageError(`no completion for ${JSON.stringify(shell)}; supported shells are ${SHELLS.join(' and ')}`);
      io.print(completionScript(program(), shell === 'zsh'));
      return Promise.resolve(undefined);
    },
  };
}

/** A script that needs nothing but the shell: all words stand in it. */
export function completionScript(program: CliProgram, isZsh: boolean): string {
  const name = `_${program.name.replaceAll(/\W/g, '_')}_complete`;
  const steps: string[] = [];
  const words: string[] = [];
  const add = (path: string, commands: readonly (CliVerb | CliGroup)[], options: readonly CliOption[]): void => {
    words.push(`    '${path}') commands='${commands.map((command) => command.name).join(' ')}' flags='${flagsOf(options)}' ;;`);
    for (const command of commands) {
      const below = `${path} ${command.name}`;
      const names = [command.name, ...(command.aliases ?? [])].map((alias) => `'${path} ${alias}'`);
      steps.push(`      ${names.join(' | ')}) path='${below}' ;;`);
      if ('run' in command) add(below, [], [...(command.options ?? []), ...program.globals]);
      else add(below, visibleCommands(command.commands), program.globals);
    }
  };
  add('', visibleCommands(program.commands), program.globals);
  return `${isZsh ? 'autoload -Uz compinit bashcompinit && compinit && bashcompinit\n' : ''}${name}() {
  local cur="\${COMP_WORDS[COMP_CWORD]}" path='' commands='' flags='' i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$path \${COMP_WORDS[i]}" in
${steps.join('\n')}
    esac
  done
  case "$path" in
${words.join('\n')}
  esac
  case "$cur" in
    -*) COMPREPLY=($(compgen -W "$flags" -- "$cur")) ;;
    *) COMPREPLY=($(compgen -W "$commands" -- "$cur")) ;;
  esac
}
complete -o default -F ${name} ${program.name}
`;
}

function flagsOf(options: readonly CliOption[]): string {
  const flags = options.filter((option) => !option.hidden).flatMap((option) => option.flags.match(/--?[\w-]+/g) ?? []);
  return [...new Set([...flags, '--help'])].join(' ');
}
