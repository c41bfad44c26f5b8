import { DaosError, aceParse } from '@daos/common';
import { errorMessage, readLimited } from '@daos/gurt';

import { ContextError } from './text/error_text.js';
import { decodeTextFile, plainWord } from './text/text_file.js';

/** An ACL has at most 64 KiB; this leaves room for comments and UTF-16. */
const FILE_BYTES_MAX = 1024 * 1024;
const SPECIAL_PRINCIPALS = ['OWNER@', 'GROUP@', 'EVERYONE@'];

/**
 * Entries of an access control list file: one per line; blank lines and comments are skipped. Throws DER_INVAL below `doing`
 * (what the caller is about) that names the line of an entry that is none.
 */
export function readAclFile(path: string, doing = 'unable to create ACL structure'): string[] {
  const entries = readLines(path)
    .map((line, index) => ({ line: line.trim(), number: index + 1 }))
    .filter(({ line }) => line !== '' && !line.startsWith('#'))
    .map(({ line, number }) => {
      try {
        return readEntry(line);
      } catch (error) {
        const why = error instanceof DaosError ? error.detail : String(error);
        throw new ContextError(doing, new DaosError('INVAL', `${path}, line ${number}: ${why}`, { cause: error }));
      }
    });
  if (entries.length === 0) throw new Error(`ACL file '${path}' contains no entries`);
  return entries;
}

function readLines(path: string): string[] {
  let bytes: Buffer | undefined;
  try {
    bytes = readLimited(path, FILE_BYTES_MAX);
  } catch (error) {
    throw new Error(`opening ACL file: open ${path}: ${fileFailure(error)}`, { cause: error });
  }
  if (!bytes) throw new Error(`ACL file '${path}' has more than ${FILE_BYTES_MAX} bytes; check that it is the right file`);
  try {
    return decodeTextFile(bytes).split('\n');
  } catch (error) {
    throw new Error(`ACL file '${path}': ${errorMessage(error)}`, { cause: error });
  }
}

/** The entry on a line: without the quotes that a spreadsheet puts around it, blanks around its colons, and full-width letters. */
function readEntry(line: string): string {
  const entry = plainWord(line)
    .replace(/^["'\u201c\u201d\u2018\u2019](.*)["'\u201c\u201d\u2018\u2019]$/, '$1')
    .replaceAll(/\s*:\s*/g, ':')
    .trim();
  aceParse(entry);
  const principal = entry.split(':')[2] ?? '';
  const special = SPECIAL_PRINCIPALS.find((name) => name === principal.toUpperCase());
  if (special !== undefined && special !== principal) {
    throw new DaosError(
      'INVAL',
      `"${principal}" would refer to a user or group of that name: write ${special} (or specify the entry with --entry)`,
    );
  }
  return entry;
}

/** The operating system's words for the commonest failures. */
export function fileFailure(error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code;
  const words: Record<string, string> = {
    ENOENT: 'no such file or directory',
    EACCES: 'permission denied',
    EISDIR: 'is a directory',
    EEXIST: 'file exists',
    ENOTDIR: 'not a directory',
    EROFS: 'read-only file system',
    ENOSPC: 'no space left on device',
  };
  return words[code ?? ''] ?? code ?? String(error);
}
