/**
 * Describes a dismissed turn for people and for the models of later turns. No agent runs, so those models get the
 * conversation up to the last call of the model, and then a note on the calls that followed.
 */
import { openJournalOf } from '../../../client/task/effects';
import { canonicalJson } from '../../../core/values/json';
import { truncate } from '../../../core/text/one-line';
import type { Step } from '../../../core/task/plan';
import type { TaskState } from '../../../core/event-log/state';
import { DISMISSED_TURN } from '../../../core/thread/dismissal';
import {
  type MessagePart,
  type ToolPart,
  UNFINISHED_TOOL,
  joinTexts,
  markUndone,
} from '../../../core/thread/message';
import type { ChatMessage } from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { RESULT_BYTES, truncateBytes } from '../../../models/tools/cut-bytes';
import { earlierParts } from '../../../models/thread/earlier-parts';
import { withoutOpenCalls } from '../../../models/tools/provider-tools';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { adoptFiles } from '../../../storage/store-file';
import { conversationAt } from '../../../storage/transcript/entries';
import { TranscriptReader, listChanges } from '../../../storage/transcript/read-transcript';
import { attributeOpening, joinMessages } from '../../../storage/transcript/view';
import { readWorkingVersion } from '../../workspace/client/turn-workspace';
import { describeEffects } from '../client/turn-effects';
import type { TurnDependencies } from './dependencies';
import { DismissedCalls, formatRefusal } from './dismissed-calls';
import { readAsked } from './asked-message';
import { hasReadUntrusted, listSpeakingSteps } from './failure-report';
import { readShownParts, toMessageParts } from './streamed-parts';
import { type EndedTask, type Speaker, type TurnReport, chooseHandoff } from './turn-report';
import { formatAccount } from '../../../core/delegation/account';
import { listWorkOfTask } from '../../../core/delegation/task-work';
import { readAccount } from '../../../storage/calls/read-account';
import { wording } from '../../../util/wording';

const INPUT_MAXIMUM_LENGTH = 500;

export async function reportDismissal(
  ended: EndedTask,
  speakers: readonly Speaker[],
  dependencies: TurnDependencies,
): Promise<TurnReport> {
  const { turn, start, task } = ended;
  const { artifacts } = dependencies;
  const failure = DISMISSED_TURN;
  const { step, agent } = speakers.at(-1) as Speaker;
  // An agent that has handed the conversation over has recorded its whole passage.
  const handed = speakers
    .slice(0, -1)
    .flatMap((one) => (one.reply ? [{ agent: one.agent, messages: one.reply.messages }] : []));
  const speaking = listSpeakingSteps(task);
  const shown = await readShownParts(
    turn,
    { parts: [], failure },
    dependencies,
    new DismissedCalls(task, artifacts),
  );
  const streamed = toMessageParts(shown ?? []);
  const parts = markUndone(streamed, (await describeEffects(task, streamed, artifacts)).undoneCalls);
  const recorded = await readConversation(task, step, artifacts);
  const asked = handed.length === 0 ? [await readAsked(ended, false, dependencies)] : [];
  const messages = recorded ?? asked;
  const handedParts = handed.flatMap((passage) => earlierParts(passage.messages, []));
  const ownParts = withoutKnown(parts, handedParts);
  const later = withoutKnown(ownParts, earlierParts(messages, []));
  const text = truncateBytes(joinTexts(later), RESULT_BYTES);
  const content =
    `${text}\n\n${wording(await makeNote(task, later, artifacts), { outcome: 'dismissed' })}`.trim();
  const isUntrusted =
    speakers.some(({ reply }) => reply?.untrusted) ||
    (await hasReadUntrusted(task, speaking, ownParts, dependencies));
  const workspace = await readWorkingVersion(artifacts, task);
  await adoptFiles(artifacts, workspace);
  return {
    outcome: { failure },
    answer: { id: turn, role: 'assistant', turn, text: joinTexts(parts), parts, agent, failure },
    shown,
    exchange: [...handed, { agent, messages: [...messages, { role: 'assistant', content }] }],
    handoff: chooseHandoff(start, speakers),
    workspace,
    ...(isUntrusted && { untrusted: true }),
  };
}

/** Returns the messages of the step's last model call. Undefined if it has none, or a provider's call is open in them. */
async function readConversation(
  task: TaskState,
  step: Step,
  artifacts: ArtifactStore,
): Promise<ChatMessage[] | undefined> {
  const journal = await openJournalOf(task, step, artifacts);
  const place = journal.begun.findLast(({ transcript }) => transcript)?.place;
  if (place === undefined) return undefined;
  const changes = listChanges(journal.begun, conversationAt(place));
  const stored = await new TranscriptReader(journal, artifacts).readMessages(changes);
  const view = changes.findLast((change) => change.view)?.view;
  const all = view === undefined ? stored : attributeOpening(view, stored);
  // After a handoff, the opening repeats the conversation that the thread already has.
  const opening = step.id === ANSWER_STEP ? 0 : view?.opening;
  const messages = joinMessages(all.slice(opening));
  return canonicalJson(withoutOpenCalls(messages)) === canonicalJson(messages) ? messages : undefined;
}

/** Removes one of `parts` for each of `known`. */
function withoutKnown(parts: readonly MessagePart[], known: readonly MessagePart[]): MessagePart[] {
  const identify = (part: MessagePart): string =>
    part.type === 'tool' ? `${part.tool} ${part.toolCallId}` : joinTexts([part]);
  const rest = [...parts];
  for (const part of known) {
    const index = rest.findIndex((one) => identify(one) === identify(part));
    if (index >= 0) rest.splice(index, 1);
  }
  return rest;
}

/** The note has no outputs and no errors, because only the agent knows how much of them its model may read. */
async function makeNote(
  task: TaskState,
  later: readonly MessagePart[],
  artifacts: ArtifactStore,
): Promise<string> {
  const sentences = [
    'This turn was ended while it waited for an approval or the browser. All waiting calls were refused.',
    ...later.filter((part) => part.type === 'tool').map(describeCall),
    ...formatAccount(await readAccount(listWorkOfTask(task), artifacts)),
  ];
  return `[${sentences.join(' ')}]`;
}

function describeCall({ tool, input, error, undone }: ToolPart): string {
  const call = `${tool}(${truncate(JSON.stringify(input), INPUT_MAXIMUM_LENGTH)})`;
  if (error === undefined) return undone ? `${call} has no effect.` : `${call} ran.`;
  if (error === formatRefusal(tool)) return `${call} was refused.`;
  if (error === UNFINISHED_TOOL) return `${call} did not finish, and may have had effects.`;
  return `${call} failed or was refused.`;
}
