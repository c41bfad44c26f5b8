import { Icon } from '@daos/console-app/web/widgets';
import { useEffect, useId, useLayoutEffect, useRef, useState, type ReactNode } from 'react';

import type { Work } from './s3/work';
import { useWork, type usePages } from './use_load';

const DATE_TIME = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'short', hourCycle: 'h23' });
const EXACT_TIME = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' });

export const formatDate = (unixMs: number): string => DATE_TIME.format(unixMs);
export const formatExactDate = (unixMs: number): string => EXACT_TIME.format(unixMs);
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const GLYPHS = {
  bucket: 'M2.5 4.5c0-2.7 11-2.7 11 0s-11 2.7-11 0l1.4 8c.4 2 7.8 2 8.2 0l1.4-8',
  directory: 'M1.75 4a1 1 0 0 1 1-1h3.2l1.6 1.8h5.7a1 1 0 0 1 1 1V12a1 1 0 0 1-1 1H2.75a1 1 0 0 1-1-1z',
  file: 'M9 1.75H4.25a1 1 0 0 0-1 1v10.5a1 1 0 0 0 1 1h7.5a1 1 0 0 0 1-1V5.5zv3.75h3.75',
  download: 'M8 2.5v8M4.8 7.5 8 10.7l3.2-3.2M3 13.5h10',
  close: 'M4 4l8 8M12 4l-8 8',
};

export function Glyph({ name }: { readonly name: keyof typeof GLYPHS }): ReactNode {
  return (
    <svg className={`glyph ${name}`} viewBox="0 0 16 16" aria-hidden>
      <path d={GLYPHS[name]} />
    </svg>
  );
}

export function Failure({ error }: { readonly error: unknown }): ReactNode {
  if (error === undefined) return null;
  return (
    <p role="alert" className="failure bad toned">
      <Icon tone="bad" />
      {messageOf(error)}
    </p>
  );
}

interface PagedListProps extends Omit<ReturnType<typeof usePages>, 'items'> {
  readonly title: string;
  readonly isEmpty: boolean;
  readonly emptyText: string;
  readonly moreText: string;
  readonly children: ReactNode;
}

export function PagedList({ title, isEmpty, emptyText, moreText, error, isLoading, more, children }: PagedListProps): ReactNode {
  return (
    <section className="history" aria-label={title} aria-busy={isLoading}>
      <h3>{title}</h3>
      <ul>{children}</ul>
      <Failure error={error} />
      {(isLoading || (isEmpty && !error)) && <p className="muted">{isLoading ? 'Loading…' : emptyText}</p>}
      {more && (
        <button type="button" className="link" onClick={more}>
          {moreText}
        </button>
      )}
    </section>
  );
}

/** How far long work is. Without a text it shows nothing. */
export function Progress({ text, onCancel }: { readonly text: string | undefined; readonly onCancel?: () => void }): ReactNode {
  if (text === undefined) return null;
  return (
    <div className="toolbar">
      <progress aria-label="Working" />
      <span className="muted" role="status">
        {text}
      </span>
      {onCancel && (
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      )}
    </div>
  );
}

interface DialogProps {
  readonly title: string;
  /** It takes the right side of the window. */
  readonly isPanel?: boolean;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** A modal dialog. The browser keeps the focus in it, closes it at Escape, and then returns the focus. */
export function Dialog({ title, isPanel, onClose, children }: DialogProps): ReactNode {
  const [ref, id] = [useRef<HTMLDialogElement>(null), useId()];
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>('form :is(input, textarea, select, button)')?.focus();
    return () => dialog?.close();
  }, [ref]);
  return (
    <dialog
      ref={ref}
      className={isPanel ? 'card panel' : 'card'}
      aria-labelledby={id}
      onClose={({ target }) => target === ref.current && onClose()}
    >
      <div className="title">
        <h2 id={id}>{title}</h2>
        <button type="button" className="plain" aria-label="Close" onClick={onClose}>
          <Glyph name="close" />
        </button>
      </div>
      {children}
    </dialog>
  );
}

interface FormDialogProps extends DialogProps {
  /** The label of the button that submits it. */
  readonly verb: string;
  readonly isDangerous?: boolean;
  /** A button beside that one. */
  readonly alternative?: ReactNode;
  /** The dialog shows the text that it returns, or else closes. It shows why it has rejected. Closing the dialog cancels the work. */
  readonly onSubmit: (form: FormData, work: Work) => Promise<string | void> | void;
}

export function FormDialog({ title, verb, isDangerous, alternative, onSubmit, onClose, children }: FormDialogProps): ReactNode {
  const { work, progress } = useWork();
  const [{ isBusy, error, result }, setState] = useState<{ readonly isBusy: boolean; readonly error?: unknown; readonly result?: string }>({
    isBusy: false,
  });
  const submit = async (form: HTMLFormElement): Promise<void> => {
    setState({ isBusy: true });
    try {
      const text = await onSubmit(new FormData(form), work);
      if (typeof text === 'string') setState({ isBusy: false, result: text });
      else if (!work.signal.aborted) onClose();
    } catch (failure) {
      setState({ isBusy: false, error: failure });
    }
  };
  if (result !== undefined) {
    return (
      <Dialog title={title.replace(/\?$/, '')} onClose={onClose}>
        <p role="status">{result}</p>
        <div className="actions end">
          <button type="button" className="primary busy" onClick={onClose} autoFocus>
            Done
          </button>
        </div>
      </Dialog>
    );
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy) void submit(event.currentTarget);
        }}
      >
        {children}
        <Progress text={isBusy ? progress : undefined} />
        <Failure error={error} />
        <div className="actions end">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          {alternative}
          <button type="submit" className={isDangerous ? 'primary bad' : 'primary busy'} aria-disabled={isBusy}>
            {isBusy ? `${verb}…` : verb}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

export function CopyField({ label, value }: { readonly label: string; readonly value: string }): ReactNode {
  const [ref, id] = [useRef<HTMLInputElement>(null), useId()];
  const [copied, setCopied] = useState<string>();
  const copy = (): void => {
    ref.current?.select();
    // `navigator.clipboard` does not exist over plain HTTP.
    if (document.execCommand('copy')) setCopied(value);
  };
  return (
    <div className="copy">
      <label htmlFor={id}>{label}</label>
      <input id={id} ref={ref} value={value} readOnly onFocus={({ target }) => target.select()} />
      <button type="button" onClick={copy} aria-live="polite">
        {copied === value ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}

/** The content of the page. It takes the focus, which the link that has led to it would drop. */
export function View({ title, children }: { readonly title: string; readonly children: ReactNode }): ReactNode {
  const ref = useRef<HTMLElement>(null);
  useEffect(() => {
    if (document.activeElement === document.body) ref.current?.focus({ preventScroll: true });
    document.title = `${title} · DAOS files`;
    return () => void (document.title = 'DAOS files');
  }, [title]);
  return (
    <section id="view" ref={ref} aria-label={title} tabIndex={-1}>
      {children}
    </section>
  );
}
