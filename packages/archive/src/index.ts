// For the packages of this project only: not part of the public API.
export { incompleteLabel } from '@daos/common/internal';

export { ArchivedTree, type ArchivedEntry, type ArchivedExtent } from './archived_tree.js';
export { exportContainer, exportHistory } from './export/export_container.js';
export { archiveWriter, readArchive, type ArchiveSink } from './format/format.js';
export { backupName, moveHold, scheduledBases, whileHeld } from './holds.js';
export { importContainer, type Imported } from './import/import_container.js';
export type { ImportOptions } from './import/importer.js';
export { MoreRedundancy, type Uncarried } from './import/more_redundancy.js';
export { dropSnapshot, rollbackContainer } from './import/rewrite.js';
export { commonSnapshot, idInName, snapshotId } from './lineage.js';
export type { ArchiveRecord, ChainLink, ContainerRecord, EndRecord, Progress, RecordSink, Totals } from './records.js';
