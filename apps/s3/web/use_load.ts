import { useEffect, useMemo, useState } from 'react';

import type { Work } from './s3/work';

interface Loaded<T> {
  readonly value?: T;
  readonly error?: unknown;
}

export interface Running {
  readonly work: Work;
  /** What it has last reported. */
  readonly progress: string | undefined;
  readonly cancel: () => void;
}

/** The work of a component. It is canceled when the component goes, and replaced when `name` changes. */
export function useWork(name = ''): Running {
  const [reported, setReported] = useState<{ readonly work: Work; readonly progress: string }>();
  const { work, cancel } = useMemo(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const own: Work = { signal, report: (progress) => void (signal.aborted || setReported({ work: own, progress })) };
    return { work: own, cancel: () => controller.abort() };
  }, [name]);
  useEffect(() => cancel, [cancel]);
  return { work, cancel, progress: reported?.work === work ? reported.progress : undefined };
}

/**
 * The result of `load`, which runs again when `subject` or `revision` changes. A result is never shown for another subject, but stays until
 * that of the next revision has arrived.
 */
export function useLoad<T>(
  load: (signal: AbortSignal, work: Work) => Promise<T>,
  subject: unknown,
  revision = 0,
): Loaded<T> & Running & { readonly isLoading: boolean } {
  const name = JSON.stringify(subject);
  const running = useWork(`${revision} ${name}`);
  const { work } = running;
  const [result, setResult] = useState<Loaded<T> & { readonly name: string; readonly work: Work }>();
  useEffect(() => {
    let isWanted = true;
    const settle = (loaded: Loaded<T>): void => void (isWanted && setResult({ ...loaded, name, work }));
    load(work.signal, work).then(
      (value) => settle({ value }),
      (error: unknown) => settle({ error: work.signal.aborted ? 'Canceled.' : error }),
    );
    return () => void (isWanted = false);
  }, [work]);
  return result?.name === name ? { ...result, ...running, isLoading: result.work !== work } : { ...running, isLoading: true };
}

/** Like `useLoad`, for a list that grows by one page at each call of `more`. */
export function usePages<T, Cursor>(
  load: (cursor: Cursor | undefined, signal: AbortSignal) => Promise<{ readonly items: readonly T[]; readonly next: Cursor | undefined }>,
): { readonly items: readonly T[]; readonly error?: unknown; readonly isLoading: boolean; readonly more: (() => void) | undefined } {
  const [earlier, setEarlier] = useState<{ readonly items: readonly T[]; readonly next?: Cursor }>({ items: [] });
  const { value, error, isLoading } = useLoad((signal) => load(earlier.next, signal), [earlier.next]);
  const [items, next] = [[...earlier.items, ...(value?.items ?? [])], value?.next];
  return { items, error, isLoading, more: next === undefined ? undefined : () => setEarlier({ items, next }) };
}
