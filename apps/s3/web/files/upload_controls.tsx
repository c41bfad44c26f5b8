import { useEffect, useRef, useState, type ChangeEvent, type ReactNode } from 'react';

import { Dialog, Failure, FormDialog } from '../controls';
import { Consequence } from '../dialogs/change';
import { exists } from '../s3/listing';
import type { Item } from '../s3/uploader';
import { FILES_IN_FLIGHT, forEachLimit } from '../s3/work';
import { useSession } from '../session';

/** The buttons that upload to a directory. While they are shown, the whole page accepts dropped files. */
export function UploadControls({ bucket, directory }: { readonly bucket: string; readonly directory: string }): ReactNode {
  const { client, uploader } = useSession();
  const [filesInput, directoryInput] = [useRef<HTMLInputElement>(null), useRef<HTMLInputElement>(null)];
  const [conflict, setConflict] = useState<{ readonly name: string; readonly start: (skipsExisting: boolean) => void }>();
  const [error, setError] = useState<unknown>();
  const upload = async (items: readonly Item[]): Promise<void> => {
    const start = (skipsExisting: boolean): void => uploader.add(bucket, directory, items, skipsExisting);
    let taken: string | undefined;
    await forEachLimit(topNamesOf(items), FILES_IN_FLIGHT, async (name) => {
      // A key may be allowed to write where it cannot list.
      if (taken === undefined && (await exists(client, bucket, directory + name).catch(() => false))) taken = name;
    });
    if (taken !== undefined) setConflict({ name: taken, start });
    else if (items.length > 0) start(false);
  };
  const isDragging = useDrop((transfer) => void droppedItems(transfer).then(upload).catch(setError));
  const onChosen = ({ target }: ChangeEvent<HTMLInputElement>): void => {
    void upload([...(target.files ?? [])].map((file) => ({ path: file.webkitRelativePath || file.name, file })));
    target.value = '';
  };
  const skipExisting = (): void => {
    conflict?.start(true);
    setConflict(undefined);
  };
  return (
    <>
      <button type="button" onClick={() => directoryInput.current?.click()}>
        Upload directory
      </button>
      <button type="button" className="primary busy" onClick={() => filesInput.current?.click()}>
        Upload files
      </button>
      <input ref={directoryInput} type="file" hidden onChange={onChosen} {...{ webkitdirectory: '' }} />
      <input ref={filesInput} type="file" multiple hidden onChange={onChosen} />
      {isDragging && (
        <div className="drop">
          <p className="card">Drop to upload to {`${bucket}/${directory}`}</p>
        </div>
      )}
      {conflict && (
        <FormDialog
          title="Replace existing files?"
          verb="Replace"
          alternative={
            <button type="button" onClick={skipExisting}>
              Skip existing
            </button>
          }
          onSubmit={() => conflict.start(false)}
          onClose={() => setConflict(undefined)}
        >
          <p>
            <bdi>{conflict.name}</bdi> exists here. The upload can replace or skip all files that have the same paths.{' '}
            <Consequence bucket={bucket} subject="A file that is replaced" />
          </p>
        </FormDialog>
      )}
      {error !== undefined && (
        <Dialog title="The dropped files cannot be read" onClose={() => setError(undefined)}>
          <Failure error={error} />
        </Dialog>
      )}
    </>
  );
}

/** The names of the files and directories themselves, the latter with their slash. */
export function topNamesOf(items: readonly Item[]): string[] {
  return [...new Set(items.map(({ path }) => path.replace(/\/.*/s, '/')))];
}

/** Returns whether files are being dragged over the page. */
function useDrop(onDrop: (transfer: DataTransfer) => void): boolean {
  const [isDragging, setDragging] = useState(false);
  useEffect(() => {
    const controller = new AbortController();
    const on = (type: 'dragover' | 'dragleave' | 'drop', handle: (event: DragEvent, transfer: DataTransfer) => void): void => {
      const listener = (event: DragEvent): void => {
        if (event.dataTransfer?.types.includes('Files') && !document.querySelector('dialog[open]')) handle(event, event.dataTransfer);
      };
      addEventListener(type, listener, { signal: controller.signal });
    };
    on('dragover', () => setDragging(true));
    on('dragleave', ({ relatedTarget }) => setDragging(relatedTarget !== null));
    on('drop', (_, transfer) => {
      setDragging(false);
      onDrop(transfer);
    });
    return () => controller.abort();
  });
  return isDragging;
}

/** The browser empties the transfer when the event is over, so its entries are taken first. */
async function droppedItems(transfer: DataTransfer): Promise<Item[]> {
  const dropped = [...transfer.items].map((item) => item.webkitGetAsEntry() ?? item.getAsFile());
  const items: Item[] = [];
  const visit = async (entry: FileSystemEntry, path: string): Promise<void> => {
    if (entry.isFile)
      return void items.push({ path, file: await new Promise((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject)) });
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    const read = (): Promise<FileSystemEntry[]> => new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    let children = await read();
    if (children.length === 0) items.push({ path: `${path}/` });
    for (; children.length > 0; children = await read()) await Promise.all(children.map((child) => visit(child, `${path}/${child.name}`)));
  };
  for (const each of dropped) {
    if (each instanceof File) items.push({ path: each.name, file: each });
    else if (each) await visit(each, each.name);
  }
  return items;
}
