/**
 * The interface between the loop and the agent's settings for the AI SDK. `plain-adapter.ts` serves an agent whose settings
 * Cadre has made. The folder `sdk-agent` serves a user's `ToolLoopAgent`, whose hooks must not notice restarts.
 */
import type { ModelMessage, ToolSet } from 'ai';
import type { SdkApprovals } from '../tools/sdk-approvals';
import type { AiTool } from '../tools/tool-types';
import type { AnswerEvents } from './answer-events';
import type { Answer, Loop, LoopSettings } from './conversation-options';
import type { OpenStep } from './open-step';

type SdkHook = NonNullable<LoopSettings['prepareStep']>;
/** The argument of `prepareCall`. */
export type CallOptions = Parameters<NonNullable<LoopSettings['prepareCall']>>[0];
/** The argument and the result of `prepareStep`. */
export type StepOptions = Parameters<SdkHook>[0];
export type Prepared = NonNullable<Awaited<ReturnType<SdkHook>>>;

/** Lasts for one conversation. */
export interface AgentAdapter {
  openRun(run: AdaptedRun): RunAdapter;
  /** Returns true for an error with which the adapter asks for a new run. */
  isRestart(error: unknown): boolean;
}

/** The members of a run that its adapter uses. */
export interface AdaptedRun {
  readonly agent: Loop;
  readonly events: AnswerEvents;
  /** The first step, if an earlier attempt has recorded its answer. */
  readonly recorded: OpenStep | undefined;
  /** True if the run has ended before the answer, and the next one continues. */
  readonly continues: boolean;
  /** The step that has ended last. */
  latest: Answer | undefined;
  /** Adds {@link latest} to the transcript, unless it is there. */
  takeLatest(): void;
}

/** Lasts for one call of the AI SDK's `generate`. The members are in the order of their use. */
export interface RunAdapter {
  /** Returns the settings that replace the agent's listeners. */
  wrapListeners(settings: LoopSettings): object;
  /** Returns the messages before the first answer, as the agent's hooks must get them. */
  adaptHead(head: ModelMessage[]): ModelMessage[];
  /** Throws ConfigInvalid. */
  prepareCall(options: CallOptions): Promise<AdaptedCall>;
  /** Returns a tool as the AI SDK gets it. `record` adds the gate and the record of its calls. */
  wrapTool(name: string, tool: AiTool, record: (tool: AiTool) => AiTool): AiTool;
  prepareStep(step: StepOptions, offer: Offer): Promise<Prepared>;
  /** True if the messages of the current step differ from those of the transcript. */
  readonly hasChangedMessages: boolean;
  /** Returns the messages that a step has added. */
  listNewMessages(step: Answer): ModelMessage[];
  /** Receives each finished step. Absent if no hook can read the steps, so that the transcript need not rebuild them. */
  addStep?(step: Answer): void;
  /** Returns true if the agent's `stopWhen` ends the loop. */
  meetsStopCondition(): Promise<boolean>;
  /** Number of steps that a step count in `stopWhen` still allows. */
  readonly stepsBeforeStop: number;
  /** Ends the telemetry that the AI SDK has left open. */
  close(): Promise<void>;
  /** Receives the error that ends the conversation. */
  reportError(error: unknown): Promise<void>;
}

export interface AdaptedCall {
  readonly settings: LoopSettings;
  /** The messages before the first answer. Absent if they are those of the transcript. */
  readonly changedHead?: ModelMessage[] | undefined;
  readonly approvals?: SdkApprovals | undefined;
  /** The fields that replace those of `settings` for the AI SDK. */
  readonly overrides?: object;
}

/** The tools and paragraphs that the model gets in a run. */
export interface Offer {
  readonly offered: ToolSet | undefined;
  /** Cadre's additions to the instructions. */
  readonly paragraphs: readonly string[];
}
