import { DER, derDescription, objectClassList, type DerName } from '@daos/common';

import { errnoOf } from '../api/errno.js';
import { REMOTE } from '../api/functions/index.js';
import { LOCAL } from '../api/functions/local.js';
import { UNSUPPORTED } from '../api/functions/unsupported.js';
import { TYPES } from '../api/types/index.js';
import { LIBC, WIRE } from '../api/types/wire.js';
import { layoutAssertions, typeDeclarations } from './declarations.js';
import { formerName, prototypeOf, stubOf, unsupportedStubOf } from './functions.js';

/** All C text that is made from the table. */

const NOTICE = '/* Generated from bindings/c/src/api. */';
const MARKER = '/* @declarations */';
const COMMENT_COLUMNS = 100;
const ERRORS = Object.keys(DER) as DerName[];
/** libgurt's codes lie below, those of DAOS from here on. */
const DAOS_ERROR_BASE = 2000;

const file = (paragraphs: readonly string[]): string => `${paragraphs.join('\n\n')}\n`;
const includes = (headers: readonly string[]): string => headers.map((header) => `#include <${header}>`).join('\n');
const listMacro = (name: string, rows: readonly string[]): string =>
  [`#define ${name}(X)`, ...rows.map((row) => `\tX(${row})`)].join(' \\\n');

function guarded(name: string, paragraphs: readonly string[]): string {
  const guard = `DAOS_SDK_${name.replace(/\W/g, '_').toUpperCase()}`;
  return file([NOTICE, `#ifndef ${guard}\n#define ${guard}`, ...paragraphs, '#endif']);
}

function documented(doc: string, prototype: string): string {
  const lines = doc.match(new RegExp(`\\S.{0,${COMMENT_COLUMNS}}(?=\\s|$)`, 'g')) ?? [];
  return `${lines.length === 1 ? `/** ${doc} */` : `/**\n${lines.map((line) => ` * ${line}\n`).join('')} */`}\n${prototype};`;
}

function errorMacros(): string[] {
  const row = (name: DerName): string => `DER_${name}, ${JSON.stringify(derDescription(name))}`;
  return [
    listMacro('D_FOREACH_GURT_ERR', ERRORS.filter((name) => DER[name] < DAOS_ERROR_BASE).map(row)),
    listMacro('D_FOREACH_DAOS_ERR', ERRORS.filter((name) => DER[name] >= DAOS_ERROR_BASE).map(row)),
  ];
}

/** A public header: its template in include/, with the declarations in place of the marker. */
export function publicHeader(header: string, template: string): string {
  const remote = REMOTE.filter((row) => row.header === header).flatMap((row) => {
    const former = formerName(row);
    return row.doc === undefined ? [] : [documented(row.doc, prototypeOf(row)) + (former ? `\n#define ${former} ${row.name}` : '')];
  });
  const unsupported = UNSUPPORTED[header];
  const declarations = [
    '#ifdef __cplusplus\nextern "C" {\n#endif',
    ...typeDeclarations(TYPES[header] ?? {}),
    ...(header === 'daos_errno.h' ? errorMacros() : []),
    ...remote,
    ...Object.entries(LOCAL[header] ?? {}).map(([prototype, doc]) => documented(doc, prototype)),
    ...(unsupported
      ? [`/* Not supported: these return DER_NOSYS or ENOSYS. */\n${unsupported.map((prototype) => `${prototype};`).join('\n')}`]
      : []),
    '#ifdef __cplusplus\n}\n#endif',
  ];
  return guarded(header, [template.trimEnd().replace(MARKER, () => declarations.join('\n\n'))]);
}

/** The headers that only the libraries include, by name. */
export function privateHeaders(): Record<string, string> {
  return {
    'opcodes.h': guarded(
      'opcodes.h',
      typeDeclarations({
        enums: [{ name: 'enum daos_opcode', values: Object.fromEntries(REMOTE.map(({ name }, i) => [`OP_${name}`, i])) }],
      }),
    ),
    'wire.h': guarded('wire.h', [includes(['stdint.h', 'time.h']), ...typeDeclarations(WIRE)]),
    'tables.h': guarded('tables.h', [
      listMacro(
        'FOREACH_OBJECT_CLASS',
        objectClassList().map(({ name, id }) => `"${name}", ${id}`),
      ),
      listMacro(
        'FOREACH_ERRNO',
        ERRORS.map((name) => `${DER[name]}, ${errnoOf(name)}`),
      ),
    ]),
  };
}

/** The stubs of the library that implements these headers, and the assertions of its layouts. */
export function librarySource(headers: readonly string[]): string {
  return file([
    NOTICE,
    `${includes(['dirent.h', ...headers])}\n#include "call.h"\n#include "wire.h"`,
    [WIRE, LIBC, ...headers.map((header) => TYPES[header] ?? {})].flatMap(layoutAssertions).join('\n'),
    ...REMOTE.filter(({ header, doc }) => headers.includes(header) && doc !== undefined).map(stubOf),
    ...headers.flatMap((header) => UNSUPPORTED[header] ?? []).map(unsupportedStubOf),
  ]);
}
