/** The knowledge of a step while workers of earlier releases may continue its task. */
import type { LearnedStep, StepChanges } from '../../core/task/step-changes';
import { usesEarlierLayout } from '../../storage/compat/earlier-layout';
import { type RecordedView, StepKnowledge, type StepKnowledgeOptions } from '../crdt/step-knowledge';

export function createStepKnowledge(options: StepKnowledgeOptions): StepKnowledge {
  return usesEarlierView() ? new EarlierStepKnowledge(options) : new StepKnowledge(options);
}

/** Workers of 0.6.0 need only this view. The earlier layout would also reopen their closed budgets without the usage. */
function usesEarlierView(): boolean {
  return process.env['CADRE_EARLIER_KNOWLEDGE'] === '1' || usesEarlierLayout();
}

class EarlierStepKnowledge extends StepKnowledge {
  /** Those workers could not repeat the reads of a later round. */
  override get sharesWithCalls(): boolean {
    return false;
  }

  /** Those workers must find the same view in the record. They read neither causes nor a stored list. */
  protected override storeView(learned: readonly LearnedStep[]): Promise<RecordedView> {
    return Promise.resolve({ learned });
  }

  /** Those workers need the whole list in each step. */
  protected override async linkTo(learned: readonly LearnedStep[]): Promise<Pick<StepChanges, 'earlier'>> {
    return { earlier: await this.steps.list(learned, 0) };
  }
}
