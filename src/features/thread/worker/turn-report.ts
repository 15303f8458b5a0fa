/** Describes an ended turn for people and for the models of later turns. */
import { readStepCalls } from '../../../client/task/step-calls';
import { mapConcurrently } from '../../../util/map-concurrently';
import { idempotencyKey } from '../../../core/envelope';
import type { FailureInfo } from '../../../core/failures';
import { isRecord } from '../../../core/json';
import { omitUndefined } from '../../../core/omit-undefined';
import { oneLine, truncate } from '../../../core/one-line';
import type { Stored } from '../../../core/stored';
import type { Step } from '../../../core/task/plan';
import { type TaskState, actorOf, planStep, rootOfStep, stepState } from '../../../core/task/state';
import type { MessagePart, ThreadMessage } from '../../../core/thread/message';
import type {
  Exchange,
  Handoff,
  Passage,
  SentText,
  StartedTurn,
  TurnOutcome,
} from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { userMessage } from '../../../core/thread/user-message';
import { RESULT_BYTES, truncateBytes } from '../../../models/cut-bytes';
import { earlierParts } from '../../../models/thread/earlier-parts';
import { load } from '../../../storage/stored-values';
import type { SaidInTurn } from '../../../storage/thread/said-texts';
import type { TurnRecords } from '../../../storage/thread/thread-store';
import type { TurnDependencies } from './dependencies';
import { untrusted } from '../../../util/untrusted';

interface EndedTask {
  readonly turn: string;
  readonly start: StartedTurn;
  readonly sent: SentText;
  /** The texts from `turn.say` that a model has read. */
  readonly said: readonly SaidInTurn[];
  readonly task: TaskState;
  readonly records: TurnRecords;
}

export interface TurnReport {
  readonly outcome: TurnOutcome;
  readonly answer: ThreadMessage;
  readonly exchange: Exchange;
  /** The handoff that applies to the next turn. */
  readonly handoff?: Handoff | undefined;
  readonly untrusted?: true;
  readonly overflowed?: true;
}

const FAILED_TEXT_MAXIMUM_LENGTH = 4000;
const READS_AT_ONCE = 8;

export function reportTurn(ended: EndedTask, dependencies: TurnDependencies): Promise<TurnReport> {
  const { task } = ended;
  const step = stepState(task, ANSWER_STEP);
  return task.phase.kind === 'completed' && step.kind === 'completed'
    ? reportAnswer(ended, step.output, dependencies)
    : reportFailure(ended, dependencies);
}

async function reportAnswer(
  { turn, start, sent, said, task, records }: EndedTask,
  output: Stored,
  { artifacts, agents }: TurnDependencies,
): Promise<TurnReport> {
  const value = await load(artifacts, output);
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  const steps = speakingSteps(task, planStep(task, ANSWER_STEP));
  const exchange: Passage[] = [];
  let isUntrusted = false;
  for (const step of steps) {
    const agent = actorOf(task, step);
    const action = idempotencyKey({ root: rootOfStep(task, step.id), step: step.id, kind: 'act' });
    const reply = await records.lastReply(action, agent);
    const isTrusted = reply === undefined ? agents.get(agent)?.trusted === true : !reply.untrusted;
    isUntrusted ||= !isTrusted;
    if (reply !== undefined) {
      exchange.push({ agent, messages: reply.messages });
      continue;
    }
    const asked = exchange.length === 0 ? [{ role: 'user', content: userMessage(turn, sent).parts }] : [];
    const short = truncateBytes(text, RESULT_BYTES).trim() || '(no text)';
    const content = isTrusted ? short : untrusted(`agent ${agent}`, short);
    exchange.push({ agent, messages: [...asked, { role: 'assistant', content }] });
  }
  const parts: MessagePart[] = [
    ...exchange.flatMap(({ messages }) =>
      earlierParts(
        messages,
        said.map((one) => one.text),
      ),
    ),
    { type: 'text', text },
  ];
  const whole = parts.flatMap((part) => (part.type === 'text' ? [part.text] : [])).join('\n\n');
  const last = steps.length > 1 ? steps.at(-1) : undefined;
  return {
    outcome: { output },
    answer: {
      id: turn,
      role: 'assistant',
      turn,
      text: whole,
      parts,
      ...omitUndefined({ agent: exchange.at(-1)?.agent }),
    },
    exchange,
    handoff:
      last?.agent === undefined
        ? keptHandoff(start)
        : { from: start.agent, to: last.agent, input: last.storedInput ?? { value: last.input ?? null } },
    ...(isUntrusted ? { untrusted: true } : {}),
  };
}

/** Returns `step` and the steps to which it has handed the conversation, in order. */
function speakingSteps(task: TaskState, step: Step | undefined): Step[] {
  if (step === undefined) return [];
  const next = task.plan?.steps.findLast(
    ({ id, call, conversation }) =>
      call?.by === step.id &&
      !call.spare &&
      conversation !== undefined &&
      stepState(task, id).kind === 'completed',
  );
  return [step, ...speakingSteps(task, next)];
}

/** A message for another agent ends a handoff. */
function keptHandoff({ agent, state: { handoff } }: StartedTurn): Handoff | undefined {
  return handoff?.from === agent ? handoff : undefined;
}

async function reportFailure(ended: EndedTask, dependencies: TurnDependencies): Promise<TurnReport> {
  const { turn, start, sent, said, task } = ended;
  const failure = failureOf(task);
  const agent = start.task.plan?.steps[0]?.agent ?? start.agent;
  const causes = Object.values(task.steps).flatMap((step) => (step.kind === 'failed' ? [step.failure] : []));
  const refusals = causes.filter(({ type }) => type === 'ModelRefused');
  // A provider that refuses this message or its files would refuse each later prompt that contains them.
  const names = sent.files.map(({ name }) => `[file ${oneLine(name, 100)}]`);
  const asked =
    refusals.length > 0
      ? '[A message that could not be processed]'
      : [...[sent, ...said].map(({ text }) => truncate(text, FAILED_TEXT_MAXIMUM_LENGTH)), ...names].join(
          '\n',
        );
  const messages = [
    { role: 'user', content: asked },
    { role: 'assistant', content: await failureNote(task, failure, dependencies) },
  ];
  return {
    outcome: { failure },
    answer: { id: turn, role: 'assistant', turn, text: '', parts: [], agent, failure },
    exchange: [{ agent, messages }],
    handoff: task.plan === undefined && task.phase.kind === 'failed' ? undefined : keptHandoff(start),
    ...(refusals.some(({ message }) => message.includes('context window')) ? { overflowed: true } : {}),
  };
}

function failureOf({ phase }: TaskState): FailureInfo {
  if ('failure' in phase) return { type: phase.failure.type, message: phase.failure.message };
  return phase.kind === 'cancelled'
    ? { type: 'Cancelled', message: 'The task was cancelled' }
    : { type: 'Terminated', message: 'The task was terminated' };
}

/** Returns what the model must know about a failed turn. The failure's message is left out, because it may be untrusted. */
async function failureNote(
  task: TaskState,
  { type }: FailureInfo,
  { artifacts }: TurnDependencies,
): Promise<string> {
  const steps = task.plan?.steps ?? [];
  const undone = new Set(task.compensations?.filter(({ kind }) => kind === 'undone').map(({ step }) => step));
  const remaining = await mapConcurrently(
    steps.filter(({ id }) => !undone.has(id)),
    READS_AT_ONCE,
    async (step) => {
      if (stepState(task, step.id).kind === 'completed') return [actorOf(task, step)];
      const calls = await readStepCalls(task, step.id, artifacts);
      // Names with a colon are records of Cadre, such as the result of a `prompt` function.
      const tools = calls.filter(({ kind, name }) => kind === 'tool' && !name.includes(':'));
      return tools.filter(({ result }) => isRecord(result) && 'output' in result).map(({ name }) => name);
    },
  );
  const refused = steps.filter(({ id }) => {
    const state = stepState(task, id);
    return 'failure' in state && state.failure?.type === 'ApprovalRefused';
  });
  const list = (label: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`${label}: ${[...new Set(names)].join(', ')}.`];
  const sentences = [
    `This turn ended without an answer (${type}).`,
    ...list(
      'A person refused these calls',
      refused.map((step) => actorOf(task, step)),
    ),
    ...list(
      'These calls were undone and have no effect',
      steps.filter(({ id }) => undone.has(id)).map((step) => actorOf(task, step)),
    ),
    ...list(
      'These calls ran, so check their effects before you rely on them or repeat them',
      remaining.flat(),
    ),
    'Do not assume that the request was carried out.',
  ];
  return `[${sentences.join(' ')}]`;
}
