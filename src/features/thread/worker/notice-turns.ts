/** Keeps the notice of a job in its thread: if its turn never begins, and if an edit replaces that turn. */
import { type Notice, jobOfTask } from '../../../core/thread/job';
import type {
  ChatMessage,
  EndedTurn,
  SentText,
  StartedTurn,
  ThreadState,
} from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { appendExchange } from '../../../storage/thread/history-blocks';
import { JobList } from '../../../storage/thread/job-list';
import { type NumberedEntry, Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { holdsUntrusted } from '../../../util/untrusted';
import type { FailureInfo } from '../../../core/errors/failures';

const NO_ANSWER = '[This notice got no answer.]';

export function noticeOf({ messages }: EndedTurn): Notice | undefined {
  return messages.at(-1)?.notice;
}

export async function isTakenBack(artifacts: ArtifactStore, notice: Notice): Promise<boolean> {
  return (await new JobList(artifacts, keyOf(notice)).takenBack(notice.job).read()) === true;
}

/** Returns the state of a thread that has read `sent`. */
export function withTrustOf({ notice, text }: SentText, state: ThreadState): ThreadState {
  if (notice === undefined || !holdsUntrusted(text)) return state;
  return { untrustedOrigin: `the notice of the job ${notice.name}`, ...state, untrusted: true };
}

/** Adds the notice of a withdrawn turn to the transcript. The turn must be the first in the queue. */
export async function endUnanswered(
  artifacts: ArtifactStore,
  turn: string,
  sent: SentText & { readonly notice: Notice },
  failure: FailureInfo,
  startHook: (key: string, entry: EndedTurn) => Promise<void>,
): Promise<{ readonly key: string; readonly ended: number }> {
  const { notice, answerId } = sent;
  const key = keyOf(notice);
  const transcript = new Transcript(artifacts, key);
  const records = new TurnRecords(artifacts, turn);
  let state = await transcript.state(0);
  // The state was read first. If the turn is still open, only the last entry can be its own.
  let last = await transcript.entry(state.ended).read();
  const hasEntry = last?.turn === turn || !(await records.isOpen());
  if (!hasEntry && !(await isTakenBack(artifacts, notice))) {
    state = { ...(await addToHistory(artifacts, key, state, sent, '')), ended: state.ended + 1 };
    last = await transcript.entry(state.ended).write({
      turn,
      messages: [{ id: answerId ?? turn, role: 'assistant', turn, text: '', parts: [], failure, notice }],
      outcome: { failure },
      state,
      at: Date.now(),
    });
  }
  if (last?.turn === turn) await startHook(key, last);
  await records.end.write({ failure });
  return { key, ended: state.ended };
}

/** Adds the notices among the `replaced` entries to the history again, except those of undone jobs. */
export async function keepNotices(
  artifacts: ArtifactStore,
  replaced: readonly NumberedEntry[],
  restored: ThreadState,
): Promise<Pick<StartedTurn, 'state' | 'keptNotices'>> {
  const keptNotices: number[] = [];
  let state = restored;
  for (const { turn, messages, number } of replaced.filter(noticeOf)) {
    const sent = await new TurnRecords(artifacts, turn).message.read();
    if (sent?.notice === undefined || (await isTakenBack(artifacts, sent.notice))) continue;
    const { text = '', failure } = messages.at(-1) ?? {};
    state = await addToHistory(artifacts, keyOf(sent.notice), state, sent, failure ? '' : text);
    keptNotices.push(number);
  }
  return { state, ...(keptNotices.length > 0 && { keptNotices }) };
}

async function addToHistory(
  artifacts: ArtifactStore,
  key: string,
  state: ThreadState,
  sent: SentText,
  answer: string,
): Promise<ThreadState> {
  const messages: ChatMessage[] = [
    { role: 'user', content: sent.text, writtenBy: 'job' },
    { role: 'assistant', content: answer.trim() || NO_ANSWER },
  ];
  // All agents read an imported passage unchanged.
  const passage = { agent: 'The assistant', messages, imported: true } as const;
  return {
    ...withTrustOf(sent, state),
    history: await appendExchange(artifacts, key, state.history, [passage]),
  };
}

function keyOf({ job }: Notice): string {
  return jobOfTask(job)?.key ?? '';
}
