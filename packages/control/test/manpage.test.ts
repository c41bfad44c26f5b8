import { completionVerb, manpageVerb, runCli, type CliProgram } from '../src/cli/index.js';

const options = [
  { flags: '-z, --size <size>', description: '.5 or a\\b', required: true },
  { flags: '--secret', description: 'old', hidden: true },
];
const create = { name: 'create', aliases: ['new'], description: 'create one', options, args: [{ name: '<label>', required: true }] };
const program: CliProgram = {
  name: 'tool',
  description: 'does things',
  globals: [{ flags: '-j, --json', description: 'print JSON' }],
  commands: [
    completionVerb('tool', () => program),
    manpageVerb(8, () => program),
    { name: 'pool', description: 'pools', commands: [{ ...create, run: async () => undefined }] },
  ],
};

async function output(...argv: string[]): Promise<string> {
  let text = '';
  const stream = { write: (part: string) => (text += part) };
  await runCli(program, argv, { stdout: stream, stderr: stream });
  return text;
}

describe('the verb manpage', () => {
  it('prints every visible command with its options, escaped for roff', async () => {
    const page = await output('manpage');
    expect(page).toMatch(/^\.TH TOOL 8 /);
    expect(page).toContain(
      '.SS tool pool create [OPTIONS] <label>\ncreate one (also: new)\n.TP\n\\fB\\-z, \\-\\-size <size>\\fR\n\\&.5 or a\\eb (required)\n',
    );
    expect(page).not.toMatch(/secret|manpage/);
  });

  it.each(['--help', 'bogus', 'completion bash'])('is hidden from "tool %s"', async (line) => {
    const text = await output(...line.split(' '));
    expect(text).toContain('pool');
    expect(text).not.toContain('manpage');
  });
});
