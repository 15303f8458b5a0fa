/** The knowledge of a step while workers of earlier releases may continue its task. */
import type { LearnedStep, StepChanges } from '../../core/task/step-changes';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type RecordedView, StepKnowledge, type StepKnowledgeOptions } from '../crdt/step-knowledge';
import { usesEarlierView } from './earlier-view';

export function createStepKnowledge(options: StepKnowledgeOptions): StepKnowledge {
  return usesEarlierView() ? new EarlierStepKnowledge(options) : new StepKnowledge(options);
}

class EarlierStepKnowledge extends StepKnowledge {
  /** Those workers could not repeat the reads of a later round. */
  override get sharesWithCalls(): boolean {
    return false;
  }

  /** Those workers must find the same view in the record. They read neither causes nor a stored list. */
  protected override storeView(learned: readonly LearnedStep[]): Promise<RecordedView> {
    const savedExecutions = this.options.causes?.earlier?.executions.length;
    return Promise.resolve({ learned, ...omitUndefined({ savedExecutions }) });
  }

  /** Those workers need the whole list in each step. */
  protected override async linkTo(learned: readonly LearnedStep[]): Promise<Pick<StepChanges, 'earlier'>> {
    return { earlier: await this.steps.list(learned, 0) };
  }
}
