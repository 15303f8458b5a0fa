/** The team that runs a rehearsal's batch. A row has only the index of its call, and returns nothing. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { ApplicationFailure } from '@temporalio/common';
import type { AgentContext } from '../../../activities/agent-context';
import { type AnyAgent, defineAgent } from '../../../activities/define-agent';
import { type Task, defineTask } from '../../../activities/tasks/define-task';
import { step } from '../../../activities/tasks/step';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { isAccountTrouble } from '../../../core/errors/outcome';
import { outageOf } from '../../../core/errors/store-outage';
import { type CallSource, rehearseCall } from '../call/rehearse-call';
import type { CallChange } from '../call/types';
import { type AnswerStore, SourceDeleted } from '../client/answer-store';
import { listQuestions } from '../client/excuse-differences';
import type { PlannedCall, RehearsalPlan } from '../client/rehearsal-records';
import type { ScoreText } from './score-text';
import { SourceCalls, ignoreDeletion } from './source-calls';

export interface RehearsalWork {
  readonly plan: RehearsalPlan;
  readonly store: AnswerStore;
  readonly source: CallSource;
  readonly change: CallChange;
  readonly scoreText: ScoreText | undefined;
}

export const REHEARSE_TASK = 'rehearse';

const ANYTHING: StandardSchemaV1 = {
  '~standard': { version: 1, vendor: 'cadre', validate: (value) => ({ value }) },
};
/** These failures stop the batch, and their messages quote no conversation. */
const SETUP_FAILURES = ['BudgetReached', 'ModelKeyMissing', 'ModelUnknown', 'PriceUnknown'];

export function chooseChange({ baseline }: PlannedCall, change: CallChange): CallChange {
  return baseline ? { baseline } : change;
}

export function makePrivateTeam(
  work: RehearsalWork,
  signal?: AbortSignal,
): { agents: AnyAgent[]; tasks: Task[] } {
  const definition = {
    name: REHEARSE_TASK,
    description: 'Sends a recorded model call again',
    input: ANYTHING,
  };
  const agent = defineAgent({
    ...definition,
    output: ANYTHING,
    policy: { startToClose: '15 minutes', retry: { maximumAttempts: 5 } },
    async act(row, context) {
      // This type stops the batch once its running rows have ended.
      if (signal?.aborted) throw new CadreError('ConfigInvalid', 'The rehearsal was interrupted');
      const call = work.plan.calls[(row as { index: number }).index] as PlannedCall;
      try {
        await answerAndScore(work, call, context);
      } catch (error) {
        context.signal.throwIfAborted();
        if (!(error instanceof SourceDeleted)) throw await storeFailure(work.store, call, error);
      }
      return null;
    },
  });
  return { agents: [agent], tasks: [defineTask({ ...definition, plan: (row) => step(agent, row) })] };
}

async function answerAndScore(
  { plan, store, source, change, scoreText }: RehearsalWork,
  call: PlannedCall,
  attempt: AgentContext,
): Promise<void> {
  const calls = new SourceCalls(attempt.calls, store, call);
  const context = { ...attempt, calls };
  await store.checkSource(call);
  let outcome = await store.read(call, 'outcome');
  if (outcome === undefined) {
    const made = await rehearseCall(source, call.ref, chooseChange(call, change), context);
    outcome = await store.write(call, 'outcome', made);
  }
  if (outcome.kind !== 'rehearsed' || scoreText === undefined) return;
  for (const { record, output, expected } of listQuestions(outcome, plan)) {
    if (await store.read(call, record)) continue;
    await store.write(call, record, await scoreText({ input: outcome.input, output, expected }, context));
  }
}

/** Stores the message under the source, because it may quote the conversation. Returns an error without it. */
async function storeFailure(store: AnswerStore, call: PlannedCall, error: unknown): Promise<unknown> {
  const { type, message, final = false } = failureInfo(error);
  if (SETUP_FAILURES.includes(type) || outageOf(error) !== undefined) return error;
  await store.clearFailure(call);
  await store.write(call, 'failure', `${type}: ${message}`).catch(ignoreDeletion);
  if (isAccountTrouble({ type, message }))
    return new CadreError('ConfigInvalid', 'The provider has refused the key, the account or the model');
  return ApplicationFailure.create({
    type,
    message: 'A call has failed',
    nonRetryable: final,
    ...(error instanceof ApplicationFailure &&
      omitUndefined({ nextRetryDelay: error.nextRetryDelay ?? undefined })),
  });
}
