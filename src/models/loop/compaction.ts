/**
 * Replaces the older messages of a conversation with a summary, when it nearly fills the context window or exceeds it.
 *
 * 1. Only the view changes. The transcript keeps all messages.
 * 2. The newest quarter stays, and so do the first messages and the texts from `task.say`.
 * 3. The cut is just before an answer, so it never separates a tool call from its result.
 * 4. In a thread, the earlier turns go first. The thread keeps their summary for its next turns.
 */
import type { ModelMessage } from 'ai';
import { countOf } from '../../core/count-of';
import { jsonBytes } from '../../core/json';
import { filesIn } from '../../core/stored-file';
import type { Exchange } from '../../core/thread/records';
import { asText } from '../../storage/transcript/as-text';
import type { TranscriptMessage } from '../../storage/transcript/entries';
import { withoutReasoning } from '../../storage/transcript/reasoning';
import { truncateBytes } from '../cut-bytes';
import { modelFacts } from '../model-facts';
import { type AskForSummary, STEP_INSTRUCTIONS, THREAD_INSTRUCTIONS, summarise } from './summary';
import type { StepTranscript } from './transcript';
import type { Conversation, TurnHooks } from './conversation-options';

/** Share of the context window at which a conversation is compacted. */
const FULL = 0.8;
/** Share of the window that a compaction must free. Long instructions could otherwise cause one before each call. */
const WORTH = 0.1;
const KEPT = 1 / 4;
const BYTES_PER_TOKEN = 4;
/** Size from which earlier turns are summarised even if the model could read them. About 60,000 tokens. */
const HISTORY_MAXIMUM_BYTES = 256 * 1024;
/** Bytes of a file that count as one byte of text. */
const FILE_RATIO = 32;
const TASK_BYTES = 2048;

/** The messages before the index `until`, or only the earlier turns, and their size. */
interface Older {
  readonly until: number | 'turns';
  readonly bytes: number;
}

export class Compaction {
  private due: Older | undefined;

  constructor(
    private readonly transcript: StepTranscript,
    private readonly conversation: Pick<Conversation<unknown>, 'tools' | 'turn'>,
    private readonly ask: AskForSummary,
  ) {}

  get isDue(): boolean {
    return this.due !== undefined;
  }

  /** True if the conversation has older messages. */
  get isPossible(): boolean {
    return this.findOlder(true) !== undefined;
  }

  /** Summarises a thread that is too long at the start of a turn. */
  async beginTurn(): Promise<void> {
    const { turn } = this.conversation;
    const { exchanges, view, isImporting } = this.transcript;
    if (turn === undefined || view.earlier === undefined || exchanges.length === 0) return;
    const history = isImporting ? await turn.readSummarised() : undefined;
    if (history !== undefined)
      await this.transcript.setView({ ...view, earlier: { ...view.earlier, history, isSummarised: true } });
    else if (turn.hasOverflowed || sizeOf(exchanges) > HISTORY_MAXIMUM_BYTES) await this.summariseTurns(turn);
  }

  /** Must run after each step. `tokens`: those of the call and its answer. `results`: the messages of its tools. */
  noteStep(model: string, tokens: number, results: readonly ModelMessage[]): void {
    const window = modelFacts(model)?.contextWindow ?? Infinity;
    const isFull = window < Infinity && tokens + jsonBytes(results) / BYTES_PER_TOKEN >= FULL * window;
    const older = isFull && this.transcript.state.unfinished === undefined ? this.findOlder(true) : undefined;
    this.due = older !== undefined && older.bytes / BYTES_PER_TOKEN >= WORTH * window ? older : undefined;
  }

  /** Compacts the conversation. Returns false if nothing is left to replace. */
  async run(): Promise<boolean> {
    const { turn } = this.conversation;
    const why = this.isDue ? 'nearly filled' : 'exceeded';
    const older = this.findOlder(true) ?? (this.isDue ? undefined : this.findOlder(false));
    this.due = undefined;
    if (older === undefined) return false;
    if (older.until !== 'turns') await this.summariseUntil(older.until, why);
    else if (turn !== undefined) await this.summariseTurns(turn);
    return true;
  }

  /** `keepsLast`: true if the last answer and its results must stay, whatever their size. */
  private findOlder(keepsLast: boolean): Older | undefined {
    const { messages, view, exchanges, isKept } = this.transcript;
    if (!isKept) return undefined;
    const start = view.summary?.until ?? view.opening;
    const sizes = messages.slice(start).map(sizeOf);
    const own = sizes.reduce((sum, size) => sum + size, 0);
    const earlier = exchanges.length === 0 ? 0 : sizeOf(exchanges);
    if (earlier > 0 && !view.earlier?.isSummarised && 2 * earlier >= own)
      return { until: 'turns', bytes: earlier };
    const isPaused = messages.at(-1)?.role === 'assistant' || this.transcript.state.unfinished !== undefined;
    const cuts = keepsLast || isPaused ? listCuts(messages, start) : [];
    const before = (cut: number): number => sizes.slice(0, cut - start).reduce((sum, size) => sum + size, 0);
    const until =
      cuts.find((cut) => own - before(cut) <= KEPT * (own + earlier)) ?? cuts.at(-1) ?? messages.length;
    const hasAnswers = messages.slice(start, until).some(({ role }) => role === 'assistant');
    return earlier > 0 || hasAnswers ? { until, bytes: earlier + before(until) } : undefined;
  }

  private async summariseUntil(until: number, why: string): Promise<void> {
    const { transcript } = this;
    const { messages, view, context } = transcript;
    const older = messages.slice(view.summary?.until ?? view.opening, until);
    const text = asText('The assistant', [...transcript.earlier, ...older], true);
    const task = truncateBytes(asText('The assistant', messages.slice(0, view.opening)), TASK_BYTES);
    const summary = {
      text: await summarise(
        { instructions: STEP_INSTRUCTIONS, task, earlier: view.summary?.text, text, length: text.length },
        this.ask,
      ),
      ...(this.conversation.tools.holdsUntrusted ? ({ untrusted: true } as const) : {}),
      corrections: [
        ...(view.summary?.corrections ?? []),
        ...older.filter(({ said }) => said).map(({ content }) => content as string),
      ],
      until,
      since: messages.length,
    };
    await transcript.setView({ opening: view.opening, summary });
    context.decide({
      type: 'conversationSummarised',
      rationale: `The conversation ${why} the context window of the model, so a summary replaced ${countOf(older.length, 'message')}`,
    });
  }

  private async summariseTurns(turn: TurnHooks): Promise<void> {
    const { transcript } = this;
    const { exchanges, view, context } = transcript;
    if (view.earlier === undefined) return;
    const length = Math.min(sizeOf(exchanges), HISTORY_MAXIMUM_BYTES);
    let room = length * KEPT;
    const older = exchanges.findLastIndex((exchange) => (room -= sizeOf([exchange])) < 0) + 1;
    const text = exchanges
      .slice(0, older)
      .flat()
      .map(({ agent, messages }) => asText(agent, messages as readonly ModelMessage[], true))
      .join('\n\n');
    const earlier = view.earlier.history.summary;
    const summary = await summarise({ instructions: THREAD_INSTRUCTIONS, earlier, text, length }, this.ask);
    const kept = await turn.storeTurns(exchanges.slice(older).map(withoutReasoningIn));
    const history = await turn.keepHistory({ summary, blocks: [kept] });
    await transcript.setView({ ...view, earlier: { ...view.earlier, history, isSummarised: true } });
    context.decide({
      type: 'threadSummarised',
      rationale: `Earlier turns were summarised: ${older} of ${exchanges.length}`,
    });
  }
}

function withoutReasoningIn(exchange: Exchange): Exchange {
  return exchange.map((passage) => ({
    ...passage,
    messages: (passage.messages as readonly ModelMessage[]).flatMap(withoutReasoning),
  }));
}

/** Returns the indexes of the answers from `start` on, before which no call is open. The provider's may span answers. */
function listCuts(messages: readonly TranscriptMessage[], start: number): number[] {
  const cuts: number[] = [];
  const open = new Set<string>();
  for (const [offset, { role, content }] of messages.slice(start).entries()) {
    const continues = offset > 0 && messages[start + offset - 1]?.role === 'assistant';
    if (role === 'assistant' && !continues && open.size === 0) cuts.push(start + offset);
    for (const part of typeof content === 'string' ? [] : content) {
      if (part.type === 'tool-call') open.add(part.toolCallId);
      if (part.type === 'tool-result') open.delete(part.toolCallId);
    }
  }
  return cuts;
}

function sizeOf(value: unknown): number {
  return filesIn(value).reduce((sum, { bytes }) => sum + bytes / FILE_RATIO, jsonBytes(value));
}
