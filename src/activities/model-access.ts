/** Types of the context's functions for agents of other frameworks. `src/models/frameworks` implements them. */
import type { EmbeddingModelV3, LanguageModelV3 } from '@ai-sdk/provider';
import type { PortableModel } from './portable-model';

/** The fields that models of AI SDK 7 have in common, in any of its releases. */
interface ModelV4 {
  readonly specificationVersion: 'v4';
  readonly provider: string;
  readonly modelId: string;
}

/** `provider/model`, or a language model of AI SDK 6 or 7. */
export type LanguageModelOption =
  string | LanguageModelV3 | (ModelV4 & { readonly doGenerate: unknown; readonly doStream: unknown });

/** `provider/model`, or an embedding model of AI SDK 6 or 7. */
export type EmbeddingModelOption = string | EmbeddingModelV3 | (ModelV4 & { readonly doEmbed: unknown });

/** Options of `context.tool`. */
export interface RecordedToolOptions<Input> {
  /**
   * Asks a person before a call runs: before each call, or if the function returns true for the call's input.
   * A refused call throws an error for the model. Such a tool cannot run inside another tool. Default false.
   */
  readonly approval?: boolean | ((input: Input) => boolean | PromiseLike<boolean>);
}

/**
 * Recorded models and tools for code that runs its own loop, such as another agent framework. Leader agents cannot
 * use them.
 */
export interface ModelAccess<ToolContext> {
  /**
   * Returns a language model of the AI SDK whose calls are recorded, count towards cost and budgets, and go
   * through the model's circuit breaker. A call that fails ends the attempt, even if its error is caught.
   * Default: CADRE_MODEL. Throws ModelUnknown.
   *
   * The model's breaker applies even without a breaker policy. While it is open, the step waits or follows its `onOpen`.
   * A retry finds a record by its request, in any order. The ids of tool calls and the metadata of messages may differ.
   *
   * A streamed answer arrives only when it is complete and recorded, but clients that follow the task see its text at
   * once. Inside a tool, the tool gets the text as it arrives, and clients do not see it.
   *
   * Your framework must continue a turn that Anthropic pauses. It gets OpenAI's commentary and final answer as two texts,
   * each with its `phase`. An answer lacks `response.headers` if it comes from a record, or is streamed inside a tool.
   */
  readonly model: (model?: LanguageModelOption) => PortableModel<LanguageModelV3>;
  /** Returns an embedding model for `embed` and `embedMany` of the AI SDK. Its calls work like those of `model`. */
  readonly embeddingModel: (model: EmbeddingModelOption) => PortableModel<EmbeddingModelV3>;
  /**
   * Returns a function that calls `run` and records its result or error, so that a retry does not call it again.
   * A call is identified by `name` and its input. Input and result must be JSON. `ApplicationFailure`, Cadre
   * failures and open questions end the attempt, even if they are caught. Throws ConfigInvalid.
   */
  readonly tool: <Input, Output>(
    name: string,
    run: (input: Input, context: ToolContext) => Output,
    options?: RecordedToolOptions<NoInfer<Input>>,
  ) => (input: Input) => Promise<Awaited<Output>>;
}
