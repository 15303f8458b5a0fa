/** Describes a turn that failed or was stopped, for people and for the models of later turns. */
import { openJournalOf } from '../../../client/task/effects';
import { isTrusted, isTrustedAgent } from '../../../core/task/find-authors';
import { callersOf, callsOf } from '../../../core/delegation/call-tree';
import type { FailureInfo } from '../../../core/errors/failures';
import type { Step } from '../../../core/task/plan';
import { type TaskState, actorOf, stepState } from '../../../core/event-log/state';
import { type MessagePart, joinTexts, markUndone } from '../../../core/thread/message';
import { RESULT_BYTES, truncateBytes } from '../../../models/tools/cut-bytes';
import { isRefusedAnswer } from '../../../models/loop/read-answer';
import { HIDDEN_MESSAGE } from '../../../models/thread/refused-content';
import type { TurnDependencies } from './dependencies';
import { readShownParts, toMessageParts } from './streamed-parts';
import { describeEffects } from '../client/turn-effects';
import { type EndedTask, type TurnReport, keptHandoff } from './turn-report';
import { formatAccount } from '../../../core/delegation/account';
import { listWorkOfTask } from '../../../core/delegation/task-work';
import { readAccount } from '../../../storage/calls/read-account';
import { holdsUntrusted } from '../../../util/untrusted';
import { readAsked } from './asked-message';
import { wording } from '../../../util/wording';

export async function reportFailure(ended: EndedTask, dependencies: TurnDependencies): Promise<TurnReport> {
  const { turn, start, task } = ended;
  const failure = failureOf(task);
  const agent = start.task.plan?.steps[0]?.agent ?? start.agent;
  const speaking = listSpeakingSteps(task);
  const refusals = speaking
    .map(({ id }) => stepState(task, id))
    .flatMap((step) =>
      step.kind === 'failed' && step.failure.type === 'ModelRefused' ? [step.failure] : [],
    );
  const overflowed = refusals.some(({ message }) => message.includes('context window'));
  const shown = await readShownParts(turn, { parts: [], failure }, dependencies);
  const streamed = toMessageParts(shown ?? []);
  const parts = markUndone(
    streamed,
    (await describeEffects(task, streamed, dependencies.artifacts)).undoneCalls,
  );
  const half = failure.type === 'Cancelled' ? truncateBytes(joinTexts(parts), RESULT_BYTES).trim() : '';
  const isUntrusted = await hasReadUntrusted(task, speaking, parts, dependencies);
  const note = wording(await failureNote(task, failure, half !== '', dependencies), {
    outcome: 'unanswered',
  });
  const asked = refusals.some(isRefusedAnswer)
    ? HIDDEN_MESSAGE
    : await readAsked(ended, overflowed, dependencies);
  const keepsUntrusted = (isUntrusted && half !== '') || holdsUntrusted(JSON.stringify(asked));
  const messages = [asked, { role: 'assistant', content: half === '' ? note : `${half}\n\n${note}` }];
  return {
    outcome: { failure },
    answer: { id: turn, role: 'assistant', turn, text: joinTexts(parts), parts, agent, failure },
    shown,
    exchange: [{ agent, messages }],
    handoff: task.plan === undefined && task.phase.kind === 'failed' ? undefined : keptHandoff(start),
    ...(overflowed ? { overflowed } : refusals.length > 0 ? { isRefused: true } : {}),
    ...(isUntrusted ? { failedUntrusted: true } : {}),
    ...(keepsUntrusted ? { untrusted: true } : {}),
  };
}

/** Returns the first step, and those that have got its conversation by a handoff. */
export function listSpeakingSteps(task: TaskState): Step[] {
  return (task.plan?.steps ?? []).filter((step) =>
    [step, ...callersOf(task, step.id)].every(({ call, conversation }) => !call || conversation),
  );
}

/** Describes a turn whose answer or calls the store has lost, so that its thread can continue. */
export async function reportLoss(
  ended: EndedTask,
  { type, message }: Pick<FailureInfo, 'type' | 'message'>,
  dependencies: TurnDependencies,
): Promise<TurnReport> {
  const { turn, start } = ended;
  const { agent } = start;
  const failure = { type, message };
  const note = wording(
    '[The answer to this message was lost. Its calls may have run, so check their effects before you repeat them.]',
    { outcome: 'lost' },
  );
  const messages = [await readAsked(ended, false, dependencies), { role: 'assistant', content: note }];
  return {
    outcome: { failure },
    answer: { id: turn, role: 'assistant', turn, text: '', parts: [], agent, failure },
    shown: undefined,
    exchange: [{ agent, messages }],
    handoff: keptHandoff(start),
  };
}

function failureOf({ phase }: TaskState): FailureInfo {
  if ('failure' in phase) return { type: phase.failure.type, message: phase.failure.message };
  return phase.kind === 'cancelled'
    ? { type: 'Cancelled', message: 'The task was cancelled' }
    : { type: 'Terminated', message: 'The task was terminated' };
}

/** Returns true unless the text and the calls of the speaking agents are known to depend on trusted text only. */
export async function hasReadUntrusted(
  task: TaskState,
  speaking: readonly Step[],
  parts: readonly MessagePart[],
  { artifacts }: TurnDependencies,
): Promise<boolean> {
  const trusted = new Set<string>();
  for (const step of speaking) {
    const { begun } = await openJournalOf(task, step, artifacts);
    const { trust } = begun.findLast(({ transcript }) => transcript)?.transcript ?? {};
    if (trust === undefined ? !isTrustedAgent(task, actorOf(task, step)) : trust.read || trust.nextFromAgents)
      return true;
    for (const { name, use } of begun) if (use?.trusted) trusted.add(name);
  }
  // The transcript does not have the results after its last call, nor those of the provider's own tools.
  const calls = speaking.flatMap(({ id }) => callsOf(task, id));
  const isTrustedDelegate = (name: string): boolean =>
    isTrustedAgent(task, name) &&
    calls.every((call) => actorOf(task, call) !== name || isTrusted(task, call, false));
  return parts.some(
    (part) =>
      part.type === 'tool' && 'output' in part && !trusted.has(part.tool) && !isTrustedDelegate(part.tool),
  );
}

/** Returns what the model must know about a failed turn. The failure's message is left out, because it may be untrusted. */
async function failureNote(
  task: TaskState,
  { type }: FailureInfo,
  hasText: boolean,
  { artifacts }: TurnDependencies,
): Promise<string> {
  const refused = (task.plan?.steps ?? []).filter(({ id }) => {
    const state = stepState(task, id);
    return 'failure' in state && state.failure?.type === 'ApprovalRefused';
  });
  const names = new Set(refused.map((step) => actorOf(task, step)));
  const sentences = [
    hasText ? 'This answer was stopped here.' : `This turn ended without an answer (${type}).`,
    ...(names.size === 0 ? [] : [`A person refused these calls: ${[...names].join(', ')}.`]),
    ...formatAccount(await readAccount(listWorkOfTask(task), artifacts)),
    'Do not assume that the request was carried out.',
  ];
  return `[${sentences.join(' ')}]`;
}
