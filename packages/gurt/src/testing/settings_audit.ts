import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A test, as the directory of its package followed by a part of its title: `packages/pool: as svc_rf says`. */
export type TestName = `${string}: ${string}`;

export interface SettingsAudit {
  /** Every setting that is accepted. */
  readonly settings: readonly string[];
  /** Those that users get a notice for, only in some cases where there is a `when`. A section stands for the keys below it. */
  readonly noEffect: Readonly<Record<string, { readonly when?: unknown } | undefined>>;
  /** The tests of a setting's effect, or of its refusal. Several form a chain from the user's value to the code that acts on it. */
  readonly tests: Readonly<Record<string, TestName | readonly TestName[]>>;
}

/** The parts of a JSON Schema that contain keys. */
interface JsonSchema {
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly items?: JsonSchema;
}

/** Paths of all keys that hold values in a JSON Schema: `engines[].targets`. */
export function schemaKeys(schema: object, path = ''): string[] {
  const { properties, items } = schema as JsonSchema;
  if (items?.properties) return schemaKeys(items, `${path}[]`);
  if (!properties) return [path];
  return Object.entries(properties).flatMap(([key, child]) => schemaKeys(child, path === '' ? key : `${path}.${key}`));
}

/** What is missing for every setting to have either a notice or an existing test of its effect; empty when nothing is. */
export function auditSettings({ settings, noEffect, tests }: SettingsAudit): string[] {
  const declared = Object.keys(noEffect).filter((key) => noEffect[key] !== undefined);
  const alwaysIgnored = declared.filter((key) => noEffect[key]?.when === undefined);
  const problems: string[] = [];
  for (const setting of settings) {
    const isIgnored = alwaysIgnored.some((key) => covers(key, setting));
    const isTested = Object.keys(tests).some((key) => covers(key, setting));
    if (isIgnored && isTested) problems.push(`${setting} is declared to have no effect, but has a test of one`);
    if (!isIgnored && !isTested) problems.push(`${setting} has no test of its effect, and is not declared to have none`);
  }
  for (const key of [...declared, ...Object.keys(tests)]) {
    if (!settings.some((setting) => covers(key, setting))) problems.push(`${key} is not a setting`);
  }
  return [...problems, ...missingTests(Object.values(tests).flat()).map((name) => `there is no test "${name}"`)];
}

function covers(key: string, setting: string): boolean {
  return setting === key || `${setting}[]` === key || setting.startsWith(`${key}.`) || setting.startsWith(`${key}[].`);
}

function missingTests(names: readonly TestName[]): TestName[] {
  const root = repositoryRoot();
  const titles = new Map<string, string[]>();
  return [...new Set(names)].filter((name) => {
    const split = name.indexOf(': ');
    const directory = join(root, name.slice(0, split), 'test');
    const known = titles.get(directory) ?? testTitles(directory);
    titles.set(directory, known);
    return !known.some((title) => title.includes(name.slice(split + 2)));
  });
}

/** The first argument of `it(...)`, `itLong(...)` and `it.each(...)(...)`. */
const TITLE = /(?:\bit(?:Long)?|\))\(\s*(['"`])(.+?)\1,/g;

function testTitles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .flatMap((file) => [...readFileSync(join(directory, file), 'utf8').matchAll(TITLE)].map((match) => match[2] ?? ''));
}

function repositoryRoot(): string {
  for (let directory = process.cwd(); directory !== dirname(directory); directory = dirname(directory)) {
    if (existsSync(join(directory, 'package-lock.json'))) return directory;
  }
  throw new Error(`${process.cwd()} is not in the repository`);
}
