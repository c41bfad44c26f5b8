import type { Field, Struct, Types } from '../api/table.js';

/** C text for the types and constants of the table. */

/** `char [8]` and `int (*)(void *)` have their name in the middle. */
export function declare(type: string, name: string): string {
  if (type.includes('(*)')) return type.replace('(*)', `(*${name})`);
  const [, base = '', suffix = ''] = /^(.*?) ?(\[\d*\]|\(.*\))?$/.exec(type) ?? [];
  return `${base}${base.endsWith('*') ? '' : ' '}${name}${suffix}`;
}

const isTag = (name: string): boolean => /^(struct|union|enum) /.test(name);

function definition(keyword: string, name: string | undefined, members: readonly string[]): string {
  const body = `{\n${members.map((member) => `\t${member}\n`).join('')}}`;
  return name === undefined ? `${keyword} ${body};` : isTag(name) ? `${name} ${body};` : `typedef ${keyword} ${body} ${name};`;
}

function literal(value: number | bigint | string): string {
  if (typeof value === 'string') return JSON.stringify(value);
  return typeof value === 'bigint' ? `${value}ULL` : value < 0 ? `(${value})` : String(value);
}

function membersOf(name: string, { fields }: Struct): string[] {
  const byOffset = new Map<number, string[]>();
  for (const [field, [type, offset]] of Object.entries(fields))
    byOffset.set(offset, [...(byOffset.get(offset) ?? []), `${declare(type, field)};`]);
  return [...byOffset.values()].flatMap((members) =>
    members.length === 1 || name.startsWith('union ') ? members : ['union {', ...members.map((member) => `\t${member}`), '};'],
  );
}

/** Paragraphs, each of which needs only those before it. */
export function typeDeclarations({ constants = {}, enums = [], typedefs = {}, structs = {} }: Types): string[] {
  return [
    Object.entries(constants)
      .map(([name, value]) => `#define ${name} ${literal(value)}`)
      .join('\n'),
    ...enums.map(({ name, values }) =>
      definition(
        'enum',
        name,
        Object.entries(values).map(([member, value]) => `${member} = ${value},`),
      ),
    ),
    Object.keys(structs)
      .filter(isTag)
      .map((name) => `${name};`)
      .join('\n'),
    Object.entries(typedefs)
      .map(([name, type]) => `typedef ${declare(type, name)};`)
      .join('\n'),
    ...Object.entries(structs).map(([name, struct]) => definition('struct', name, membersOf(name, struct))),
  ].filter((paragraph) => paragraph !== '');
}

/** The compiler confirms that it lays each structure out as the table says, which is what DAOS's ABI and the bridge rely on. */
export function layoutAssertions({ structs = {} }: Types): string[] {
  const assertion = (condition: string): string => `_Static_assert(${condition}, "${condition}");`;
  const ofField = (struct: string, name: string, [, offset, size]: Field): string[] => [
    assertion(`offsetof(${struct}, ${name}) == ${offset}`),
    // A flexible array has no size.
    ...(size === 0 ? [] : [assertion(`sizeof(((${struct} *)0)->${name}) == ${size}`)]),
  ];
  return Object.entries(structs).flatMap(([struct, { size, fields }]) => [
    assertion(`sizeof(${struct}) == ${size}`),
    ...Object.entries(fields).flatMap(([name, field]) => ofField(struct, name, field)),
  ]);
}
