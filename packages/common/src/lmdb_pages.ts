import { fstatSync, readSync } from 'node:fs';

/**
 * Where things stand in a file of LMDB's data format 2, in bytes; all numbers are little endian. Pages 0 and 1 begin with a
 * header each, written in turn by the transactions.
 */
const FORMAT_VERSION = 2;
const VERSION_AT = 28;
const PAGE_BYTES_AT = 48;
/** Of the tree of free pages, and of the main one. */
const ROOTS_AT = [88, 136];
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const HEADER_BYTES = 160;
const HEADER_PAGES = 2;

/** Of a page of a tree: its kind, and twice the number of its nodes, whose places follow. */
const KIND_AT = 18;
const NODES_AT = 20;
const NODES_START_AT = 22;
const PLACES_AT = 24;
/** The other bits matter only in memory. */
const KIND_MASK = 0x6f;
const BRANCH = 1;
const LEAF = 2;

/** Of a node: what it holds, and how long its key is, which comes before its data. */
const FLAGS_AT = 4;
const KEY_BYTES_AT = 6;
const KEY_AT = 8;
/** The data names pages of their own: their first, and at 16 how many they are. */
const APART = 1;
const COUNT_AT = 16;
const APART_BYTES = 24;
/** The data describes another tree. */
const TABLE = 2;
const TABLE_ROOT_AT = 40;
const TABLE_BYTES = 48;

const PAGE_NUMBER_BYTES = 6;
const NO_PAGE = 2 ** 48 - 1;
const PAGE_BYTES_MAX = 64 * 1024;

/**
 * So many pages are read at most, which takes some milliseconds: all of 16 MiB. In a larger file they are those near the roots, which
 * name the pages below them, but not those of long values.
 */
const PAGES_READ_MAX = 4096;

/**
 * Whether a page in use lies behind the end of the file. It may rightly end before the last page that its header names: one that
 * was taken and given back in the same transaction is never written. So where pages are missing it is the trees that tell.
 */
export function lmdbLacksPages(fd: number): boolean {
  const header = newestHeader(fd);
  if (!header) return false;
  const pageBytes = header.readUInt32LE(PAGE_BYTES_AT);
  const walk = new PageWalk(Math.floor(fstatSync(fd).size / pageBytes));
  if (!walk.isBehindEnd(pageNumber(header, LAST_PAGE_AT))) return false;
  for (const at of ROOTS_AT) walk.add(pageNumber(header, at));
  // with zeros behind it: whatever stands in a damaged page leads to a place in the buffer
  const page = Buffer.alloc(pageBytes + 3 * PAGE_BYTES_MAX);
  for (const no of walk.pages) {
    if (walk.lacksPages) return true;
    readSync(fd, page, 0, pageBytes, no * pageBytes);
    walk.follow(page);
  }
  return walk.lacksPages;
}

/** Reads every page in use, and returns the first whose structure would mislead LMDB. Keys and values are not checked. */
export function lmdbDamagedPage(fd: number): number | undefined {
  const header = newestHeader(fd);
  if (!header) return undefined;
  const pageBytes = header.readUInt32LE(PAGE_BYTES_AT);
  const isUsed = new Uint8Array(Math.floor(fstatSync(fd).size / pageBytes));
  const claim = (no: number): boolean => no >= HEADER_PAGES && isUsed[no] === 0 && (isUsed[no] = 1) === 1;
  const pending = ROOTS_AT.map((at) => pageNumber(header, at)).filter((no) => no !== NO_PAGE);
  const page = Buffer.alloc(pageBytes);
  for (let no = pending.pop(); no !== undefined; no = pending.pop()) {
    if (!claim(no)) return no;
    readSync(fd, page, 0, pageBytes, no * pageBytes);
    if (!isSound(page, no, claim, (child) => pending.push(child))) return no;
  }
  return undefined;
}

/** `claim` gets the pages of long values, `follow` the pages of trees that this one names. */
function isSound(page: Buffer, no: number, claim: (no: number) => boolean, follow: (no: number) => void): boolean {
  const kind = page.readUInt16LE(KIND_AT) & KIND_MASK;
  const placesEnd = PLACES_AT + page.readUInt16LE(NODES_AT);
  const nodesStart = PLACES_AT + page.readUInt16LE(NODES_START_AT);
  if (pageNumber(page, 0) !== no || (kind !== BRANCH && kind !== LEAF)) return false;
  if (placesEnd === PLACES_AT || placesEnd > nodesStart || nodesStart > page.length) return false;
  for (let at = PLACES_AT; at < placesEnd; at += 2) {
    const node = PLACES_AT + page.readUInt16LE(at);
    if (node < nodesStart || node + KEY_AT > page.length) return false;
    const data = node + KEY_AT + page.readUInt16LE(node + KEY_BYTES_AT);
    const flags = kind === LEAF ? page.readUInt16LE(node + FLAGS_AT) : 0;
    const bytes = kind === LEAF ? page.readUInt32LE(node) : 0;
    if (flags > TABLE || data + (flags === APART ? APART_BYTES : flags === TABLE ? TABLE_BYTES : bytes) > page.length) return false;
    if (kind === BRANCH) follow(pageNumber(page, node));
    if (flags === TABLE && pageNumber(page, data + TABLE_ROOT_AT) !== NO_PAGE) follow(pageNumber(page, data + TABLE_ROOT_AT));
    if (flags !== APART) continue;
    const count = pageNumber(page, data + COUNT_AT);
    if (PLACES_AT + bytes > count * page.length) return false;
    for (let i = 0; i < count; i++) if (!claim(pageNumber(page, data) + i)) return false;
  }
  return true;
}

/** Goes through the pages of trees, upper ones first. */
class PageWalk {
  /** To be read, in this order; grows meanwhile. */
  readonly pages: number[] = [];
  lacksPages = false;

  constructor(private readonly pageCount: number) {}

  isBehindEnd(no: number): boolean {
    return no >= this.pageCount;
  }

  add(no: number): void {
    if (no === NO_PAGE) return;
    if (this.isBehindEnd(no)) this.lacksPages = true;
    else if (this.pages.length < PAGES_READ_MAX) this.pages.push(no);
  }

  /** Looks at all that a page refers to. */
  follow(page: Buffer): void {
    const kind = page.readUInt16LE(KIND_AT);
    if ((kind & (BRANCH | LEAF)) === 0) return;
    const placesEnd = PLACES_AT + page.readUInt16LE(NODES_AT);
    for (let at = PLACES_AT; at < placesEnd; at += 2) {
      const node = PLACES_AT + page.readUInt16LE(at);
      if (kind & BRANCH) this.add(pageNumber(page, node));
      else this.followLeaf(page, node);
    }
  }

  private followLeaf(page: Buffer, node: number): void {
    const flags = page.readUInt16LE(node + FLAGS_AT);
    const data = node + KEY_AT + page.readUInt16LE(node + KEY_BYTES_AT);
    if (flags & TABLE) this.add(pageNumber(page, data + TABLE_ROOT_AT));
    if (flags & APART && this.isBehindEnd(pageNumber(page, data) + pageNumber(page, data + COUNT_AT) - 1)) this.lacksPages = true;
  }
}

function newestHeader(fd: number): Buffer | undefined {
  const first = readHeader(fd, 0);
  if (first?.readUInt32LE(VERSION_AT) !== FORMAT_VERSION) return undefined;
  const pageBytes = first.readUInt32LE(PAGE_BYTES_AT);
  if (pageBytes < HEADER_BYTES || pageBytes > PAGE_BYTES_MAX) return undefined;
  const second = readHeader(fd, pageBytes);
  return second && second.readBigUInt64LE(TRANSACTION_AT) > first.readBigUInt64LE(TRANSACTION_AT) ? second : first;
}

/** Undefined: the file ends before. LMDB says so itself. */
function readHeader(fd: number, at: number): Buffer | undefined {
  const header = Buffer.alloc(HEADER_BYTES);
  return readSync(fd, header, 0, HEADER_BYTES, at) === HEADER_BYTES ? header : undefined;
}

function pageNumber(bytes: Buffer, at: number): number {
  return bytes.readUIntLE(at, PAGE_NUMBER_BYTES);
}
