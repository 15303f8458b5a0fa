/** The workflows that Cadre's workers register. In your own workflow module, export them next to yours. */
export {
  agent,
  breaker,
  budget,
  election,
  lock,
  sweep as cadreSweep,
  thread as cadreThread,
} from './versions';
export { cadreBatch } from '../features/batch/workflow/batch';
export { cadreHook } from './hooks/hook';
export { saga } from './saga/saga';
export { task } from './task/task';
export { Saga } from './saga/saga-api';
export type {
  CompensationContext,
  SagaCompensation,
  SagaStep,
  /** @deprecated Use `SagaCompensation`. */
  SagaCompensation as OwnCompensation,
  /** @deprecated Use `SagaStep`. */
  SagaStep as OwnStep,
  /** @deprecated Use `CompensationContext`. */
  CompensationContext as OwnUndo,
} from './saga/saga-step';
