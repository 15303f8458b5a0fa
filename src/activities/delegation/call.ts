/** The types of `call`, for the function of a task and for agents, and of `map`. */
import type {
  AgentLike,
  AgentOf,
  InputOf,
  OutputOf,
  StepOptions,
  StepOutputOf,
  VoteOptions,
} from '../tasks/step';
import type { Stored } from '../../core/values/stored';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { MapResult } from '../../core/delegation/mapped-rows';
import type { Provenance } from '../../core/task/author';
import type { CallTally } from '../../core/delegation/call-tally';

interface Trust {
  /**
   * True if the input contains no untrusted text, so that write tools of the agent need no approval. Default:
   * true until the caller has received an untrusted input or result.
   */
  readonly trusted?: boolean;
}

/** Options of a call of one agent. The order of calls replaces `needs`. */
export type AgentCallOptions<Output = unknown> = Omit<StepOptions<Output>, 'needs'> &
  Trust & {
    /**
     * Lets a model agent continue a conversation: it reads the inputs of the earlier calls with the same value, and the
     * answers to them. In a thread, this includes the earlier turns. `true` gives the agent its own conversation. Use a
     * name, such as `'customer'`, for agents that share one. Default: false, so the agent starts empty.
     */
    readonly conversation?: boolean | string;
  };

/** Options of a model agent's call: its place in the transcript, and the conversation that it hands over. */
export type HandoffOptions = Omit<AgentCallOptions, 'conversation'> & {
  readonly conversation?: Stored<string> | boolean | string;
  readonly workspace?: StoredFolder;
  readonly place?: string;
  readonly toolCallId?: string;
  readonly returnsFailure?: true;
  readonly remembers?: true;
  readonly tallies?: readonly CallTally[];
  readonly writes?: readonly string[];
  readonly firstTry?: string;
  readonly followsWrite?: true;
  readonly followsEarlierCall?: true;
  readonly followsWork?: true;
  readonly isAnswer?: true;
  readonly showsActivity?: true;
  readonly provenance?: Provenance;
};

/** Options of a call of several agents, which vote. */
export type VoteCallOptions = Omit<VoteOptions, 'needs'> & Trust;

/** Input that each of several agents accepts: the intersection of their inputs. */
type InputOfAll<Agents> = (Agents extends AgentLike ? (input: InputOf<Agents>) => void : never) extends (
  input: infer Input,
) => void
  ? Input
  : never;

/** A value after its trip through JSON, which turns a Date into a string. */
type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends string | number | boolean
    ? Value
    : Value extends { toJSON(): infer Json }
      ? Json
      : Value extends (infer Item)[]
        ? Item[] extends Value
          ? AsJson<Item>[]
          : FieldsAsJson<Value>
        : Value extends FieldsAsJson<Value>
          ? Value
          : FieldsAsJson<Value>;

type FieldsAsJson<Value> = { [Key in keyof Value]: AsJson<Value[Key]> };

/** A task from `defineTask`. Its type has no `run`, because that would refer to this file. */
interface TaskLike<Input, Result> {
  readonly name: string;
  readonly types?: { readonly input: Input; readonly result: Result };
  readonly act?: never;
}

/** The options that a call has only in a task's `run`. */
export interface StopOptions {
  /**
   * Stops and undoes the call if the signal aborts before `run` has the result. The call then rejects with StepFailed,
   * which `run` need not catch. Use the signal of an `AbortController` that `run` has created. Default: none.
   *
   * For a time limit, abort it after `sleep`. `AbortSignal.timeout` is refused, and so is a signal for a pivot.
   */
  readonly signal?: AbortSignal;
}

export interface CallAgent<MoreOptions = object> {
  /**
   * Runs a task with `run` as a step of the current one, and resolves to its result. Its calls are steps too, so they
   * share the budget and the limits, and are undone with the others. Rejects with StepFailed if the task fails.
   */
  <Input, Result>(
    task: TaskLike<Input, Result>,
    input: NoInfer<Input>,
    options?: Pick<AgentCallOptions, 'id' | 'instruction' | 'trusted'> & MoreOptions,
  ): Promise<AsJson<Result>>;
  /**
   * Runs an agent as a step of the current task, and resolves to its output. A list of agents votes on the input.
   * Rejects with StepFailed if the step fails; `details.failed.failure` is the agent's failure.
   */
  <const Who extends AgentLike | readonly AgentLike[]>(
    who: Who,
    input: InputOfAll<AgentOf<Who>>,
    options?: (Who extends AgentLike ? AgentCallOptions<OutputOf<Who>> : VoteCallOptions) & MoreOptions,
  ): Promise<AsJson<StepOutputOf<Who>>>;
}

export interface MapOptions extends Pick<AgentCallOptions, 'id' | 'trusted'> {
  /** Largest number of rows that run at the same time. Default 50, or 4 if the team has a local model; 1 to 1,000. */
  readonly atOnce?: number;
}

/** Runs a task for each item. See `map` of `RunContext`. */
export type MapTask = <Input, Result>(
  task: TaskLike<Input, Result>,
  items: readonly NoInfer<Input>[],
  options?: MapOptions,
) => Promise<MapResult<AsJson<Result>>>;
