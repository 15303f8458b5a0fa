/**
 * The interface of a *part*: one ability of a model agent, such as its memory or its board. `open-parts.ts` lists the
 * parts, and the loop calls them through `part-list.ts` without knowing which exist.
 *
 * A *round* lasts from a request to the model until its answer, and has one model call per step. All members are
 * optional. Hooks must decide from recorded state, because a later attempt calls them again.
 */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { ToolSet } from 'ai';
import type { AgentLike } from '../../activities/tasks/step';
import type { CallCount } from '../../core/delegation/work-report';
import type { TranscriptChange } from '../../storage/transcript/entries';
import type { AnyTools } from '../tools/model-tools';
import type { Answer, Candidate, RequiredCalls } from './conversation-options';
import type { Problem } from './read-answer';
import type { LoopEnd } from './loop-end';
import type { Conversing } from './transcript';

type Conversation = Conversing<unknown>;

export interface AgentPart {
  readonly tools?: PartTools;
  /** Paragraphs for the instructions. */
  readonly paragraphs?: readonly string[];
  /** Present if the model must complete certain calls before it answers. At most one part has it. */
  readonly requiredCalls?: RequiredCalls;

  /** Runs once, at the same time as the read of the transcript. A database then needs only one statement for both. */
  start?(conversation: Conversation): Promise<void>;
  /** Restores the part's fields from the stored changes of the transcript. */
  restore?(stored: readonly TranscriptChange[]): void;
  /** Runs after an earlier attempt's transcript is restored. */
  resume?(conversation: Conversation): Promise<void>;

  /** May add messages before a round. `followsStart`: true if nothing has taken time since {@link start}. */
  beforeRound?(conversation: Conversation, followsStart: boolean): Promise<void>;
  /** May add messages before a model call. Returns true if it has added any. */
  beforeCall?(conversation: Conversation): Promise<boolean>;
  /** Throws if the part cannot work with these tools. */
  checkTools?(tools: OfferedTools): void;
  /** Changes a request on its way to one of `models`. The transcript stays as it is. */
  adaptRequest?(
    conversation: Conversation,
    request: LanguageModelV3CallOptions,
    models: readonly Candidate[],
  ): Promise<LanguageModelV3CallOptions>;
  /** Returns the part's fields for the entry that begins a model call. `stored`: the changes before it. */
  save?(stored: readonly TranscriptChange[]): PartFields;
  /** Returns true if a chat must not stream the next answer, because {@link checkAnswer} may reject it. */
  holdsText?(conversation: Conversation): boolean;
  /** Returns true if the log must also keep the completed reads of the latest answer. */
  needsReads?(conversation: Conversation): boolean;
  /** Receives the outcomes of a step's tool calls, before the transcript counts them. */
  afterTools?(
    conversation: Conversation,
    counts: readonly CallCount[],
    invalid?: readonly InvalidCall[],
  ): void;
  /** Returns true to end the round, because {@link beforeRound} has messages to add. */
  interrupts?(conversation: Conversation, point: InterruptionPoint): Promise<boolean>;

  /**
   * Returns the work that is missing if the answer must not count. It also gets an answer that a limit has forced
   * (`transcript.state.cutOff`), but no handoff. The first part that returns work decides.
   */
  checkAnswer?(conversation: Conversation, answer: GivenAnswer): Promise<UnfinishedWork | undefined>;
  /** Runs before `work` fails the step. Returns the work that goes back or fails it, or undefined if the answer counts. */
  beforeFailure?(
    conversation: Conversation,
    text: string,
    work: UnfinishedWork,
  ): Promise<UnfinishedWork | undefined>;
  /** Returns fields that go to the next agent, together with the conversation. */
  beforeHandoff?(conversation: Conversation): Promise<object>;
  /** Runs when the next agent has returned the step's output. */
  afterHandoff?(conversation: Conversation, handoff: EndedHandoff): Promise<void>;
  /** Releases the part's resources when the conversation has ended or failed. */
  close?(): Promise<void>;
}

export interface PartTools {
  /** Names the part in the error for a tool name that is taken, such as `the board`. */
  readonly owner: string;
  readonly byName: AnyTools;
  /** The agents that run the tools with `compensate`, by the name of the tool. */
  readonly steps?: ReadonlyMap<string, AgentLike> | undefined;
}

export interface OfferedTools {
  /** The names of the tools and delegates that the model can call. */
  readonly names: readonly string[];
  /** The tools in the agent's settings. Present only at the start of a run of the AI SDK's loop. */
  readonly declared?: ToolSet | undefined;
}

/** The fields of the transcript's format that belong to parts. */
export type PartFields = Partial<Pick<TranscriptChange, 'workspace' | 'steering'>>;

export type InterruptionPoint =
  /** An attempt repeats a model call that has failed. */
  | { readonly kind: 'retry' }
  /** The tools of a step have ended. */
  | { readonly kind: 'step'; readonly step: Answer }
  /** The answer has passed all checks. */
  | { readonly kind: 'answer' };

/** A call that the AI SDK has refused, with its error. */
export interface InvalidCall {
  readonly toolName: string;
  readonly input: unknown;
  readonly error?: unknown;
}

export interface GivenAnswer {
  readonly end: LoopEnd;
  readonly ask: AskAside;
  /** The whole text, even if it came in several pieces. */
  readonly text: string;
  /** The value of the answer, or the reason why its form is unusable. */
  readonly reading: { readonly value: unknown } | Problem;
}

export interface EndedHandoff {
  readonly output: unknown;
  readonly ask: AskAside;
}

export interface UnfinishedWork {
  readonly kind: 'calls' | 'check' | 'toolChoice' | 'openWork';
  readonly problem: string;
  /** The request to the model. */
  readonly remedy: string;
  /** The least number of model calls that the remedy needs. */
  readonly steps: number;
  /** If present, the step fails with this error at once. The answer goes back only if a person retries the step. */
  readonly failure?: Error;
  /** Present if the part itself limits how often the answer goes back. */
  readonly hasOwnLimit?: true;
}

/** Asks the agent's model one question outside the conversation, and returns its text. `name` identifies the record. */
export type AskAside = (
  name: string,
  question: { readonly system: string; readonly prompt: string },
) => Promise<string>;
