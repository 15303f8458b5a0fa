/**
 * Notes for the agents that code calls with `conversation`, about calls that have failed, or were replaced or undone.
 * Without them, such an agent would repeat a write. It must not get the thread's own notes, which quote the user.
 */
import { formatAccount } from '../../../core/delegation/account';
import { callsOf, isHandoff, subtreeOf } from '../../../core/delegation/call-tree';
import {
  isConversationKey,
  isGivenUp,
  listConversationCalls,
} from '../../../core/delegation/remembered-calls';
import { listWorkOfTask } from '../../../core/delegation/task-work';
import type { WorkSource } from '../../../core/delegation/types';
import { type TaskState, stepState } from '../../../core/event-log/state';
import type { Step } from '../../../core/task/plan';
import type { ChatMessage, History, ThreadState } from '../../../core/thread/records';
import { isRefusedAnswer } from '../../../models/loop/read-answer';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readAccount } from '../../../storage/calls/read-account';
import { appendExchange } from '../../../storage/thread/history-blocks';
import { readTurnState } from '../client/turn-effects';
import { formatAsked, readPrompted } from './asked-message';
import type { TurnDependencies } from './dependencies';
import { isDismissed } from '../../../core/thread/dismissal';
import { fixedWording, wording } from '../../../util/wording';

const REPLACED = fixedWording('[I have replaced an earlier message, which you no longer see.]', {
  outcome: 'replaced',
});
const HANDED_OFF = fixedWording('[Another agent has taken over an earlier message.]', {
  outcome: 'handedOff',
});
const UNANSWERED = 'This message got no answer.';
const DISMISSED = 'This message got no answer, and all calls that waited for the user were refused.';

interface Note {
  /** The user's message, and the sentences that answer it. */
  readonly asked: ChatMessage;
  readonly sentences: readonly string[];
  readonly isUntrusted?: boolean;
}

export class ConversationNotes {
  private readonly notes: Map<string, History>;

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly thread: string,
    private readonly state: ThreadState,
  ) {
    this.notes = new Map(Object.entries(state.conversationNotes ?? {}));
  }

  /** Returns the value for {@link ThreadState.conversationNotes}. */
  toField(): ThreadState['conversationNotes'] {
    return this.notes.size === 0 ? undefined : Object.fromEntries(this.notes);
  }

  /** Notes the calls of an ended turn that have left no history. `isKept`: true if the work of the turn stays. */
  async addEnded(task: TaskState, isKept: boolean): Promise<void> {
    for (const [key, calls] of listConversationCalls(task)) {
      const last = isKept ? calls.findLastIndex((call) => hasHistory(task, call)) : -1;
      // The history of that call includes the notes so far.
      if (last >= 0) this.notes.delete(key);
      for (const call of calls.slice(0, last + 1)) await this.addHandoffs(key, task, call);
      for (const call of calls.slice(last + 1)) {
        const account = await this.describeWork(task, call);
        await this.add(key, {
          asked: await this.readUnanswered(task, call),
          sentences: [
            isDismissed(task, call.id) ? DISMISSED : UNANSWERED,
            ...account,
            'Do not assume that it was carried out.',
          ],
          isUntrusted: call.call?.untrusted !== undefined,
        });
      }
    }
  }

  /** Notes the effects of a turn that was replaced or undone. `before`: the state before the edit. */
  async addTakenBack(
    { turn, isReplaced }: { readonly turn: string; readonly isReplaced: boolean },
    before: ThreadState,
    { temporal }: TurnDependencies,
  ): Promise<void> {
    const keys = Object.keys({ ...before.delegates, ...before.conversationNotes }).filter(isConversationKey);
    if (keys.length === 0) return;
    const task = await readTurnState(temporal, turn, this.state.undoing?.[turn] !== undefined);
    if (task === undefined) {
      // Temporal has removed the turn's history.
      const asked = fromCadre(isReplaced ? REPLACED : '[An earlier turn was undone.]');
      const sentences = ['Check the effects of its calls before you rely on them or repeat them.'];
      for (const key of keys) await this.add(key, { asked, sentences });
      return;
    }
    for (const [key, calls] of listConversationCalls(task)) {
      for (const call of calls) {
        const sentences = await this.describeWork(task, call);
        if (sentences.length === 0) continue;
        await this.add(key, {
          asked: fromCadre(isReplaced ? REPLACED : await this.nameUndone(task, call)),
          sentences,
        });
      }
    }
  }

  /** The history of a call has only the answer of the agent that took over. */
  private async addHandoffs(key: string, task: TaskState, call: Step): Promise<void> {
    for (const handoff of callsOf(task, call.id).filter(isHandoff)) {
      const sentences = await this.describeWork(task, handoff);
      if (sentences.length > 0) await this.add(key, { asked: fromCadre(HANDED_OFF), sentences });
    }
  }

  private async nameUndone(task: TaskState, call: Step): Promise<string> {
    const { text = '' } = (await readPrompted(task, call, this.artifacts)) ?? {};
    return `[The turn of this earlier message was undone. It is no new request.]\n${text}`;
  }

  private async readUnanswered(task: TaskState, call: Step): Promise<ChatMessage> {
    const now = stepState(task, call.id);
    const failure = now.kind === 'failed' && now.failure.type !== 'Cancelled' ? now.failure : undefined;
    // The code has given the call up for another reason than its failure, so a guard may have blocked the message.
    const isStopped = task.phase.kind === 'cancelled' || isDismissed(task, call.id);
    const mayBeBlocked = failure === undefined && !isStopped;
    const isHidden = mayBeBlocked || (failure !== undefined && isRefusedAnswer(failure));
    const asked = isHidden ? undefined : await readPrompted(task, call, this.artifacts);
    return formatAsked(asked, failure?.message.includes('context window') === true);
  }

  /** The sentences have only the names of tools and agents. */
  private async describeWork(task: TaskState, call: Step): Promise<string[]> {
    const steps = new Set([call, ...subtreeOf(task, call.id)].map(({ id }) => id));
    const sources = listWorkOfTask(task)
      .filter(({ step }) => steps.has(step))
      .map(
        (one): WorkSource => (task.takenBack && one.fate === 'undoable' ? { ...one, fate: 'pending' } : one),
      );
    return formatAccount(await readAccount(sources, this.artifacts));
  }

  private async add(key: string, { asked, sentences, isUntrusted }: Note): Promise<void> {
    const messages = [
      asked,
      { role: 'assistant', content: wording(`[${sentences.join(' ')}]`, { outcome: 'note' }) },
    ];
    const before = { blocks: [], ...this.notes.get(key), ...(isUntrusted && { untrusted: isUntrusted }) };
    // All agents read an imported passage unchanged.
    const passage = { agent: 'The assistant', messages, imported: true } as const;
    this.notes.set(key, await appendExchange(this.artifacts, this.thread, before, [passage]));
  }
}

function fromCadre(content: string): ChatMessage {
  return { role: 'user', content, writtenBy: 'cadre' };
}

function hasHistory(task: TaskState, call: Step): boolean {
  const now = stepState(task, call.id);
  return now.kind === 'completed' && now.history !== undefined && !isGivenUp(task, call);
}
