/** Calls the parts of one conversation in their order. `agent-part.ts` describes each hook. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { CallCount } from '../../core/delegation/work-report';
import type { TranscriptChange } from '../../storage/transcript/entries';
import type {
  AgentPart,
  EndedHandoff,
  GivenAnswer,
  InterruptionPoint,
  InvalidCall,
  OfferedTools,
  PartFields,
  UnfinishedWork,
} from './agent-part';
import type { Candidate, RequiredCalls } from './conversation-options';
import type { Conversing } from './transcript';

type Conversation = Conversing<unknown>;

/** A conversation with its transcript and its parts. The loop gets all that it needs in this value. */
export type WithParts<Value> = Conversing<Value> & { readonly parts: PartList };

export class PartList implements Required<Omit<AgentPart, 'tools' | 'requiredCalls'>> {
  /** True from an interruption until the next round begins. */
  isInterrupted = false;

  constructor(private readonly parts: readonly AgentPart[]) {}

  get paragraphs(): string[] {
    return this.parts.flatMap((part) => part.paragraphs ?? []);
  }

  get requiredCalls(): RequiredCalls | undefined {
    return this.parts.find((part) => part.requiredCalls)?.requiredCalls;
  }

  async start(conversation: Conversation): Promise<void> {
    await Promise.all(this.parts.flatMap((part) => part.start?.(conversation) ?? []));
  }

  restore(stored: readonly TranscriptChange[]): void {
    for (const part of this.parts) part.restore?.(stored);
  }

  async resume(conversation: Conversation): Promise<void> {
    for (const part of this.parts) await part.resume?.(conversation);
  }

  async beforeRound(conversation: Conversation, followsStart: boolean): Promise<void> {
    for (const part of this.parts) await part.beforeRound?.(conversation, followsStart);
    this.isInterrupted = false;
  }

  async beforeCall(conversation: Conversation): Promise<boolean> {
    let hasAdded = false;
    for (const part of this.parts) if (await part.beforeCall?.(conversation)) hasAdded = true;
    return hasAdded;
  }

  checkTools(tools: OfferedTools): void {
    for (const part of this.parts) part.checkTools?.(tools);
  }

  async adaptRequest(
    conversation: Conversation,
    given: LanguageModelV3CallOptions,
    models: readonly Candidate[],
  ): Promise<LanguageModelV3CallOptions> {
    let request = given;
    for (const part of this.parts)
      request = (await part.adaptRequest?.(conversation, request, models)) ?? request;
    return request;
  }

  save(stored: readonly TranscriptChange[]): PartFields {
    const fields: PartFields = {};
    for (const part of this.parts) Object.assign(fields, part.save?.(stored));
    return fields;
  }

  holdsText(conversation: Conversation): boolean {
    return this.parts.some((part) => part.holdsText?.(conversation));
  }

  needsReads(conversation: Conversation): boolean {
    return this.parts.some((part) => part.needsReads?.(conversation));
  }

  afterTools(
    conversation: Conversation,
    counts: readonly CallCount[],
    invalid?: readonly InvalidCall[],
  ): void {
    for (const part of this.parts) part.afterTools?.(conversation, counts, invalid);
  }

  async interrupts(conversation: Conversation, point: InterruptionPoint): Promise<boolean> {
    let interrupts = false;
    for (const part of this.parts) if (await part.interrupts?.(conversation, point)) interrupts = true;
    this.isInterrupted ||= interrupts;
    return interrupts;
  }

  async checkAnswer(conversation: Conversation, answer: GivenAnswer): Promise<UnfinishedWork | undefined> {
    for (const part of this.parts) {
      const unfinished = await part.checkAnswer?.(conversation, answer);
      if (unfinished !== undefined) return unfinished;
    }
    return undefined;
  }

  async beforeFailure(
    conversation: Conversation,
    text: string,
    given: UnfinishedWork,
  ): Promise<UnfinishedWork | undefined> {
    let work: UnfinishedWork | undefined = given;
    for (const part of this.parts)
      if (work && part.beforeFailure) work = await part.beforeFailure(conversation, text, work);
    return work;
  }

  async beforeHandoff(conversation: Conversation): Promise<object> {
    const fields = {};
    for (const part of this.parts) Object.assign(fields, await part.beforeHandoff?.(conversation));
    return fields;
  }

  async afterHandoff(conversation: Conversation, handoff: EndedHandoff): Promise<void> {
    for (const part of this.parts) await part.afterHandoff?.(conversation, handoff);
  }

  async close(): Promise<void> {
    for (const part of this.parts) await part.close?.();
  }
}
