/**
 * Gives a model the changes of its board between two calls.
 *
 * 1. Changes are only appended. The transcript stores them with the entry of the next call, so a retry sends the same
 *    prompt.
 * 2. They never cause a model call, and never extend `maxSteps`.
 * 3. Every note is untrusted, because a trusted agent may post the text of a stranger.
 */
import type { StepBoard } from '../../activities/board/step-board';
import { type BoardContent, type PostedNote, isShown, toView } from '../../core/board/notes';
import { NEW_NOTES, WITHDRAWN_NOTES } from '../../core/prompts/board-texts';
import { untrusted } from '../../util/untrusted';
import type { Conversing } from '../loop/transcript';
import { markNote } from '../call/conversation-wordings';

/** Time in ms after which the model continues without the board's answer. */
const READ_TIME_LIMIT = 5000;
/** It names no agent, because no setting makes a note trusted. */
const ORIGIN = 'a note on the board';

export class NoteDelivery {
  constructor(
    private readonly conversation: Conversing<unknown>,
    private readonly board: StepBoard,
  ) {}

  /** Returns true if it has added a message. */
  async deliver(): Promise<boolean> {
    const { transcript, tools } = this.conversation;
    // A call that has begun keeps its prompt, and a provider that continues its own tools accepts no message.
    if (transcript.hasBegunCall || transcript.state.unfinished) return false;
    const content = await this.look();
    if (content === undefined) return false;
    const { added, withdrawn } = this.findChanges(content);
    transcript.state.board = toView(content);
    if (added.length === 0 && withdrawn.length === 0) return false;
    tools.trust.noteAgentText(ORIGIN);
    const paragraphs = [...formatNotes(WITHDRAWN_NOTES, withdrawn), ...formatNotes(NEW_NOTES, added)];
    transcript.addText(markNote(paragraphs.join('\n\n')), this.endsWithUser());
    return true;
  }

  /** A repair may have joined a user message that is not the last one. */
  private endsWithUser(): boolean {
    const { lastRole, messages } = this.conversation.transcript;
    if (messages.at(-1)?.joins !== true) return lastRole === 'user';
    return (messages.findLast(({ joins }) => !joins)?.role ?? 'user') === 'user';
  }

  /** Returns undefined if the board does not answer in time. The model then gets the changes before a later call. */
  private async look(): Promise<BoardContent | undefined> {
    const { signal, log } = this.conversation.context;
    const limit = new AbortController();
    const timer = setTimeout(
      () => limit.abort(new Error('The board did not answer in time')),
      READ_TIME_LIMIT,
    );
    try {
      return await this.board.look(AbortSignal.any([signal, limit.signal]));
    } catch (error) {
      signal.throwIfAborted();
      log.warn('The model continues without the new notes of its board', { error });
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  private findChanges(content: BoardContent): Readonly<Record<'added' | 'withdrawn', readonly PostedNote[]>> {
    const now = toView(content);
    const wasShown = this.makeShownCheck(content);
    const added: PostedNote[] = [];
    const withdrawn: PostedNote[] = [];
    for (const [position, note] of content.notes.entries()) {
      if (this.isOwn(note)) continue;
      const counts = isShown(now, position);
      if (counts !== wasShown(note, position)) (counts ? added : withdrawn).push(note);
    }
    return { added, withdrawn };
  }

  private makeShownCheck({ withdrawn }: BoardContent): (note: PostedNote, position: number) => boolean {
    const { transcript } = this.conversation;
    const { board: before } = transcript.state;
    if (before !== undefined) return (_note, position) => isShown(before, position);
    // A handed conversation, or an earlier call or turn of this agent, may have brought notes along.
    const hasSummary = (transcript.view.summary ?? transcript.earlierTurns?.history.summary) !== undefined;
    let prompt: string | undefined;
    return (note, position) => {
      prompt ??= JSON.stringify([transcript.earlier, transcript.messages]);
      const mention = prompt.lastIndexOf(JSON.stringify(formatNote(note)).slice(1, -1));
      // A summary may state the note in other words, so the model must receive its withdrawal.
      if (mention < 0) return hasSummary && withdrawn.includes(position);
      return prompt.lastIndexOf(NEW_NOTES, mention) > prompt.lastIndexOf(WITHDRAWN_NOTES, mention);
    };
  }

  /** A tool with `compensate` posts as a step below that of its model. */
  private isOwn({ step, agent }: PostedNote): boolean {
    const { author } = this.board;
    if (step === author.step) return agent === author.agent;
    const toolAgents = [...(this.conversation.toolSteps?.values() ?? [])];
    return step.startsWith(`${author.step}.`) && toolAgents.some(({ name }) => name === agent);
  }
}

function formatNotes(heading: string, notes: readonly PostedNote[]): string[] {
  return notes.length === 0 ? [] : [[heading, ...notes.map(formatNote)].join('\n')];
}

function formatNote({ step, value }: PostedNote): string {
  return untrusted(`note of step ${step}`, typeof value === 'string' ? value : JSON.stringify(value));
}
