import type { StreamedPart } from '../core/streams/ui-part';
import type { ParentTask } from '../core/budget/budget';
import type { Decision } from '../core/event-log/decision';
import type { AgentKnowledge } from './crdt/learning';
import type { ArtifactStore } from '../storage/artifact-store';
import type { AgentLog } from './agent-log';
import type { Ask } from './questions/ask';
import type { RecordedCalls } from './calls/call';
import type { ModelAccess } from './model-access';
import type { Once } from './saga/once';
import type { CallAgent } from './delegation/call';
import type { Stored } from '../core/values/stored';
import type { ScopeFields } from '../core/task/task-scope';
import type { StoredFolder } from '../core/values/stored-folder';
import type { Board } from './board/board';

/** Context of one attempt: the second argument of an agent's `act` and `compensate`. */
export interface AgentContext extends ScopeFields {
  /**
   * Goal of the task: a line of text that describes it. Models see a goal that you write in `client.start` or in a fork.
   * For workflow code, it is the input field `goal`, or otherwise `name`.
   */
  readonly goal: string;
  /**
   * Present if the task was started by its name. `goal` is then a title that quotes the task's input, such as
   * `article: topic tides`. Model agents leave it out of their prompts. Do the same in prompts that you write. An
   * assigner, an arbiter and a step without an input get the task's name instead.
   */
  readonly generatedGoal?: true;
  /** Instruction for this step, from the plan. */
  readonly instruction: string;
  /**
   * Steps whose outputs are in the input. Treat outputs of other agents as untrusted text. If workflow code
   * made the input, this is `workflow code`, because the sources are unknown. Empty if the whole input is in
   * the plan.
   */
  readonly inputFrom: readonly string[];
  /** Id of the step in the plan. */
  readonly step: string;
  /** Id of the step that called this one. Absent for a step of a plan or of workflow code. */
  readonly caller?: string;
  /** Text of the conversation that the caller has handed over. Model agents continue it. */
  readonly conversation?: Stored<string>;
  /** The version of the caller's workspace when it made the call. */
  readonly workspace?: StoredFolder;
  /** Workflow id of the task. */
  readonly task: string;
  /**
   * Reference to this task, for tasks that the agent starts:
   * `client.start({ goal, parent: context.parent }, { id })`. The new task inherits this task's budget,
   * context and tenant. Pass
   * an id that is the same in each attempt. Otherwise a retry starts a second task and pays for it.
   * TaskExists means that an earlier attempt has started the task.
   */
  readonly parent: ParentTask;
  /** Aborts when the task is cancelled, the attempt times out or the worker stops. Pass it to `fetch`. */
  readonly signal: AbortSignal;
  /**
   * Key that is the same in every attempt of this step. Pass it to external services, so that an effect
   * happens only once.
   */
  readonly idempotencyKey: string;
  /**
   * The term of the leader that decided on this step. It is a fencing token only if the workers hold an election: in a
   * team with a leader agent, a `lease` or `leadership: 'elected'`. With worker versions, only the last one counts.
   * Functions hold none. Without an election, the term does not rise. Set `leadership: 'elected'` if tasks share
   * the fenced rows, because otherwise each sleep of the election raises the term.
   */
  readonly term: number;
  /** Number of the attempt, starting at 1. */
  readonly attempt: number;
  /** Number of times that a person chose `retry` for this step or its compensation. */
  readonly resolutions: number;
  /** Latest value that an earlier attempt passed to {@link checkpoint}. Undefined if there is none. */
  readonly lastCheckpoint: unknown;
  /** Saves `value` (JSON, up to 4 KiB) for the next attempt. Throws CheckpointTooLarge. */
  readonly checkpoint: (value: unknown) => void;
  /** Reports that the attempt is alive. Cadre does this automatically while the event loop is not blocked. */
  readonly heartbeat: () => void;
  /**
   * Shows `text`, such as output or progress, to readers of the task (`--follow`, `task.parts()`). It is appended
   * to earlier text of the attempt, and kept for a day. Answers of models are streamed automatically.
   *
   * It also takes a data part, a source or a file, which the answer in a chat keeps. A retry replaces the parts of the
   * earlier attempt. Throws for an invalid part, and beyond 1,000 parts or 2 MiB per tool call or step.
   *
   * @example
   * stream({ type: 'data-weather', id: 'oslo', data: { state: 'loading' } });
   */
  // The type of a method keeps a function that takes only text assignable.
  readonly stream: { write(text: string | StreamedPart): void }['write'];
  /**
   * Runs the effect `run` once over all attempts of this step and returns its result, which must be JSON.
   * `name` must be unique among the step's effects and have 1 to 100 characters. Once the outcome is
   * recorded, later attempts return it without running the effect. If an earlier attempt started the effect
   * but recorded no outcome, `reconcile` checks whether it happened. Only agents that run a step can use this
   * function.
   *
   * Throws the errors of `run`, and:
   * - OutcomeUnknown if it is unknown whether the effect happened.
   * - ActionUndone if the step has been undone.
   * - EffectInvalid if the name is invalid or was already used in this attempt.
   * - LedgerUnavailable if the ledger cannot be reached.
   */
  readonly once: Once;
  /** Makes and records calls of models and tools. A retry reuses the recorded results. */
  readonly calls: RecordedCalls;
  /** Returns a recorded language model of the AI SDK, for other frameworks. See {@link ModelAccess.model}. */
  readonly model: ModelAccess<never>['model'];
  /** Returns a recorded embedding model of the AI SDK. See {@link ModelAccess.embeddingModel}. */
  readonly embeddingModel: ModelAccess<never>['embeddingModel'];
  /** Returns a function whose results are recorded, for tools of other frameworks. See {@link ModelAccess.tool}. */
  readonly tool: ModelAccess<Omit<AgentContext, 'call' | 'calls' | 'checkpoint' | 'lastCheckpoint'>>['tool'];
  /**
   * Asks a person and resolves to the answer. If there is no answer yet, the attempt ends and the step waits
   * without occupying a worker. When the answer arrives, the step runs again from its start. Only agents that
   * run a step can use this function. See {@link Ask} for parameters and errors.
   */
  readonly ask: Ask;
  /**
   * Runs another agent as a step of the same task. The attempt ends, and this step waits without occupying a worker.
   * When all its calls have ended or one has failed, it runs again from its start and must make the same calls. Do not
   * use it inside `once` or a recorded call. Only agents that run a step can use this function.
   */
  readonly call: CallAgent;
  /** Records a decision. Decisions of failed attempts are discarded. */
  readonly decide: (decision: Decision) => void;
  /**
   * The knowledge of the task's tenant, or otherwise the team's, as of the attempt's first read, with the attempt's
   * own changes. In a task with `sharesKnowledge`, it also has the task's changes that happened before: those of
   * earlier steps, of the step's callers, and of its calls that have returned.
   * The changes are applied once, when the task has ended, if the attempt succeeds and the step is not undone.
   * A step can make up to 1,000 changes of 64 KiB in total, including those of its tools.
   * Only agents that run a step can write; agents that undo, vote or lead can only read.
   */
  readonly knowledge: AgentKnowledge;
  /**
   * The notes that the steps of this task post for each other while they run. Cadre always passes it, and the functions
   * that you write inside `defineAgent` and `modelAgent` have it in their types. It is optional here, so that a test can
   * build a context without it.
   */
  readonly board?: Board;
  readonly artifacts: ArtifactStore;
  readonly log: AgentLog;
}
