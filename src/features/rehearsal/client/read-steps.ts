/** Reads the stored answers and verdicts of a rehearsal, and compares them step by step. */
import type { ModelUsage } from '../../../core/budget/usage';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { Score } from '../../evaluation/client/score-of';
import type { NotRehearsed, RehearsedCall } from '../call/types';
import { type AnswerStore, READS_AT_ONCE } from './answer-store';
import { isText, listLeaves, mayHoldText, nameField } from './changed-fields';
import { compareAnswers } from './compare-answers';
import { type ScoredDifference, listQuestions } from './excuse-differences';
import { OUTPUT, readOutput } from './read-output';
import type { PlannedCall, RehearsalPlan } from './rehearsal-records';

export interface ComparedCall {
  readonly kind: 'compared';
  readonly differences: readonly ScoredDifference[];
  readonly hasToolCalls: boolean;
  /** The fields of both structured outputs. */
  readonly outputFields: readonly string[];
  /** The fields of the tool inputs and outputs that hold a text. */
  readonly textFields: readonly string[];
  readonly usesLocalSettings: boolean;
  readonly untried: readonly string[];
  readonly recordedUsage: ModelUsage | undefined;
}

type Uncompared =
  NotRehearsed | { readonly kind: 'pending' } | { readonly kind: 'failed'; readonly message: string };

export type CallState = PlannedCall & (Uncompared | ComparedCall);

interface ScoredCall extends RehearsedCall {
  /** The keys are the names of the records. */
  readonly verdicts: ReadonlyMap<string, Score>;
}

const DELETED: NotRehearsed = {
  kind: 'notRehearsed',
  reason: 'dataMissing',
  message: 'The task or thread was deleted',
};

export async function readSteps(store: AnswerStore, plan: RehearsalPlan): Promise<CallState[]> {
  const steps = new Map<string, PlannedCall[]>();
  for (const call of plan.calls) {
    const key = JSON.stringify([call.ref.task, call.ref.step, call.ref.agent, call.baseline]);
    steps.set(key, [...(steps.get(key) ?? []), call]);
  }
  return (
    await mapConcurrently([...steps.values()], READS_AT_ONCE, (calls) => readStep(store, plan, calls))
  ).flat();
}

async function readStep(
  store: AnswerStore,
  plan: RehearsalPlan,
  calls: readonly PlannedCall[],
): Promise<CallState[]> {
  const read: { call: PlannedCall; state: Uncompared | ScoredCall }[] = [];
  for (const call of calls) read.push({ call, state: await readCall(store, plan, call) });
  const answered = read.flatMap(({ state }) => (state.kind === 'rehearsed' ? [state] : []));
  const compared = compareAnswers(answered);
  return read.map(({ call, state }): CallState => {
    if (state.kind !== 'rehearsed') return { ...call, ...state };
    const differences = (compared[answered.indexOf(state)] ?? []).map((one) => {
      const verdict = one.question && state.verdicts.get(one.question.record);
      return { ...one, ref: call.ref, ...(verdict && { verdict }) };
    });
    return { ...call, kind: 'compared', differences, ...describeAnswers(state) };
  });
}

async function readCall(
  store: AnswerStore,
  plan: RehearsalPlan,
  call: PlannedCall,
): Promise<Uncompared | ScoredCall> {
  if (!(await store.hasSource(call))) return DELETED;
  const outcome = await store.read(call, 'outcome');
  if (outcome === undefined) return readUnfinished(store, call);
  if (outcome.kind === 'notRehearsed') return outcome;
  const verdicts = new Map<string, Score>();
  for (const { record } of listQuestions(outcome, plan)) {
    const verdict = await store.read(call, record);
    if (verdict === undefined) return readUnfinished(store, call);
    verdicts.set(record, verdict);
  }
  return { ...outcome, verdicts };
}

async function readUnfinished(store: AnswerStore, call: PlannedCall): Promise<Uncompared> {
  const message = await store.read(call, 'failure');
  return message === undefined ? { kind: 'pending' } : { kind: 'failed', message };
}

function describeAnswers(outcome: RehearsedCall): Omit<ComparedCall, 'kind' | 'differences'> {
  const { recorded, answer, context, usesLocalSettings = false, untried = [] } = outcome;
  const toolCalls = [...recorded.toolCalls, ...answer.toolCalls];
  const inputs = toolCalls.flatMap(({ name, input }) => listLeaves(input, [name]));
  const outputs = [recorded, answer].flatMap((one) => listLeaves(readOutput(one) ?? {}, [OUTPUT]));
  const texts = [...inputs, ...outputs].filter(
    ({ path, value }) => isText(value) && mayHoldText(path, context?.fixedFields ?? []),
  );
  return {
    hasToolCalls: toolCalls.length > 0,
    outputFields: [...new Set(outputs.map(({ path }) => nameField(path)))],
    textFields: [...new Set(texts.map(({ path }) => nameField(path)))],
    usesLocalSettings,
    untried,
    recordedUsage: recorded.usage,
  };
}
