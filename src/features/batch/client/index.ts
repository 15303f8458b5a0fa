export { BatchHandle, type BatchStatus, type FailedRow, type RowResult } from './batch-handle';
export type { HalfDoneRow } from './batch-reader';
export type { BatchOptions } from './batch-options';
export type { PausedBatch } from './batch-pause';
export type { BatchStart } from './batch-start';
export { openBatch, startBatch } from './start-batch';
export type { UndoReport } from './undo-report';
