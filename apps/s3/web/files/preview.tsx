// A preview is an image, a player or plain text, and never a document: HTML is shown as its source, and an image runs no script of an SVG.
import { formatBytes } from '@daos/console-app/web/format';
import { useState, type ReactNode } from 'react';

import { Failure } from '../controls';
import { nameOf } from '../s3/listing';
import { resourceOf, type Details, type Source } from '../s3/objects';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { OWN_LINK_SECONDS } from './actions';

const TEXT_BYTES_MAX = 100_000;
const NO_PREVIEW = <p className="muted">This kind of file has no preview.</p>;

interface PreviewProps {
  readonly source: Source;
  readonly details: Details;
}

export function Preview({ source, details }: PreviewProps): ReactNode {
  const { client } = useSession();
  // The ETag keeps the browser from showing an earlier content of the same URL.
  const [src] = useState(() =>
    client.link({ ...source, query: { ...resourceOf(source).query, 'x-etag': details.etag } }, OWN_LINK_SECONDS),
  );
  const [isUnplayable, setUnplayable] = useState(false);
  const media = { src, onError: () => setUnplayable(true) };
  const [kind] = isUnplayable ? [] : details.type.split('/');
  if (details.size === 0) return <p className="muted">The file is empty.</p>;
  if (kind === 'image') return <img {...media} alt={nameOf(source.key)} />;
  if (kind === 'video') return <video {...media} controls preload="metadata" />;
  if (kind === 'audio') return <audio {...media} controls preload="metadata" />;
  return details.type === 'application/pdf' ? NO_PREVIEW : <Text source={source} details={details} />;
}

/** Many text files have no type, so the content decides. */
function Text({ source, details: { size } }: PreviewProps): ReactNode {
  const { client } = useSession();
  const request = { ...resourceOf(source), headers: { range: `bytes=0-${TEXT_BYTES_MAX - 1}` }, isText: true };
  const { value: text, error } = useLoad(async (signal) => (await client.send('GET', { ...request, signal })).responseText, source);
  if (text === undefined) return error ? <Failure error={error} /> : <p className="muted">Loading…</p>;
  if (text.includes('\0')) return NO_PREVIEW;
  return (
    <pre tabIndex={0}>
      {text}
      {size > TEXT_BYTES_MAX && <span className="muted">{`\n\nThe preview ends after ${formatBytes(TEXT_BYTES_MAX)}.`}</span>}
    </pre>
  );
}
