import { useId, useState, type ReactNode } from 'react';

import { FormDialog } from '../controls';
import { versioningOf } from '../s3/buckets';
import { directoryOf, isDirectory, listPart, nameOf } from '../s3/listing';
import { checkTarget, copyAndDelete, needsCopy, rename, type Move } from '../s3/moves';
import { Tally, type Work } from '../s3/work';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { Names, reporting, subjectOf, type ChangeProps, type Selection } from './change';

/** Of the one selected item. */
export function RenameDialog(props: ChangeProps & Selection): ReactNode {
  const [key = ''] = props.keys;
  const [parent, slash] = [key.slice(0, -nameOf(key).length), isDirectory(key) ? '/' : ''];
  const targetOf = (_: string, form: FormData): string => {
    const name = String(form.get('name'));
    if (name.includes('/')) throw new Error('A name cannot contain "/". Use Move to put it into another directory.');
    return parent + name + slash;
  };
  return (
    <MoveForm verb="Rename" targetOf={targetOf} {...props}>
      <label>
        New name
        <input name="name" required defaultValue={nameOf(key).replace(/\/$/, '')} autoCapitalize="none" autoComplete="off" />
      </label>
    </MoveForm>
  );
}

export function MoveDialog({ directory, ...props }: ChangeProps & Selection & { readonly directory: string }): ReactNode {
  const { client } = useSession();
  const [path, setPath] = useState(directory);
  const id = useId();
  const place = { bucket: props.bucket, prefix: directoryOf(path), view: '' };
  const { value: suggested } = useLoad((signal) => listPart(client, place, '/', undefined, signal), place);
  const targetOf = (key: string): string => [...path.split('/').filter(Boolean), nameOf(key)].join('/');
  return (
    <MoveForm verb="Move" targetOf={targetOf} {...props}>
      <label>
        To directory
        <input list={id} value={path} onChange={({ target }) => setPath(target.value)} autoCapitalize="none" autoComplete="off" />
        <span className="muted note">A path in bucket {props.bucket}, or nothing for its top. Missing directories are created.</span>
      </label>
      <datalist id={id}>
        {suggested?.subdirectories.map(({ key }) => (
          <option key={key} value={key} />
        ))}
      </datalist>
      <Names {...props} />
    </MoveForm>
  );
}

interface MoveFormProps extends ChangeProps, Selection {
  readonly verb: string;
  readonly targetOf: (key: string, form: FormData) => string;
  readonly children: ReactNode;
}

/** It copies only after it has said so. Submitting it again continues with the items that have not moved. */
function MoveForm({ verb, targetOf, bucket, keys, onChange, onClose, children }: MoveFormProps): ReactNode {
  const { client } = useSession();
  const { value: versioning = '' } = useLoad((signal) => versioningOf(client, bucket, signal), bucket);
  const [isRefused, setRefused] = useState(false);
  const [{ moved, begun }] = useState(() => ({ moved: new Set<string>(), begun: new Set<string>() }));
  const mayCopy = isRefused || versioning !== '';
  const moveOne = async (move: Move, tally: Tally, signal: AbortSignal): Promise<void> => {
    const name = JSON.stringify(move);
    try {
      if (!begun.has(name)) return await rename(client, move, signal).then(() => tally.add(1));
    } catch (error) {
      if (needsCopy(error)) setRefused(true);
      if (!needsCopy(error) || !mayCopy) throw error;
      await checkTarget(client, move);
    }
    // The copy and the deletion would each destroy a null version.
    if ((await versioningOf(client, bucket, signal)) === 'Suspended')
      throw new Error('While versioning is suspended, this would destroy earlier versions. Enable versioning first.');
    begun.add(name);
    await copyAndDelete(client, move, tally, signal);
  };
  const moveAll = async (moves: readonly Move[], work: Work): Promise<void> => {
    const tally = new Tally(work, 'item', 'moved');
    for (const move of moves) {
      await moveOne(move, tally, work.signal);
      tally.end();
      moved.add(move.from);
    }
  };
  const submit = (form: FormData, work: Work): Promise<void> => {
    const moves = keys
      .map((from) => ({ bucket, from, to: targetOf(from, form) }))
      .filter(({ from, to }) => from !== to && !moved.has(from));
    return reporting(moveAll(moves, work), onChange);
  };
  return (
    <FormDialog
      title={`${verb} ${subjectOf({ bucket, keys })}`}
      verb={mayCopy ? 'Copy and delete' : verb}
      onSubmit={submit}
      onClose={onClose}
    >
      {children}
      <p>
        {mayCopy
          ? 'This cannot be done in one step: each file is copied, which takes space, and then deleted. The copies belong to you, and their directories get the default permissions, so other users may see the names in them. If you cancel, some files have moved and others have not. '
          : 'Each item moves in one step. '}
        {versioning !== '' && 'Earlier versions stay under the old name. '}
        Nothing is replaced, and shared links to the old name stop working.
      </p>
    </FormDialog>
  );
}
