/** Decides whether a chat turn may complete without a complete final text. It reads the transcript, so all attempts decide the same. */
import type { ModelMessage } from 'ai';
import type { StopReason } from '../../core/thread/stop-reason';
import type { Answer } from '../loop/conversation-options';
import { isCutText } from '../loop/read-answer';
import type { AnswerEnding, LoopEnd } from '../loop/loop-end';
import type { Conversing } from '../loop/transcript';
import { isSuccess, ownCalls, withoutOpenCalls } from '../tools/provider-tools';
import { fixedWording } from '../../util/wording';

type Part = Exclude<ModelMessage['content'], string>[number];

/** Only the models of later turns read this text. */
const CLOSING = { type: 'text', text: fixedWording('(no further text)') } as const;

export class TurnEnding implements AnswerEnding {
  reason: StopReason | undefined;

  /** `hadResponded`: true if an agent has responded before it handed the conversation over. */
  constructor(
    private readonly conversation: Pick<Conversing<unknown>, 'transcript' | 'settings'>,
    private readonly mayWrite: (tool: string) => boolean,
    private readonly hadResponded: boolean,
  ) {}

  /** True if the turn has a text, a file, or a write that has succeeded. */
  get hasResponded(): boolean {
    const { messages, view, state } = this.conversation.transcript;
    const listFrom = (start: number): Part[] =>
      messages
        .slice(start)
        .filter(({ role }) => role === 'assistant' || role === 'tool')
        .flatMap(listParts);
    if (this.hadResponded || listFrom(state.withdrawnAt ?? view.opening).some(isText)) return true;
    return listFrom(view.opening).some((part) => part.type === 'file' || this.isWrite(part));
  }

  findReason({ answer, isStopped, isLimitFixed, output }: LoopEnd, text: string): StopReason | undefined {
    if ((output !== undefined && output.name !== 'text') || answer.finishReason === 'error') return undefined;
    // An earlier release has continued such a text, and may have called tools since.
    if (isLimitFixed && isCutText(answer))
      return this.conversation.transcript.hasLaterAnswer ? undefined : 'length';
    if (ownCalls(answer).length > 0) return isStopped ? 'stopWhen' : undefined;
    if (text.trim() !== '') return undefined;
    if (isStopped) return 'stopWhen';
    if (this.hasFile(answer)) return 'file';
    return answer.finishReason === 'stop' && this.hasResponded ? 'silence' : undefined;
  }

  /** OpenAI returns a picture as the result of its tool. */
  private hasFile({ files, toolResults }: Answer): boolean {
    const tools = toolResults.map(({ toolName }) => this.conversation.settings.tools?.[toolName]);
    return (
      files.length > 0 ||
      tools.some((tool) => tool?.type === 'provider' && tool.id === 'openai.image_generation')
    );
  }

  private isWrite(part: Part): boolean {
    if (part.type === 'tool-approval-response') return part.approved;
    return part.type === 'tool-result' && isSuccess(part) && this.mayWrite(part.toolName);
  }
}

/**
 * Ends the messages of a turn with a text of the assistant. Strict providers refuse a blank text, reasoning without an
 * answer, and a user's message right after a tool's result.
 */
export function closeMessages(given: readonly ModelMessage[]): ModelMessage[] {
  const messages = withoutOpenCalls(given);
  const last = messages.at(-1)?.role === 'assistant' ? messages.pop() : undefined;
  const parts = (last ? listParts(last) : []).filter((part) => part.type !== 'text' || isText(part));
  const kept = parts.slice(0, parts.findLastIndex(({ type }) => type !== 'reasoning') + 1);
  return [...messages, { role: 'assistant', content: [...kept, CLOSING] } as ModelMessage];
}

function listParts({ content }: ModelMessage): Part[] {
  return typeof content === 'string' ? [{ type: 'text', text: content }] : content;
}

function isText(part: Part): boolean {
  return part.type === 'text' && part.text.trim() !== '';
}
