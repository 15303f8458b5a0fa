/** Describes a completed turn for people and for the models of later turns. */
import { idempotencyKey } from '../../../core/attempt/envelope';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { Stored } from '../../../core/values/stored';
import { isTrustedAgent } from '../../../core/task/find-authors';
import type { Step } from '../../../core/task/plan';
import { type TaskState, actorOf, planStep, rootOfStep, stepState } from '../../../core/event-log/state';
import { type MessagePart, type ThreadMessage, joinTexts, markUndone } from '../../../core/thread/message';
import type {
  Exchange,
  Handoff,
  Passage,
  Reply,
  SentText,
  StartedTurn,
  TurnOutcome,
} from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { findSender, toModelContent } from '../../../core/thread/user-message';
import { RESULT_BYTES, truncateBytes } from '../../../models/tools/cut-bytes';
import { earlierParts } from '../../../models/thread/earlier-parts';
import { load } from '../../../storage/stored-values';
import type { SaidInTurn } from '../../../storage/thread/said-texts';
import type { TurnRecords } from '../../../storage/thread/thread-store';
import { joinApprovedCalls } from './approved-calls';
import type { TurnDependencies } from './dependencies';
import { finishShownParts, readShownParts } from './streamed-parts';
import { chooseUnfinishedNote } from './unfinished-note';
import type { UiPart } from '../../../core/streams/ui-part';
import { untrusted } from '../../../util/untrusted';
import { describeEffects } from '../client/turn-effects';
import { type StoredFolder, isWithWorkspace } from '../../../core/values/stored-folder';
import type { ArtifactStore } from '../../../storage/artifact-store';

export interface EndedTask {
  readonly turn: string;
  readonly start: StartedTurn;
  readonly sent: SentText;
  /** The texts from `turn.say` that a model has read. */
  readonly said: readonly SaidInTurn[];
  readonly task: TaskState;
}

/** A step that has answered the user. Only a model agent has a reply. */
export interface Speaker {
  readonly step: Step;
  readonly agent: string;
  /** The step's idempotency key. */
  readonly action: string;
  readonly reply: Reply | undefined;
}

export interface TurnReport {
  readonly outcome: TurnOutcome;
  readonly answer: ThreadMessage;
  /** The answer as its page shows it. Absent if it is one text. */
  readonly shown: readonly UiPart[] | undefined;
  readonly exchange: Exchange;
  /** The handoff that applies to the next turn. */
  readonly handoff?: Handoff | undefined;
  /** Present if the turn completed, and one of its agents has a workspace. */
  readonly workspace?: StoredFolder | undefined;
  readonly untrusted?: true | 'receipts';
  readonly untrustedOrigin?: string;
  readonly overflowed?: true;
  /** Present if a provider has refused a request of the turn. */
  readonly isRefused?: true;
  /** Present if the turn failed after it had read untrusted text. */
  readonly failedUntrusted?: true;
}

/** Returns the speakers in their order, or none if the task has not completed. */
export function readSpeakers(task: TaskState, records: TurnRecords): Promise<Speaker[]> {
  const steps = task.phase.kind === 'completed' ? speakingSteps(task, planStep(task, ANSWER_STEP)) : [];
  const read = async (step: Step): Promise<Speaker> => {
    const agent = actorOf(task, step);
    const action = idempotencyKey({ root: rootOfStep(task, step.id), step: step.id, kind: 'act' });
    return { step, agent, action, reply: await records.lastReply(action, agent) };
  };
  return Promise.all(steps.map(read));
}

export async function reportAnswer(
  ended: EndedTask,
  speakers: readonly Speaker[],
  output: Stored,
  dependencies: TurnDependencies,
): Promise<TurnReport> {
  const { turn, start, sent, said, task } = ended;
  const { artifacts, agents } = dependencies;
  const note = chooseUnfinishedNote(ended, agents);
  const value = await load(artifacts, output);
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  const exchange: Passage[] = [];
  let isOneText = typeof value === 'string' && task.plan?.steps.length === 1 && note === undefined;
  let stopReason: ThreadMessage['stopReason'];
  let isUntrusted = false;
  let hasOnlyReceipts = true;
  let untrustedOrigin: string | undefined;
  let workspace: StoredFolder | undefined;
  for (const { step, agent, reply } of speakers) {
    const isTrusted = reply === undefined ? isTrustedAgent(task, agent) : !reply.untrusted;
    stopReason = reply?.stopReason;
    isOneText &&= reply?.isOneText === true && stopReason === undefined;
    isUntrusted ||= !isTrusted;
    hasOnlyReceipts &&= isTrusted || reply?.untrusted === 'receipts';
    untrustedOrigin ??= reply?.untrustedOrigin;
    workspace = (reply ? reply.workspace : await readReturnedFolder(task, step, artifacts)) ?? workspace;
    if (reply !== undefined) {
      exchange.push({ agent, messages: reply.messages });
      continue;
    }
    const asked =
      exchange.length === 0
        ? [{ role: 'user', content: toModelContent(sent), writtenBy: findSender(sent) }]
        : [];
    const short = truncateBytes(text, RESULT_BYTES).trim() || '(no text)';
    const content = isTrusted ? short : untrusted(`agent ${agent}`, short);
    exchange.push({ agent, messages: [...asked, { role: 'assistant', content }] });
  }
  const parts: MessagePart[] = exchange.flatMap(({ messages }) =>
    earlierParts(
      joinApprovedCalls(messages),
      said.map((one) => one.text),
    ),
  );
  // The text of a step that `stopWhen` has ended is already there, before its calls.
  if (stopReason === undefined) parts.push({ type: 'text', text });
  if (note !== undefined) parts.push({ type: 'text', text: note });
  const unfinished = note === undefined ? undefined : (true as const);
  const { undoneCalls = [] } = task.compensations ? await describeEffects(task, parts, artifacts) : {};
  const recorded = { parts, ...omitUndefined({ stopReason, unfinished }) };
  // Another step, or an agent that had the step before, may have shown more.
  const isAlone = task.plan?.steps.length === 1 && speakers[0]?.agent === start.task.plan?.steps[0]?.agent;
  const groups = isAlone && !task.failures?.length ? speakers[0]?.reply?.groups : undefined;
  return {
    outcome: { output, ...omitUndefined({ note }) },
    answer: {
      id: turn,
      role: 'assistant',
      turn,
      text: joinTexts(parts),
      parts: markUndone(parts, undoneCalls),
      ...omitUndefined({
        agent: exchange.at(-1)?.agent,
        stopReason,
        unfinished,
        finishReason: speakers.at(-1)?.reply?.finishReason,
      }),
    },
    shown: isOneText
      ? undefined
      : groups
        ? finishShownParts(groups, recorded)
        : await readShownParts(turn, recorded, dependencies),
    exchange,
    workspace,
    handoff: chooseHandoff(start, speakers),
    ...(isUntrusted && { untrusted: hasOnlyReceipts ? 'receipts' : true }),
    ...omitUndefined({ untrustedOrigin }),
  };
}

/** An agent without a model returns the workspace that was handed to it in its output. */
async function readReturnedFolder(
  task: TaskState,
  step: Step,
  artifacts: ArtifactStore,
): Promise<StoredFolder | undefined> {
  const state = stepState(task, step.id);
  const output = step.workspace && state.kind === 'completed' && (await load(artifacts, state.output));
  return isWithWorkspace(output) ? output.workspace : undefined;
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

/** Returns the handoff that applies to the next turn. */
export function chooseHandoff(start: StartedTurn, speakers: readonly Speaker[]): Handoff | undefined {
  const last = speakers.length > 1 ? speakers.at(-1)?.step : undefined;
  if (last?.agent === undefined) return keptHandoff(start);
  return { from: start.agent, to: last.agent, input: last.storedInput ?? { value: last.input ?? null } };
}

/** A message for another agent ends a handoff. */
export function keptHandoff({ agent, state: { handoff } }: StartedTurn): Handoff | undefined {
  return handoff?.from === agent ? handoff : undefined;
}
