// Files and lists as people, Windows and spreadsheets save or type them.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';

import { HostList, RankSet, describeError, loadConfig, readAclFile } from '../src/index.js';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'daos-typed-'));
});
afterAll(() => {
  rmSync(folder, { recursive: true });
});

function written(content: string | Buffer): string {
  const path = join(folder, 'file');
  writeFileSync(path, content);
  return path;
}

/** What `read` makes of a file with this content, or the message that it fails with. */
function outcome<T>(read: (path: string) => T, content: string | Buffer): T | string {
  try {
    return read(written(content));
  } catch (error) {
    return describeError(error).replaceAll(join(folder, 'file'), 'FILE');
  }
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

describe('a configuration', () => {
  const SCHEMA = z.strictObject({
    name: z.string().default('daos_server'),
    port: z.int().default(1),
    transport_config: z.strictObject({ allow_insecure: z.boolean().default(false) }).prefault({}),
    env_vars: z.array(z.string()).default([]),
  });
  const CLEAN = '# tank\nname: tank\nport: 10001\ntransport_config:\n  allow_insecure: true\n';
  const MEANT = { name: 'tank', port: 10001, transport_config: { allow_insecure: true }, env_vars: [] };
  const load = (content: string | Buffer) => outcome((path) => loadConfig(path, SCHEMA), content);

  it.each<[string, string | Buffer]>([
    ['as it is', CLEAN],
    ['with Windows line ends', CLEAN.replaceAll('\n', '\r\n')],
    ['with old Mac line ends', CLEAN.replaceAll('\n', '\r')],
    ['with a byte order mark', `\ufeff${CLEAN}`],
    ['in UTF-16', utf16(CLEAN)],
    ['with the fence of a chat', `\`\`\`yaml\n${CLEAN}\`\`\`\n`],
    ['with no-break spaces', CLEAN.replaceAll(': ', ':\u00a0').replace('  allow', '\u00a0\u00a0allow')],
    ['with an invisible character', CLEAN.replace('port', '\u200bport')],
    ['with keys in capitals', CLEAN.replace('port', 'Port').replace('transport_config', 'TRANSPORT-CONFIG')],
    ['with numbers in quotes', CLEAN.replace('10001', '"10001"')],
    ['with a switch that says yes', CLEAN.replace('true', 'Yes')],
    ['with a key whose list is commented out', `${CLEAN}env_vars:\n#  - A=1\n`],
  ])('%s means the same', (_how, content) => {
    expect(load(content)).toEqual(MEANT);
  });

  it('takes a name of digits as it stands there', () => {
    expect(load('name: 007\n')).toMatchObject({ name: '007' });
  });

  it.each([
    [
      'typographic quotes',
      'port: 1\nname: “tank”\n',
      'line 2: "“tank”" has typographic quotes: retype it, or enclose it in straight quotes if this is intended',
    ],
    [
      'full-width letters',
      'name: ｔａｎｋ\n',
      'line 1: "ｔａｎｋ" has full-width letters: retype it, or enclose it in straight quotes if this is intended',
    ],
    ['an unknown key in capitals', 'port: 1\nBogus: 1\n', 'line 2: key "bogus": unknown key'],
    ['a key twice in two spellings', 'port: 1\nPort: 2\n', 'line 2: key "Port": unknown key'],
    ['a word for a number', 'port: ten\n', 'line 1: key "port": invalid input: expected number, received string'],
  ])('names the line of %s', (_what, content, message) => {
    expect(load(content)).toBe(`failed to load config from FILE: ${message}`);
  });

  it('takes what is quoted as it stands there', () => {
    expect(load('name: "ｔａｎｋ\u00a0“1”"\n')).toMatchObject({ name: 'ｔａｎｋ\u00a0“1”' });
  });

  it('names the line of what is no text', () => {
    expect(load(Buffer.from('port: 1\nname: t\xe4nk\n', 'latin1'))).toBe(
      'failed to load config from FILE: line 2 is not UTF-8 text: save the file as UTF-8',
    );
  });
});

describe('an access control list', () => {
  const CLEAN = '# Owner: root@\nA::OWNER@:rwdtT\n\nA:G:staff@:r\n';
  const read = (content: string | Buffer) => outcome((path) => readAclFile(path, 'update failed'), content);

  it.each<[string, string | Buffer]>([
    ['as it is', CLEAN],
    ['with Windows line ends and a mark', `\ufeff${CLEAN.replaceAll('\n', '\r\n')}`],
    ['with old Mac line ends', CLEAN.replaceAll('\n', '\r')],
    ['in UTF-16', utf16(CLEAN)],
    ['in quotes, as a spreadsheet saves it', CLEAN.replaceAll(/^(A.*)$/gm, '"$1"')],
    ['with spaces', CLEAN.replaceAll(':', ' : ').replace('# Owner : ', '# Owner: ')],
    ['in full-width letters', CLEAN.replace('A:G:staff@:r', 'Ａ：Ｇ：ｓｔａｆｆ＠：ｒ')],
  ])('%s means the same', (_how, content) => {
    expect(read(content)).toEqual(['A::OWNER@:rwdtT', 'A:G:staff@:r']);
  });

  it('names the line of an entry that is none', () => {
    expect(read(`${CLEAN}A::bob@:xyz\n`)).toBe(
      'update failed: DER_INVAL(-1003): Invalid parameters (FILE, line 5: invalid access control entry "A::bob@:xyz": unknown permission "x")',
    );
    expect(read('A::owner@:rw\n')).toMatch(/line 1: "owner@" would refer to a user or group of that name: write OWNER@/);
    expect(read('\r\n# nothing\r\n')).toBe("ACL file 'FILE' contains no entries");
  });
});

describe('lists that are typed', () => {
  it('of hosts are taken as they are meant', () => {
    expect(HostList.parse('ｎｏｄｅ１，ｎｏｄｅ２\r\nnode[4–6]\u00a0node7').names()).toEqual([
      'node1',
      'node2',
      'node4',
      'node5',
      'node6',
      'node7',
    ]);
    for (const bad of ['“node”', 'a;b', 'no"de']) expect(() => HostList.parse(bad)).toThrow(/invalid hostname/);
  });

  it('of ranks are taken as they are meant', () => {
    expect(RankSet.parse('０–３，７\u200b').toString()).toBe('0-3,7');
  });
});
