import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from '../../src/commands.js';
import { examplesIn, manualExamples, type Example } from '../../src/transcript/examples.js';
import { play } from '../../src/transcript/player.js';
import { shippedCommands } from '../../src/transcript/shipped_commands.js';
import { TranscriptParser } from '../../src/transcript/transcript.js';

/** Other tests that run examples as printed. One that picks some of a page has their headings and their number. */
const RUN_ELSEWHERE: readonly (readonly [page: string, test: string, headings?: RegExp, lines?: number])[] = [
  ['README.md', 'test/docs/printed_commands.long.test.ts'],
  ['docs/getting-started/quickstart.md', 'test/docs/printed_commands.long.test.ts'],
  ['docs/getting-started/go.md', 'test/bindings/go.long.test.ts', /^Install/, 2],
  ['docs/getting-started/replacing-minio.md', 'src/compose.ts'],
  ['docs/operations/moving-to-disks.md', 'test/local/move_to_disks.long.test.ts', /^Move an existing/],
  ['docs/operations/backup.md', 'test/history/failover.long.test.ts', /^(Back up every night|A standby|Fail)/, 17],
  ['docs/operations/deployment.md', 'test/deploy.long.test.ts'],
  ['docs/operations/recovery.md', 'src/runbook.ts'],
  ['docs/operations/single-host.md', 'test/local/hosts.long.test.ts', /./, 5],
];

/** Examples that no test runs as printed, matched as `PAGE: LINE`. */
const NOT_RUN: readonly (readonly [RegExp, reason: string])[] = [
  [/: (kubectl|helm) /, 'needs a cluster and an image registry; `npm run test:cluster` installs the chart'],
  [/: (buildah|podman) /, 'needs a base image from a registry; `npm run test:image` tests the image'],
  [/: (pip install|npm install|go mod .* tidy)/, 'needs a package registry; the suites bindings and packaging install the same files'],
  [/: npm (test|run pack|run release)$/, 'rebuilds the checkout under test'],
  [/: tar -C \/ .* systemctl daemon-reload$/, 'needs systemd; the suite packaging runs the programs of the archive'],
  [/: cp -r daos\/src\/client\/pydaos\/raw /, "needs DAOS's sources"],
  [/^apps\/bench\//, 'benchmarks are not shipped, and take up to twenty minutes'],
];

const read = (path: string): string => readFileSync(join(WORKSPACE, path), 'utf8');
const named = ({ page, text }: Example): string => `${page}: ${text}`;
const commands = await shippedCommands();

describe('the transcripts (see transcripts/README.md)', () => {
  const parser = new TranscriptParser(commands, manualExamples());
  const steps = parser.readAll().flatMap(([, own]) => own);
  const left = [...parser.examplesLeft];
  const leftIn = (page: string, headings = /(?:)/) => left.filter((example) => example.page === page && headings.test(example.heading));

  it('run every command, except the engine, which only daos_server starts', () => {
    expect([...parser.commandsLeft]).toEqual(['daos_engine']);
  });

  it('run every example that has neither another test nor a reason', () => {
    const elsewhere = RUN_ELSEWHERE.flatMap(([page, , headings]) => leftIn(page, headings));
    const others = left.filter((example) => !elsewhere.includes(example)).map(named);
    expect(others.filter((line) => !NOT_RUN.some(([pattern]) => pattern.test(line)))).toEqual([]);
  });

  it('list no obsolete test or reason', () => {
    for (const [page, test, headings, lines] of RUN_ELSEWHERE) {
      expect({ page, isRead: read(`tests/${test}`).includes(`'${page}'`) }).toEqual({ page, isRead: true });
      if (lines !== undefined) expect(leftIn(page, headings).map(named)).toHaveLength(lines);
    }
    expect(NOT_RUN.filter(([pattern]) => !left.some((example) => pattern.test(named(example))))).toEqual([]);
  });

  it("expect a failure of exactly the README's unsupported commands", () => {
    const [, section = ''] = /^### Unsupported commands\n(.*?)^#/ms.exec(read('README.md')) ?? [];
    const listed = [...section.matchAll(/^- `(\w+)`:(.*(?:\n {2}.*)*)/gm)].flatMap(([, program, item = '']) =>
      [...item.matchAll(/`([^`]+)`/g)].map(([, command]) => `${program} ${command}`),
    );
    expect(steps.flatMap(({ command, outcome }) => (command && outcome === 'fails' ? [command] : [])).sort()).toEqual(listed.sort());
  });
});

describe('a transcript', () => {
  const examples = examplesIn('page', '# Title\n```sh\none 1TB  # comment\ntwo\n```\n```js\ncode\n```\n  ```bash\n  three\n  ```\n');
  const parse = (text: string) => new TranscriptParser(commands, examples).parse('file', text);

  it('takes examples from their page, to the end of a block', () => {
    const steps = parse('@ page\n% 1TB -> 1GB\n>> one #= x\n> t #= x');
    expect(steps.map(({ script }) => script)).toEqual(['{ one 1GB; } &&\n{ two; }', 'three']);
  });

  it.each([
    ['$ dmg pool list', 'say what it prints'],
    ['$ dmg pool listen #= x', 'is no command'],
    ['@ page\n> code #= x', 'no further example'],
  ])('rejects %j', (text, error) => expect(() => parse(text)).toThrow(error));

  it('reports all failures, and each argument that is not required', async () => {
    const run = () => Promise.resolve({ code: 0, signal: null, stdout: 'lazy', stderr: '', ms: 0 });
    expect(await play({ run }, parse('$ dmg pool get-prop tank reclaim --json | cat #= lazy\n$ dmg version #= dmg'))).toEqual([
      'file:1: dmg pool get-prop tank --json\nhas the unexpected exit status 0:\nlazy',
      'file:1: dmg pool get-prop tank reclaim\nhas the unexpected exit status 0:\nlazy',
      'file:2: dmg version\ndoes not print /dmg/s:\nlazy',
    ]);
  });
});
