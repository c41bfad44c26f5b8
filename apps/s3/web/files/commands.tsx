// What a user can do with the selected rows, or without a selection with the whole directory.
import type { ReactNode } from 'react';

import { ArchiveDialog } from '../dialogs/archive';
import type { ChangeProps } from '../dialogs/change';
import { DeleteDialog, PurgeDialog } from '../dialogs/delete';
import { MoveDialog, RenameDialog } from '../dialogs/move';
import { RestoreSnapshotDialog, RestoreVersionsDialog } from '../dialogs/restore';
import { WITH_DELETED, directoryOf, isDirectory, snapshotOf, type Entry, type Place } from '../s3/listing';
import { useSession } from '../session';

type Verb = 'Download' | 'Rename' | 'Move' | 'Restore' | 'Purge' | 'Delete';

export interface Command {
  readonly verb: Verb;
  readonly keys: readonly string[];
}

interface ButtonsProps {
  readonly place: Place;
  readonly selected: readonly Entry[];
  /** The rows are all of the directory, and at least one. */
  readonly isWholeDirectory: boolean;
  readonly onCommand: (command: Command) => void;
}

export function CommandButtons({ place, selected, isWholeDirectory, onCommand }: ButtonsProps): ReactNode {
  const mayWrite = !useSession().account.key.isReadOnly;
  if (selected.length === 0 && !isWholeDirectory) return null;
  const isCurrent = snapshotOf(place) === undefined && !selected.some(({ isDeleted }) => isDeleted);
  const mayChange = mayWrite && isCurrent && selected.length > 0;
  const isOffered: Record<Verb, boolean> = {
    Download: isCurrent,
    Rename: mayChange && selected.length === 1,
    Move: mayChange,
    Restore: mayWrite && place.view !== '',
    Purge: mayWrite && place.view === WITH_DELETED,
    Delete: mayChange,
  };
  const keys = selected.length > 0 ? outermost(selected.map(({ key }) => key)) : [place.prefix];
  return (Object.keys(isOffered) as Verb[])
    .filter((verb) => isOffered[verb])
    .map((verb) => (
      <button
        key={verb}
        type="button"
        className={verb === 'Purge' || verb === 'Delete' ? 'bad toned' : ''}
        onClick={() => onCommand({ verb, keys })}
      >
        {selected.length > 0 ? verb : `${verb} all`}
      </button>
    ));
}

export function CommandDialog({ place, verb, keys, ...handlers }: Command & ChangeProps & { readonly place: Place }): ReactNode {
  const props = { bucket: place.bucket, keys, ...handlers };
  const snapshot = snapshotOf(place);
  switch (verb) {
    case 'Download':
      return <ArchiveDialog place={place} keys={keys} onClose={handlers.onClose} />;
    case 'Rename':
      return <RenameDialog {...props} />;
    case 'Move':
      return <MoveDialog directory={directoryOf(place.prefix)} {...props} />;
    case 'Restore':
      return snapshot === undefined ? <RestoreVersionsDialog {...props} /> : <RestoreSnapshotDialog snapshot={snapshot} {...props} />;
    case 'Purge':
      return <PurgeDialog {...props} />;
    case 'Delete':
      return <DeleteDialog {...props} />;
  }
}

/** A search can find both a directory and what it holds. */
function outermost(keys: readonly string[]): string[] {
  return keys.filter((key) => !keys.some((other) => other !== key && isDirectory(other) && key.startsWith(other)));
}
