/**
 * Finds the message of a turn that has no answer, for the models of later turns. They get it as the agent's `input` and
 * `prompt` have left it, because those may exist to hide a text. The page keeps the original.
 */
import type { ModelMessage } from 'ai';
import { checkInput } from '../../../activities/agent-activity';
import { isModelAgent, recordsAllWork } from '../../../activities/definition/model-agent-mark';
import { openJournalOf } from '../../../client/task/effects';
import { type TaskState, planStep } from '../../../core/event-log/state';
import type { Step } from '../../../core/task/plan';
import { oneLine, truncate } from '../../../core/text/one-line';
import type { Author, ChatMessage, SentText } from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { WITHOUT_TEXT } from '../../../core/thread/user-message';
import { filesIn } from '../../../core/values/stored-file';
import { readChecked } from '../../../models/checked-agent';
import { HIDDEN_MESSAGE } from '../../../models/thread/refused-content';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { listParagraphs } from '../../../storage/transcript/as-text';
import { removeAuthors } from '../../../storage/transcript/authors';
import { TranscriptReader } from '../../../storage/transcript/read-transcript';
import { isCadreError } from '../../../core/errors/failures';
import type { TurnDependencies } from './dependencies';
import type { EndedTask } from './turn-report';

interface Asked extends Pick<SentText, 'text' | 'files'> {
  /** Default: the user. */
  readonly writtenBy?: Author | undefined;
}

interface Opening extends Pick<Asked, 'writtenBy'> {
  readonly messages: readonly ModelMessage[];
}

/** Length to which a message is cut after it has exceeded the context window. */
const OVERFLOWED_TEXT_LENGTH = 4000;

/** Returns the user's messages. The next turn hides them if a provider refuses them again. */
export async function readAsked(
  ended: EndedTask,
  overflowed: boolean,
  dependencies: TurnDependencies,
): Promise<ChatMessage> {
  const text = await readShownText(ended, dependencies);
  const { files, notice } = ended.sent;
  const writtenBy: Author = notice ? 'job' : 'user';
  const asked = text === undefined ? undefined : { text, files, writtenBy };
  return formatAsked(asked, overflowed, ended.said);
}

/** Returns undefined if it is not known how the agent would change the text. */
async function readShownText(
  { start, sent, task }: EndedTask,
  { agents, artifacts }: TurnDependencies,
): Promise<string | undefined> {
  // The agent reads such a message as it was sent.
  if (start.keepsInput) return sent.text;
  const step = planStep(task, ANSWER_STEP);
  const recorded = step && (await readPrompted(task, step, artifacts));
  if (recorded !== undefined) return recorded.text;
  const agent = agents.get(start.task.plan?.steps[0]?.agent ?? start.agent);
  if (agent === undefined || readChecked(agent)?.definition.prompt !== undefined) return undefined;
  if (!isModelAgent(agent)) return sent.text;
  // A user's function around `act` may change the text too.
  if (!recordsAllWork(agent)) return undefined;
  return checkInput(agent, sent.text).then(
    (input) => (typeof input === 'string' ? input : sent.text),
    () => undefined,
  );
}

/** Returns the user's part of the recorded prompt of the step's first agent. Undefined if it has none. */
export async function readPrompted(
  task: TaskState,
  step: Step,
  artifacts: ArtifactStore,
): Promise<Asked | undefined> {
  const opening = await readOpening(task, step, artifacts).catch((error: unknown) => {
    if (isCadreError(error) && error.type === 'ArtifactMissing') return undefined;
    throw error;
  });
  if (opening === undefined) return undefined;
  const { messages: all, writtenBy } = opening;
  // A prompt may begin with examples, and may end with the start of an answer.
  const upToUser = all.slice(0, all.findLastIndex(({ role }) => role === 'user') + 1);
  const messages = upToUser.slice(upToUser.findLastIndex(({ role }) => role !== 'user') + 1);
  return {
    text: listParagraphs(removeAuthors(messages), { agent: '' }).join('\n'),
    files: filesIn(messages),
    writtenBy,
  };
}

async function readOpening(
  task: TaskState,
  step: Step,
  artifacts: ArtifactStore,
): Promise<Opening | undefined> {
  const journal = await openJournalOf(task, step, artifacts, step.agent);
  const first = journal.begun.findLast(({ transcript }) => transcript?.from === 0)?.transcript;
  if (first?.view !== undefined) {
    const messages = await new TranscriptReader(journal, artifacts).readMessages([first]);
    return { messages: messages.slice(0, first.view.opening), writtenBy: first.view.openingBy };
  }
  // The step has ended before its first model call, for example at its budget.
  const entry = journal.begun.findLast(({ name }) => name === `${step.agent}: prompt`);
  const messages = entry && ((await journal.recall(entry.call))?.result as ModelMessage[] | undefined);
  return messages && { messages };
}

/** `said`: the texts from `turn.say`. */
export function formatAsked(
  asked: Asked | undefined,
  overflowed: boolean,
  said: readonly { readonly text: string }[] = [],
): ChatMessage {
  if (asked === undefined) return HIDDEN_MESSAGE;
  const { files, writtenBy = 'user' } = asked;
  const texts = [asked, ...said].map(({ text }) => text).filter((text) => text.trim() !== '');
  if (texts.length === 0 && files.length === 0)
    return { role: 'user', content: WITHOUT_TEXT, writtenBy: 'cadre' };
  return { role: 'user', content: formatContent(texts, files, overflowed), writtenBy };
}

function formatContent(
  texts: readonly string[],
  files: Asked['files'],
  overflowed: boolean,
): ChatMessage['content'] {
  if (overflowed) {
    const names = files.map(({ name }) => `[file ${oneLine(name, 100)}]`);
    return [...texts.map((text) => truncate(text, OVERFLOWED_TEXT_LENGTH)), ...names].join('\n');
  }
  if (files.length === 0) return texts.join('\n');
  return [...(texts.length === 0 ? [] : [{ type: 'text', text: texts.join('\n') }]), ...files];
}
