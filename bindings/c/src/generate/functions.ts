import { RENAMED, type REMOTE } from '../api/functions/index.js';
import { isPosix } from '../api/table.js';
import { declare } from './declarations.js';

/** C text for the functions of the table. */

type Row = (typeof REMOTE)[number];

export function prototypeOf({ name, parameters }: Row, as = name): string {
  return `int ${as}(${Object.entries(parameters)
    .map(([parameter, { type }]) => declare(type, parameter))
    .join(', ')})`;
}

function nameOf(prototype: string): string {
  return /(\w+)\(/.exec(prototype)?.[1] ?? '';
}

/** The name that a macro replaces with this one, if any. */
export function formerName({ name }: Row): string | undefined {
  return RENAMED.find((former) => `${former}2` === name);
}

export function stubOf(row: Row): string {
  const { name, parameters, needsInit } = row;
  const statements = [
    `struct daos_call call = {.opcode = OP_${name}, .is_posix = ${isPosix(name)}}`,
    ...(needsInit ? [`${isPosix(name) ? 'dfs' : 'daos'}_call_needs_init(&call)`] : []),
    ...Object.entries(parameters).flatMap(([parameter, kind]) => kind.put(parameter)),
    `return daos_call_run(&call, ${'ev' in parameters ? 'ev' : 'NULL'})`,
  ];
  const former = formerName(row);
  const alias = former ? `\n#undef ${former}\n${prototypeOf(row, former)} __attribute__((alias("${name}")));` : '';
  return `${prototypeOf(row)}\n{\n${statements.map((statement) => `\t${statement};\n`).join('')}}${alias}`;
}

/** An event is left as it is, as after any error that a function returns at once. */
export function unsupportedStubOf(prototype: string): string {
  const result = /^[^(]*\*/.test(prototype)
    ? 'errno = ENOSYS;\n\treturn NULL'
    : `return ${isPosix(nameOf(prototype)) ? 'ENOSYS' : '-DER_NOSYS'}`;
  return `${prototype}\n{\n\t${result};\n}`;
}
