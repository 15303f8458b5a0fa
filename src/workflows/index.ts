/** The workflows that Cadre's workers register. In your own workflow module, export them next to yours. */
export {
  agent,
  breaker,
  budget,
  election,
  lock,
  sweep as cadreSweep,
} from './versions';
export { thread as cadreThread } from '../features/thread/workflow/earlier-queue/thread-workflow';
export { cadreNextTurn } from '../features/thread/workflow/next-turn';
export { cadreBatch } from '../features/batch/workflow/batch';
export { cadreQueue } from '../features/queue/workflow/queue';
export { cadreMap } from '../features/map/workflow/map';
export { cadreThrottle } from '../features/throttle/workflow/throttle';
export { cadreUndoBatch } from '../features/undo/workflow/undo-batch';
export { cadreUndoSelection } from '../features/undo/workflow/undo-selection';
export { cadreHook } from './hooks/hook';
export { saga } from './saga/saga';
export { task } from './task/task';
export { Saga } from './saga/saga-api';
export type {
  CompensationContext,
  SagaCompensation,
  SagaStep,
} from './saga/saga-step';
