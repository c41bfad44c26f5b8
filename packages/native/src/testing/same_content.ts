import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

import { nextFileData } from '../files/file_attributes.js';

const PIECE_BYTES = 1024 * 1024;

/** As `cmp`, but it skips what is a hole in both files: reading that would fill the kernel's cache with zeros. */
export function sameContent(path: string, otherPath: string): boolean {
  const files = [openSync(path, 'r'), openSync(otherPath, 'r')] as const;
  try {
    const { size } = fstatSync(files[0]);
    if (size !== fstatSync(files[1]).size) return false;
    const dataFrom = (offset: number): number => Math.min(...files.map((fd) => nextFileData(fd, offset)?.[0] ?? size));
    for (let at = dataFrom(0); at < size; at = dataFrom(at + PIECE_BYTES)) {
      if (!pieceOf(files[0], at).equals(pieceOf(files[1], at))) return false;
    }
    return true;
  } finally {
    for (const fd of files) closeSync(fd);
  }
}

function pieceOf(fd: number, offset: number): Buffer {
  const piece = Buffer.allocUnsafe(PIECE_BYTES);
  return piece.subarray(0, readSync(fd, piece, 0, PIECE_BYTES, offset));
}
