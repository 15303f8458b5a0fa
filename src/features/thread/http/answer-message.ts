/** Gives a page the stored message of an answer, with the metadata and the errors that the developer has chosen. */
import { isRecord } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type UiCall, type UiPart, isCall, toolNameOf } from '../../../core/streams/ui-part';
import { readBrowserError } from '../../../core/thread/browser-calls';
import { type EndedAnswer, toEndedAnswer } from '../../../core/thread/ended-answer';
import { toUiParts } from '../../../core/thread/finish-answer';
import { type ThreadMessage, UNFINISHED_TOOL } from '../../../core/thread/message';
import type { ChatMessage, ChatMetadata } from './chat-message';
import { listUndoneIds, withDistinctIds } from './message-writer';

/** The options of `chatHandler` that decide what a page learns about an answer. */
export interface AnswerOptions {
  /**
   * Returns more metadata for an answer that has ended. It runs each time that the answer is sent or loaded, and cannot
   * override Cadre's fields. Turns of earlier releases have no `usage`, `cost`, `at` and `context`. Default: none.
   */
  readonly messageMetadata?: (answer: EndedAnswer) => object | undefined;
  /**
   * Returns the text that the page gets for a failed turn, or for a failed call of `tool`. `type` is the type of the
   * failure, or `ToolFailed`. Default, also for undefined: a general text, because `message` may contain internals.
   */
  readonly errorText?: (error: {
    readonly type: string;
    readonly message: string;
    readonly tool?: string;
  }) => string | undefined;
}

const REFUSED_FILE =
  /The file ".{1,100}" \(.{0,100}\) cannot be read(?:\. Send one of these types: [\w, ]+)?/;

export class AnswerMessages {
  /** `onError` gets the errors of the developer's functions. The page then gets the defaults. */
  constructor(
    private readonly options: AnswerOptions,
    private readonly onError: (error: unknown) => void,
  ) {}

  toMessage(answer: ThreadMessage): ChatMessage {
    if (answer.imported) return toImportedMessage(answer);
    const shown = withDistinctIds(listParts(answer));
    const parts = shown.map((part) => {
      if (!isCall(part)) return part;
      const { errorText: _internal, ...call } = part;
      const errorText = part.state === 'output-error' ? this.showError(part) : undefined;
      return { ...call, providerExecuted: true, ...omitUndefined({ errorText }) };
    });
    return {
      id: answer.id,
      role: 'assistant',
      parts,
      metadata: this.makeMetadata(answer, shown),
    } as ChatMessage;
  }

  /** `shown`: the parts that the page has. */
  makeMetadata(answer: ThreadMessage, shown: readonly UiPart[]): ChatMetadata {
    const { parts, notice, stopReason, finishReason } = answer;
    const ended = toEndedAnswer(answer);
    const { status } = ended;
    const undone = listUndoneIds(parts, shown);
    const given = this.guard(() => {
      const made = this.options.messageMetadata?.(ended);
      if (made instanceof Promise)
        throw new TypeError('Expected `messageMetadata` to return an object, got a promise');
      return JSON.parse(JSON.stringify(made ?? {})) as unknown;
    });
    const {
      undone: _undone,
      waitsFor: _reason,
      waitsForOperator: _waits,
      notice: _notice,
      ...own
    } = isRecord(given) ? given : {};
    return {
      ...own,
      status,
      ...omitUndefined({ stopReason, finishReason }),
      ...showNotice(notice),
      ...(undone.length === 0 ? {} : { undone }),
    };
  }

  readonly showError = (call: UiCall): string => {
    const { errorText: message = '' } = call;
    if (message === UNFINISHED_TOOL) return message;
    return (
      readBrowserError(message) ??
      this.chooseText({ type: 'ToolFailed', message, tool: toolNameOf(call) }, 'The tool failed.')
    );
  };

  /** Returns undefined unless the turn has failed. */
  showFailure({ failure }: ThreadMessage): string | undefined {
    if (failure === undefined || failure.type === 'Cancelled') return undefined;
    const { type, message } = failure;
    // An agent with `prepare` refuses a file during its turn. That text is written for the user.
    const [ofFile] = REFUSED_FILE.exec(message) ?? [];
    return this.chooseText({ type, message }, ofFile === undefined ? 'The answer failed.' : `${ofFile}.`);
  }

  private chooseText(error: Parameters<NonNullable<AnswerOptions['errorText']>>[0], general: string): string {
    const text = this.guard(() => this.options.errorText?.(error));
    if (text !== undefined && typeof text !== 'string')
      this.onError(
        new TypeError(`Expected \`errorText\` to return a string or undefined, got ${typeof text}`),
      );
    return typeof text === 'string' ? text : general;
  }

  private guard<Value>(run: () => Value): Value | undefined {
    try {
      return run();
    } catch (error) {
      this.onError(error);
      return undefined;
    }
  }
}

/** `providerExecuted` keeps the page from running a call, and from sending its output again. */
function toImportedMessage(answer: ThreadMessage): ChatMessage {
  const parts = listParts(answer).map((part) => (isCall(part) ? { ...part, providerExecuted: true } : part));
  const own = answer.ui?.metadata ?? {};
  const metadata = isRecord(own) ? { ...own, status: 'completed' } : own;
  return { id: answer.id, role: 'assistant', parts, metadata } as ChatMessage;
}

export function listParts({ parts, ui }: ThreadMessage): readonly UiPart[] {
  if (ui?.parts !== undefined) return ui.parts as readonly UiPart[];
  return ui === undefined || parts.length === 0
    ? toUiParts(parts)
    : [{ type: 'step-start' }, ...toUiParts(parts)];
}

/** The page gets neither the result of a job nor the cause of its failure. The agent decides what the user learns. */
export function showNotice(notice: ThreadMessage['notice']): Pick<ChatMetadata, 'notice'> {
  return notice === undefined
    ? {}
    : { notice: { job: notice.job, name: notice.name, status: notice.status } };
}
