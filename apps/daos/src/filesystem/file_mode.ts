export const S_ISUID = 0o4000;
export const S_ISGID = 0o2000;
export const SET_ID_BITS = S_ISUID | S_ISGID;
export const PERMISSION_BITS = 0o7777;

const BITS_OF_WHO: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o1007, a: PERMISSION_BITS };
const BITS_OF_PERMISSION: Readonly<Record<string, number>> = { r: 0o444, w: 0o222, x: 0o111, s: SET_ID_BITS, t: 0o1000 };
const SHIFT_OF_WHO: Readonly<Record<string, number>> = { u: 6, g: 3, o: 0 };
const CLAUSE = /^([ugoa]*)((?:[-+=](?:[ugo]|[rwxXst]*))+)$/;

/** Computes new permission bits from the current ones. */
export type ModeChange = (mode: number, isDirectory: boolean) => number;

export function currentUmask(): number {
  return process.umask();
}

/**
 * Parses a mode as chmod(1) does: `750`, or clauses such as `u+x,go=rX`. A directory keeps its set-ID bits unless the mode names them or
 * has five digits. Undefined when the text is invalid.
 */
export function parseModeChange(text: string, umask: number): ModeChange | undefined {
  if (/^0*[0-7]{1,4}$/.test(text)) {
    const bits = Number.parseInt(text, 8);
    return (mode, isDirectory) => (isDirectory && text.length < 5 ? bits | (mode & SET_ID_BITS) : bits);
  }
  const steps: ModeChange[] = [];
  for (const clause of text.split(',')) {
    const [, who, actions] = CLAUSE.exec(clause) ?? [];
    if (who === undefined || actions === undefined) return undefined;
    for (const action of actions.split(/(?=[-+=])/)) steps.push(symbolicStep(bitsOf(who, BITS_OF_WHO), action, umask));
  }
  return (mode, isDirectory) => steps.reduce((bits, step) => step(bits, isDirectory), mode & PERMISSION_BITS);
}

/** One operator with its permissions. With no `who` it applies to all classes, but sets and clears no bit of the umask. */
function symbolicStep(who: number, action: string, umask: number): ModeChange {
  const permissions = action.slice(1);
  const shift = SHIFT_OF_WHO[permissions];
  return (mode, isDirectory) => {
    const copied = shift === undefined ? 0 : ((mode >> shift) & 7) * 0o111;
    const search = permissions.includes('X') && (isDirectory || (mode & 0o111) !== 0) ? 0o111 : 0;
    const bits = (bitsOf(permissions, BITS_OF_PERMISSION) | copied | search) & (who || ~umask);
    if (action.startsWith('+')) return mode | bits;
    if (action.startsWith('-')) return mode & ~bits;
    const cleared = (who || PERMISSION_BITS) & ~(isDirectory ? SET_ID_BITS : 0);
    return (mode & ~cleared) | bits;
  };
}

function bitsOf(letters: string, table: Readonly<Record<string, number>>): number {
  return [...letters].reduce((bits, letter) => bits | (table[letter] ?? 0), 0);
}
