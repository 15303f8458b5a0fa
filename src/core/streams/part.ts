/** The live output of a task, as `task.parts()` yields it. */
import type { StreamedPart } from './ui-part';

export type TaskPart = TextPart | ToolCallPart | ToolResultPart | QuestionPart | StepPart | ResetPart;

interface CommonFields {
  /** Pass it as `from` to continue after this part. It is opaque. */
  readonly cursor: string;
  readonly step: string;
  readonly agent: string;
}

/** A piece of text or of a model's reasoning. */
export interface TextPart extends CommonFields {
  readonly type: 'text' | 'reasoning';
  /** Pieces with the same block belong together, such as one answer of a model. Unique in the task. */
  readonly block: string;
  readonly text: string;
  /** A data part, a source or a file from `context.stream`. `text` is then empty. It replaces an earlier one of its block. */
  readonly data?: StreamedPart;
}

export interface ToolCallPart extends CommonFields {
  readonly type: 'toolCall';
  readonly toolCallId: string;
  readonly tool: string;
  readonly input: unknown;
}

export interface ToolResultPart extends CommonFields {
  readonly type: 'toolResult';
  readonly toolCallId: string;
  readonly tool: string;
  readonly output?: unknown;
  /** Present if the tool failed or was refused. */
  readonly error?: string;
}

/** The step waits for a person. `task.question(step)` has the details while the question is open. */
export interface QuestionPart extends CommonFields {
  readonly type: 'question';
  readonly question: string;
  readonly options?: readonly string[];
  /** Pass it to `task.answer`. */
  readonly hash: string;
  /** Present if the question is the approval of this tool call. */
  readonly toolCallId?: string;
  /** Present if the question is the approval of a delegate: the step that called it, and that made the tool call. */
  readonly caller?: string;
}

/** A step has changed its state. */
export interface StepPart extends CommonFields {
  readonly type: 'step';
  /** `undone` concerns the work of `agent`. If that agent was replaced, the work of its replacement still counts. */
  readonly state: 'started' | 'completed' | 'failed' | 'cancelled' | 'undone';
  /** Id of the step that called this one. */
  readonly caller?: string;
  /** Present if the caller has handed its conversation to this step. */
  readonly handoff?: true;
  /** @internal Present for the reader of a chat if its page shows the calls of this step. */
  readonly showsActivity?: true;
}

/** Earlier parts of the step no longer count, for example because a retry has discarded a half answer. */
export interface ResetPart extends CommonFields {
  readonly type: 'reset';
  /** The discarded blocks. Absent: all text and tool parts of the step. Its recorded parts then follow. */
  readonly blocks?: readonly string[];
}
