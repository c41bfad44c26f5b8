export type Matcher = (text: string) => boolean;

/** `*` stands for any text, and `?` for one character. A match never backtracks over a `*`, so its time is at most text times pattern. */
export function glob(pattern: string): Matcher {
  if (!/[*?]/.test(pattern)) return (text) => text === pattern;
  const pieces = pattern.split(/\*+/).map((piece, i, { length }) => {
    const source = piece.replace(/[\\^$.+()[\]{}|/]/g, '\\$&').replaceAll('?', '.');
    return new RegExp(i === length - 1 ? `${source}$` : source, i === 0 ? 'suy' : 'sug');
  });
  return (text) => {
    let at = 0;
    return pieces.every((piece) => {
      piece.lastIndex = at;
      const isFound = piece.test(text);
      at = piece.lastIndex;
      return isFound;
    });
  };
}
