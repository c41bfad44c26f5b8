// The format is described in tests/test/docs/transcripts/README.md.
import assert from 'node:assert';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from '../commands.js';
import type { Example } from './examples.js';

const DIRECTORY = join(WORKSPACE, 'tests/test/docs/transcripts');
const OUTCOMES = { '=': 'succeeds', '!': 'fails', '~': 'eventually', '&': 'serves' } as const;
const LINE = /^(?:([\w,]+): )?(?:(\$|>>?|@|%) )?(.*?)(?: +#([=!~&]) (.+))?$/;

export interface Step {
  /** FILE:LINE */
  readonly place: string;
  /** Undefined for the first host. */
  readonly host: string | undefined;
  readonly script: string;
  readonly outcome: (typeof OUTCOMES)[keyof typeof OUTCOMES];
  readonly output: RegExp;
  /** The command that this step runs with its required arguments only. */
  readonly command?: string;
  /** That command with one argument fewer. Each must be refused. */
  readonly shortened?: readonly string[];
}

/** Turns transcripts into steps, and keeps count of the commands and examples that they run. */
export class TranscriptParser {
  readonly commandsLeft: Set<string>;
  readonly examplesLeft: Set<Example>;

  constructor(
    private readonly commands: readonly string[],
    examples: readonly Example[],
  ) {
    this.commandsLeft = new Set(commands);
    this.examplesLeft = new Set(examples);
  }

  /** The steps of each file, in the order in which they run. */
  readAll(): [name: string, steps: Step[]][] {
    const names = readdirSync(DIRECTORY).filter((name) => name.endsWith('.txt'));
    return names.sort().map((name) => [name, this.parse(name, readFileSync(join(DIRECTORY, name), 'utf8'))]);
  }

  parse(name: string, text: string): Step[] {
    const steps: Step[] = [];
    let page = '';
    let replacements: string[][] = [];
    for (const [index, line] of text.split('\n').entries()) {
      if (/^(#|$)/.test(line)) continue;
      const place = `${name}:${index + 1}`;
      const [, hosts, kind, body = '', sign = '=', pattern] = LINE.exec(line) ?? [];
      if (kind === '@') [page, replacements] = [body, []];
      else if (kind === '%') replacements.push(body.split(' -> '));
      else {
        assert(kind === undefined || pattern !== undefined, `${place}: say what it prints`);
        const script = kind?.startsWith('>')
          ? replacements.reduce(
              (all, [from = '', to = '']) => all.replaceAll(from, to),
              this.takeExamples(place, page, body, kind === '>>'),
            )
          : body;
        const step = { place, script, outcome: OUTCOMES[sign as keyof typeof OUTCOMES], output: new RegExp(pattern ?? '', 's') };
        for (const host of hosts?.split(',') ?? [undefined])
          steps.push({ ...step, host, ...(kind === '$' && this.takeCommand(place, body)) });
      }
    }
    return steps;
  }

  private takeExamples(place: string, page: string, start: string, withRest: boolean): string {
    const left = [...this.examplesLeft].filter((example) => example.page === page);
    const first = left.find(({ text }) => text.startsWith(start));
    assert(first, `${place}: ${page} has no further example that begins with "${start}"`);
    const taken = withRest ? left.slice(left.indexOf(first)).filter(({ block }) => block === first.block) : [first];
    for (const example of taken) this.examplesLeft.delete(example);
    return withRest ? taken.map(({ text }) => `{ ${text}; }`).join(' &&\n') : first.text;
  }

  private takeCommand(place: string, script: string): Pick<Step, 'command' | 'shortened'> {
    const [, call = '', input = ''] = /^(.*?)( <+ \S+)?(?: (?:&&|\|+|>) |$)/.exec(script) ?? [];
    // ddb takes its shard before the command.
    const plain = `${call.replace(/^ddb( -w)?( \$\w+)?/, 'ddb')} `;
    const command = this.commands.find((each) => plain.startsWith(`${each} `));
    assert(command !== undefined, `${place}: "${call}" is no command of a shipped program`);
    this.commandsLeft.delete(command);
    const words = call.split(' ');
    const firstArgument = words.length - (plain.slice(command.length).match(/\S+/g)?.length ?? 0);
    const lastOperand = words.findLastIndex((word) => !word.startsWith('-'));
    const shortened = words.flatMap((word, at) =>
      at >= firstArgument && (word.startsWith('-') || at === lastOperand) ? [words.toSpliced(at, 1).join(' ') + input] : [],
    );
    return { command, shortened };
  }
}
