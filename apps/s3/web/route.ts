// The fragment of the URL says what the page shows, so that bookmarks and the browser's history work.
import { useMemo, useSyncExternalStore } from 'react';

import type { Place } from './s3/listing';

export const BUCKETS_HREF = '#';
export const KEYS_HREF = '#keys';

export type Route = Place | 'buckets' | 'keys';

export function hrefOf({ bucket, prefix, view }: Place): string {
  return `#${new URLSearchParams({ bucket, ...(prefix && { prefix }), ...(view && { view }) }).toString().replaceAll('%2F', '/')}`;
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  return useMemo(() => {
    const fields = new URLSearchParams(hash.slice(1));
    const bucket = fields.get('bucket');
    if (!bucket) return hash === KEYS_HREF ? 'keys' : 'buckets';
    return { bucket, prefix: fields.get('prefix') ?? '', view: fields.get('view') ?? '' };
  }, [hash]);
}

function subscribe(listener: () => void): () => void {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}
