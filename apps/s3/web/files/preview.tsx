// No preview runs with the origin of the page: HTML is shown as its source, an image runs no script of an SVG, and the browser's PDF viewer
// has an origin of its own.
import { formatBytes } from '@daos/console-app/web/format';
import { useEffect, useState, type ReactNode } from 'react';

import { Failure } from '../controls';
import { nameOf } from '../s3/listing';
import { resourceOf, type Details, type Source } from '../s3/objects';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { OWN_LINK_SECONDS } from './file_actions';

const TEXT_BYTES_MAX = 100_000;
/** It is held in memory. */
const PDF_BYTES_MAX = 100_000_000;
const PDF_TYPE = 'application/pdf';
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
  if (!details.type.startsWith(PDF_TYPE) && !/\.pdf$/i.test(source.key)) return <Text source={source} details={details} />;
  if (!navigator.pdfViewerEnabled) return <p className="muted">This browser has no PDF viewer. Download the file to read it.</p>;
  if (details.size > PDF_BYTES_MAX)
    return <p className="muted">A PDF file of more than {formatBytes(PDF_BYTES_MAX)} has no preview. Download it to read it.</p>;
  return <Pdf src={src} name={nameOf(source.key)} />;
}

/** The viewer does not run in the sandbox of the gateway's responses. The blob is a PDF file whatever type the object claims. */
function Pdf({ src, name }: { readonly src: string; readonly name: string }): ReactNode {
  const { value: url, error } = useLoad(async (signal) => {
    const response = await fetch(src, { signal });
    if (!response.ok) throw new Error(`The gateway has returned status ${response.status}. Open the file again.`);
    return URL.createObjectURL(new Blob([await response.blob()], { type: PDF_TYPE }));
  }, src);
  useEffect(() => () => URL.revokeObjectURL(url ?? ''), [url]);
  if (url === undefined) return error ? <Failure error={error} /> : <p className="muted">Loading…</p>;
  return <iframe src={`${url}#navpanes=0`} title={name} />;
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
