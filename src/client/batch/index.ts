export { BatchHandle, type BatchStatus, type FailedRow, type RowResult } from './batch-handle';
export type { HalfDoneRow } from './batch-reader';
export { type BatchOptions, openBatch, startBatch } from './start-batch';
export type { UndoReport } from './undo-report';
