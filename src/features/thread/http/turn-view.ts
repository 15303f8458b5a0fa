/** Selects the parts of a turn that belong in the chat, and writes them as one message. */
import { canonicalJson } from '../../../core/json';
import type { QuestionPart, ResetPart, TaskPart } from '../../../core/streams/part';
import type { ThreadMessage } from '../../../core/thread/message';
import type { ChatChunk } from './chat-message';
import { MessageWriter, type ToolCall } from './message-writer';
import type { Approver } from './approvals';

export class TurnView {
  private writer = new MessageWriter();
  private parts: TaskPart[] = [];
  /** Steps of delegates, which answer their caller and not the user. */
  private readonly hidden = new Set<string>();
  private readonly calls = new Map<string, ToolCall>();

  /** `approver`: present if the user answers approvals, and therefore sees the calls of delegates that need one. */
  constructor(private readonly approver: Approver | undefined) {}

  add(part: Exclude<TaskPart, ResetPart>): void {
    this.parts.push(part);
    const shown = !this.hidden.has(part.step);
    switch (part.type) {
      case 'step':
        if (part.caller !== undefined && (!part.handoff || this.hidden.has(part.caller))) {
          this.hidden.add(part.step);
        }
        // A delegate that no model has called has no other result.
        if (part.state === 'completed') this.writer.resolve(keyOf(part), {});
        return;
      case 'text':
      case 'reasoning':
        if (shown) this.writer.write(part.type, part.block, part.text);
        return;
      case 'toolCall':
        this.calls.set(keyOf(part), part);
        if (shown) this.writer.call(keyOf(part), part);
        return;
      case 'toolResult':
        return this.writer.resolve(keyOf(part), part);
      case 'question':
        if (this.approver && (part.caller === undefined || this.approver.ofDelegates)) this.focus(part);
    }
  }

  /** Requests the approval of `part`. `call` describes the call if the agent has not streamed it. */
  ask(part: QuestionPart, call: Omit<ToolCall, 'toolCallId'> | undefined): void {
    if (!this.calls.has(keyOf(part))) {
      const { tool = part.agent, input } = call ?? {};
      this.calls.set(keyOf(part), { toolCallId: part.toolCallId ?? part.step, tool, input });
    }
    this.focus(part);
    this.writer.ask(keyOf(part), approvalIdOf(part));
  }

  /**
   * Removes the discarded parts. If that changes the message, writes it again from the start and returns true.
   */
  reset({ step, blocks }: ResetPart): boolean {
    const isDiscarded = (part: TaskPart): boolean =>
      part.step === step &&
      (blocks === undefined ? part.type !== 'step' : 'block' in part && blocks.includes(part.block));
    const visible = (part: TaskPart): boolean => !this.hidden.has(step) || part.type === 'question';
    if (!this.parts.some((part) => isDiscarded(part) && visible(part))) return false;
    const kept = this.parts.filter((part) => !isDiscarded(part));
    this.parts = [];
    this.writer = new MessageWriter();
    for (const part of kept) if (part.type !== 'reset') this.add(part);
    return true;
  }

  /** Adds the results and text that only the recorded answer has. Returns false if the shown text differs from it. */
  complete({ parts }: ThreadMessage): boolean {
    for (const [key, { toolCallId }] of this.calls) {
      const recorded = parts.findLast((part) => part.type === 'tool' && part.toolCallId === toolCallId);
      if (recorded?.type === 'tool') this.writer.resolve(key, recorded);
    }
    const texts = parts.flatMap((part) => (part.type === 'text' ? [part.text] : []));
    let shown = this.writer.text;
    for (const [index, text] of texts.entries()) {
      // The transcript has no blank texts.
      if (!shown.startsWith(text) && !text.startsWith(shown)) shown = shown.trimStart();
      if (!shown.startsWith(text) && !text.startsWith(shown)) {
        // An agent that does not stream sends only its last text.
        if (index < texts.length - 1) continue;
        return isSameJson(shown, text);
      }
      this.writer.write('text', `recorded-${index}`, text.slice(shown.length));
      shown = shown.slice(text.length);
    }
    return shown.trim() === '';
  }

  end(): void {
    this.writer.end();
  }

  /** Returns the chunks since the last call. */
  take(): ChatChunk[] {
    return this.writer.take();
  }

  private focus(part: QuestionPart): void {
    const call = this.calls.get(keyOf(part));
    if (call !== undefined) this.writer.focus(keyOf(part), call);
  }
}

export function approvalIdOf({ step, hash }: Pick<QuestionPart, 'step' | 'hash'>): string {
  return `${hash}:${step}`;
}

export function parseApprovalId(id: string): Pick<QuestionPart, 'step' | 'hash'> {
  const [hash = '', ...step] = id.split(':');
  return { hash, step: step.join(':') };
}

/** Compares a structured answer as the model wrote it with its recorded form. */
function isSameJson(one: string, other: string): boolean {
  try {
    return canonicalJson(JSON.parse(one)) === canonicalJson(JSON.parse(other));
  } catch {
    return false;
  }
}

/** A model's call of a delegate belongs to the step of the caller. */
function keyOf({ step, toolCallId, caller }: Pick<QuestionPart, 'step' | 'toolCallId' | 'caller'>): string {
  return JSON.stringify(toolCallId === undefined ? [step] : [caller ?? step, toolCallId]);
}
