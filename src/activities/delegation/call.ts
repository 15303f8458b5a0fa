/** The types of `call`, for the function of a task and for agents. */
import type {
  AgentLike,
  AgentOf,
  InputOf,
  OutputOf,
  StepOptions,
  StepOutputOf,
  VoteOptions,
} from '../tasks/step';
import type { Stored } from '../../core/stored';
import type { StoredFolder } from '../../core/stored-folder';

interface Trust {
  /**
   * True if the input contains no untrusted text, so that write tools of the agent need no approval. Default:
   * true until the caller has received an untrusted input or result.
   */
  readonly trusted?: boolean;
}

/** Options of a call of one agent. The order of calls replaces `needs`. */
export type AgentCallOptions<Output = unknown> = Omit<StepOptions<Output>, 'needs'> & Trust;

/** Options of a model agent's call: its place in the transcript, and the conversation that it hands over. */
export type HandoffOptions = AgentCallOptions & {
  readonly conversation?: Stored<string>;
  readonly workspace?: StoredFolder;
  readonly place?: string;
  readonly toolCallId?: string;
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

/**
 * Runs an agent as a step of the current task, and resolves to its output. A list of agents votes on the input.
 * Rejects with StepFailed if the step fails; `details.failed.failure` is the agent's failure.
 */
export type CallAgent = <const Who extends AgentLike | readonly AgentLike[]>(
  who: Who,
  input: InputOfAll<AgentOf<Who>>,
  options?: Who extends AgentLike ? AgentCallOptions<OutputOf<Who>> : VoteCallOptions,
) => Promise<AsJson<StepOutputOf<Who>>>;
