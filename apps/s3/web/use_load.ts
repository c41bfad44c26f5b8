import { useEffect, useState } from 'react';

interface Loaded<T> {
  readonly value?: T;
  readonly error?: unknown;
}

/**
 * The result of `load`, which runs again when `subject` or `revision` changes. A result is never shown for another subject, but stays until
 * that of the next revision has arrived.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  subject: unknown,
  revision = 0,
): Loaded<T> & { readonly isLoading: boolean } {
  const name = JSON.stringify(subject);
  const [result, setResult] = useState<Loaded<T> & { readonly name: string; readonly revision: number }>();
  useEffect(() => {
    const controller = new AbortController();
    const settle = (loaded: Loaded<T>): void => void (controller.signal.aborted || setResult({ ...loaded, name, revision }));
    load(controller.signal).then(
      (value) => settle({ value }),
      (error: unknown) => settle({ error }),
    );
    return () => controller.abort();
  }, [name, revision]);
  return result?.name === name ? { ...result, isLoading: result.revision !== revision } : { isLoading: true };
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
