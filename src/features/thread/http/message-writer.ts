/**
 * Turns the text and tool calls of one answer into chunks of the UI message stream.
 *
 * 1. `useChat` sends an approval only if no other call is open since the last `start-step`. The writer
 *    therefore shows one open call at a time, and holds back parallel calls until they end or need approval.
 * 2. The same sequence of method calls leads to the same state, so a later request can continue a message.
 */
import { type ChatChunk, isDenial, shownError } from './chat-message';
import { UNFINISHED_TOOL } from '../../../core/thread/message';

export interface ToolCall {
  readonly toolCallId: string;
  readonly tool: string;
  readonly input: unknown;
}

export interface ToolOutcome {
  readonly output?: unknown;
  readonly error?: string;
}

interface OpenCall extends ToolCall {
  /** Number of the UI step that shows the call. Absent while it is held back. */
  shownIn?: number;
  asked?: true;
}

export class MessageWriter {
  /** All text so far, without reasoning. */
  text = '';
  private readonly chunks: ChatChunk[] = [{ type: 'start-step' }];
  private block:
    | { readonly type: 'text' | 'reasoning'; readonly key: string; readonly id: string }
    | undefined;
  private blocks = 0;
  private step = 0;
  private readonly idsOfStep = new Set<string>();
  private readonly open = new Map<string, OpenCall>();

  /** Returns the chunks since the last call. */
  take(): ChatChunk[] {
    return this.chunks.splice(0);
  }

  write(type: 'text' | 'reasoning', key: string, delta: string): void {
    if (delta === '') return;
    if (this.block?.type !== type || this.block.key !== key) {
      this.endBlock();
      this.block = { type, key, id: String(this.blocks++) };
      this.chunks.push({ type: `${type}-start`, id: this.block.id });
    }
    this.chunks.push({ type: `${type}-delta`, id: this.block.id, delta });
    if (type === 'text') this.text += delta;
  }

  /** Adds a call. `key` identifies it in the other methods. */
  call(key: string, { toolCallId, tool, input }: ToolCall): void {
    if (!this.open.has(key)) this.open.set(key, { toolCallId, tool, input });
    this.showNext();
  }

  /** Ends a call. Ignores unknown calls. */
  resolve(key: string, { output = null, error }: ToolOutcome): void {
    const call = this.open.get(key);
    if (call === undefined) return;
    if (call.shownIn === undefined) this.show(call);
    this.open.delete(key);
    const { toolCallId } = call;
    if (error === undefined) {
      this.chunks.push({ type: 'tool-output-available', toolCallId, output });
    } else if (isDenial(error)) {
      // The type of a denied part requires `approval`.
      if (!call.asked)
        this.chunks.push({ type: 'tool-approval-request', toolCallId, approvalId: toolCallId });
      this.chunks.push({ type: 'tool-output-denied', toolCallId });
    } else {
      this.chunks.push({ type: 'tool-output-error', toolCallId, errorText: shownError(error) });
    }
    this.showNext();
  }

  /** Makes a call the only open one of the last UI step, so that it can be approved. */
  focus(key: string, { toolCallId, tool, input }: ToolCall): void {
    const call = this.open.get(key) ?? { toolCallId, tool, input };
    this.open.set(key, call);
    if (call.shownIn === this.step) return;
    this.startStep();
    this.show(call);
  }

  /** Requests the approval of the call in focus. */
  ask(key: string, approvalId: string): void {
    const call = this.open.get(key);
    if (call === undefined) return;
    call.asked = true;
    this.endBlock();
    this.chunks.push({ type: 'tool-approval-request', toolCallId: call.toolCallId, approvalId });
  }

  /** Ends the message. Open calls end too, because `useChat` would send their approvals again without end. */
  end(): void {
    this.endBlock();
    for (const { toolCallId, shownIn } of this.open.values()) {
      if (shownIn === undefined) continue;
      this.chunks.push({ type: 'tool-output-error', toolCallId, errorText: UNFINISHED_TOOL });
    }
    this.open.clear();
  }

  private showNext(): void {
    const calls = [...this.open.values()];
    if (calls[0] !== undefined && calls.every(({ shownIn }) => shownIn === undefined)) this.show(calls[0]);
  }

  private show(call: OpenCall): void {
    const { toolCallId, tool: toolName, input } = call;
    this.endBlock();
    // Some providers reuse ids. In the same step, the new call would overwrite the old one.
    if (this.idsOfStep.has(toolCallId)) this.startStep();
    this.idsOfStep.add(toolCallId);
    call.shownIn = this.step;
    // `providerExecuted` keeps `onToolCall` from running the tool in the browser.
    this.chunks.push({ type: 'tool-input-available', toolCallId, toolName, input, providerExecuted: true });
  }

  private startStep(): void {
    this.endBlock();
    this.step += 1;
    this.idsOfStep.clear();
    this.chunks.push({ type: 'finish-step' }, { type: 'start-step' });
  }

  private endBlock(): void {
    if (this.block !== undefined) this.chunks.push({ type: `${this.block.type}-end`, id: this.block.id });
    this.block = undefined;
  }
}
