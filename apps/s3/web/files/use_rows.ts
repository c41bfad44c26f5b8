import { formatCount } from '@daos/console-app/web/format';
import { useMemo, useState } from 'react';

import type { Entry, Place } from '../s3/listing';
import { ROWS_MAX, listRows, searchRows, sorted, type Order } from '../s3/rows';
import { useSession } from '../session';
import { useLoad } from '../use_load';

/** The page shows no more rows than this at once. */
const PAGE_ROWS = 200;
const BY_NAME: Order = { column: 'name', isDescending: false };

export interface RowsView {
  /** Those of the page that is shown. Undefined until they are loaded. */
  readonly entries: readonly Entry[] | undefined;
  /** Undefined unless all rows are loaded. */
  readonly total: number | undefined;
  /** Why the rows are not all, or not in one order. */
  readonly caveat: string | undefined;
  /** From 1. */
  readonly pageNumber: number;
  readonly previous: (() => void) | undefined;
  readonly next: (() => void) | undefined;
  /** Undefined while only parts are sorted. */
  readonly order: Order | undefined;
  readonly sortBy: (column: Order['column']) => void;
  readonly error: unknown;
  readonly isLoading: boolean;
  readonly progress: string | undefined;
  readonly cancel: () => void;
}

/** Where a part of a large directory starts. */
interface Start {
  readonly cursor: string;
  readonly pagesBefore: number;
}

/** A large directory opens with its first part, and is read whole only when the user sorts it. `search` is empty for a listing. */
export function useRows(place: Place, search: string, revision: number): RowsView {
  const { client } = useSession();
  const [chosen, setChosen] = useState<Order>();
  const [{ starts, page }, setPosition] = useState<{ readonly starts: readonly Start[]; readonly page: number }>({ starts: [], page: 0 });
  // Counts the requests to read all, so that one after a cancellation starts again.
  const [wholeReads, setWholeReads] = useState(0);
  const { cursor, pagesBefore = 0 } = starts.at(-1) ?? {};
  const { value: rows, ...loading } = useLoad(
    (_, work) => (search === '' ? listRows(client, place, cursor, wholeReads > 0, work) : searchRows(client, place, search, work)),
    [cursor, wholeReads],
    revision,
  );
  const all = useMemo(() => rows && sorted(rows.entries, chosen ?? BY_NAME), [rows, chosen]);
  const isInParts = starts.length > 0 || rows?.next !== undefined;
  const pageCount = Math.max(1, Math.ceil((all?.length ?? 0) / PAGE_ROWS));
  const shown = Math.min(page, pageCount - 1);
  const order = chosen ?? (isInParts ? undefined : BY_NAME);
  const before = shown > 0 ? { starts, page: shown - 1 } : starts.length > 0 && { starts: starts.slice(0, -1), page: Infinity };
  const nextStart = rows?.next !== undefined && { cursor: rows.next, pagesBefore: pagesBefore + pageCount };
  const after = shown < pageCount - 1 ? { starts, page: shown + 1 } : nextStart && { starts: [...starts, nextStart], page: 0 };
  const sortBy = (column: Order['column']): void => {
    setChosen({ column, isDescending: order?.column === column ? !order.isDescending : column !== 'name' });
    setPosition({ starts: [], page: 0 });
    if (isInParts) setWholeReads(wholeReads + 1);
  };
  const limit = formatCount(ROWS_MAX);
  const cutCaveat = `The search has stopped early, so there may be more. It finds at most ${limit} items.`;
  const partsCaveat = `This large directory is sorted in parts. Choose a column to read and sort up to ${limit} items.`;
  return {
    ...loading,
    error: loading.error,
    entries: all?.slice(shown * PAGE_ROWS, (shown + 1) * PAGE_ROWS),
    total: isInParts ? undefined : all?.length,
    caveat: rows?.isCut ? cutCaveat : rows && isInParts ? partsCaveat : undefined,
    pageNumber: pagesBefore + shown + 1,
    previous: before ? () => setPosition(before) : undefined,
    next: after ? () => setPosition(after) : undefined,
    order,
    sortBy,
  };
}
