import type { Shortfall } from '../budget/account';
import { shortfallFix } from '../budget/format';
import type { CallChange } from '../delegation/changed-call';
import type { Decision } from '../event-log/decision';
import { shownJson } from '../values/json';
import type { ModelUsage } from '../budget/usage';

/**
 * All failures that Cadre raises, by type. Between processes, a failure is a Temporal ApplicationFailure with
 * this `type`. Check the `type` instead of using `instanceof`, which does not work across the workflow
 * sandbox or in Jest.
 */
export const FAILURES = {
  InputInvalid: { retryable: false, fix: 'Correct the value and try again. Nothing was started or changed.' },
  InputTooLarge: {
    retryable: false,
    fix: 'Pass documents by path, and large values through the artifact store.',
  },
  NameInvalid: {
    retryable: false,
    fix: 'Use a lower-case letter, followed by up to 62 lower-case letters, digits or "-".',
  },
  PolicyInvalid: { retryable: false, fix: "Correct the agent's policy, then start the worker again." },
  GoalEmpty: { retryable: false, fix: 'Describe in `goal` what the team must do.' },
  PlanInvalid: { retryable: false, fix: 'Correct the plan and start again. No step was started.' },
  PlanMissing: {
    retryable: false,
    fix: 'Run a task from the configuration (`cadre tasks` lists them), pass a plan with `--plan FILE`, or add an agent named "planner".',
  },
  AgentUnknown: {
    retryable: false,
    fix: 'Use an agent of the team, or add the missing one to `agents` in the configuration file and restart the workers.',
  },
  AgentInputInvalid: {
    retryable: false,
    fix: "Correct the step's input so that it matches the agent's input schema.",
  },
  AgentOutputInvalid: {
    retryable: false,
    fix: 'Make the agent return a value that matches its output schema, or correct the schema.',
  },
  OutputTooLarge: {
    retryable: false,
    fix: 'Write the value to a file or to `context.artifacts`, and return the path or the reference.',
  },
  CommandFailed: {
    retryable: true,
    fix: "If the program did not start, correct the agent's `command`, `root` or `cwd`. Otherwise, read its standard error in the worker's log, and run the program there by hand with the same input.",
  },
  SandboxFailed: {
    retryable: true,
    fix: 'Check that the worker can reach the sandbox, and that the command in `workspace.setup` works on the uploaded folder.',
  },
  MergeConflict: {
    retryable: false,
    fix: 'Catch the failure, and let an agent make the change again on the other version.',
  },
  FolderNotFound: {
    retryable: false,
    fix: 'Return one folder from the task, or choose a step that has one: `cadre files ID --step STEP`.',
  },
  ApplyConflict: {
    retryable: false,
    fix: 'Nothing was written. Restore these paths, or merge the changes: pass the patch to `git apply --3way`.',
  },
  CheckpointTooLarge: {
    retryable: false,
    fix: 'Store the value with `context.artifacts`, and put its reference into the checkpoint.',
  },
  ArtifactMissing: {
    retryable: true,
    fix: 'Set the same artifact store (CADRE_ARTIFACTS) for all workers and clients of the cadre.',
  },
  ArtifactsUnavailable: {
    retryable: true,
    fix: 'Make sure that this machine can reach and write to the artifact store (CADRE_ARTIFACTS). `cadre doctor` shows the problem.',
  },
  StoreMismatch: {
    retryable: false,
    fix: "Set CADRE_ARTIFACTS to the team's store, or restore its backup. To continue with this store instead, run `cadre adopt store`.",
  },
  ReleaseOutdated: {
    retryable: false,
    fix: "Install the release of Cadre that the team's workers use. To return to this release instead, run `cadre adopt generation`.",
  },
  EncryptionKeyMissing: {
    retryable: true,
    fix: 'Add the key to CADRE_ENCRYPTION_KEYS or `encryptionKeys`, for all workers and clients. No data was lost.',
  },
  KeyServiceUnavailable: {
    retryable: true,
    fix: 'Make sure that the function `encryptionKeys` can reach its key service and returns ID:BASE64[,ID:BASE64].',
  },
  DecryptionFailed: {
    retryable: false,
    fix: 'The key is correct, but the stored data was changed. Restore it from a backup.',
  },
  PayloadUnreadable: {
    retryable: false,
    fix: 'Use the same `dataConverter` and `plugins` as the workers. No data was lost.',
  },
  EffectInvalid: {
    retryable: false,
    fix: 'Give each effect of a step a unique name of 1 to 100 characters and a `run` function.',
  },
  OutcomeUnknown: {
    retryable: false,
    fix: 'Check whether the effect happened. If it did, run `cadre answer ID STEP skip --note "..."`. If not, use `retry` instead of `skip`. A `reconcile` function automates this check.',
  },
  UndoLate: {
    retryable: false,
    fix: 'Repair the service that the compensation calls. The task then continues automatically. If the undo cannot overwrite later work, run `cadre answer ID STEP release`.',
  },
  RecordsMissing: {
    retryable: false,
    fix: 'Check in your own systems what the step has done. If its work is done, run `cadre answer ID STEP skip --note "..."`. With `retry`, it repeats the calls and effects whose records are lost. If a worker only used the wrong store, correct that first. For a batch, export its results, and start the rows that have not run under another id.',
  },
  ActionUndone: {
    retryable: false,
    fix: 'Nothing to do: the step had already been undone when this attempt ran.',
  },
  LedgerUnavailable: {
    retryable: true,
    fix: 'Make sure that the workers can write to the ledger in CADRE_LEDGER: a file on a local disk, PostgreSQL or a bucket.',
  },
  LedgerNotShared: {
    retryable: false,
    fix: 'Set CADRE_ARTIFACTS=s3://BUCKET/PREFIX or a PostgreSQL address for all workers, and unset CADRE_LEDGER. If no agent has external effects, start the workers with `cadre worker --local-ledger` (in code: `localLedger: true`).',
  },
  DocumentsUnreadable: {
    retryable: false,
    fix: 'Give --docs a readable folder with Markdown, text, HTML, PDF or DOCX files.',
  },
  HandedBack: {
    retryable: false,
    fix: 'Nothing to do: the worker was stopped or did not respond, and another one continues the step.',
  },
  OutOfTime: {
    retryable: true,
    fix: "If one call of a model or a tool needs more time, set `policy.startToClose`. On Lambda, raise the function's time limit, or let the agent record its progress with `checkpoint`, `once` or model calls. Or run its pool on a worker that keeps running.",
  },
  WorkerLost: {
    retryable: true,
    fix: "Read the worker's log: the row may crash it or use up its memory. Then run the batch with --retry-failed.",
  },
  BatchStopped: {
    retryable: false,
    fix: 'Run the `cadre batch` command again to continue the row, or undo it with `cadre cancel BATCH --undo`. If the batch is a map, resume or fork its task instead.',
  },
  BreakerOpen: {
    retryable: false,
    fix: "Run `cadre breakers` to see why. The agent's `onOpen` setting decides whether a step waits, uses a fallback agent or fails.",
  },
  Paced: {
    retryable: false,
    fix: 'Nothing to do: the step waits for a throttle, for a pause that the provider asked for, or for a budget whose rest is reserved.',
  },
  BudgetReached: {
    retryable: false,
    fix: 'Continue with a larger budget: `cadre resume ID --budget tokens=N`. See the usage with `cadre budget`.',
  },
  ModelRefused: {
    retryable: false,
    fix: 'Correct what the provider reports. The usual causes are the key, the credit, the name of the model and the request.',
  },
  ModelUnavailable: {
    retryable: true,
    fix: 'Wait until the provider recovers (`cadre breakers` shows its state), or use another model.',
  },
  ModelOutputInvalid: {
    retryable: false,
    fix: "Describe the expected answer in the agent's instructions. If the answer was cut off, raise `maxOutputTokens`. If the model only called tools, raise `maxSteps`. Or use another model.",
  },
  WorkIncomplete: {
    retryable: false,
    fix: "Run `cadre show ID` to see the model's calls. Describe the required work in the agent's instructions, raise `maxSteps`, or use another model. If a call has failed, correct its cause, or give an optional tool `onFailure: 'return'` and a lookup `effect: 'read'`.",
  },
  RowsFailed: {
    retryable: false,
    fix: 'Run `cadre show ID` to find the batch, and `cadre show BATCH` to see why its rows failed. If the task may complete without them, let `run` read `failed` of the result of `map`.',
  },
  WorkRejected: {
    retryable: false,
    fix: "Run `cadre show ID` to see the model's calls, and check the effects that have no `compensate`.",
  },
  RequiredCallRefused: {
    retryable: false,
    fix: "The step cannot complete without this call. If it should, remove the call's `min` from the agent's `calls`.",
  },
  ModelUnknown: {
    retryable: false,
    fix: 'Set CADRE_MODEL to provider/model, such as openai/gpt-6-luna or ollama/llama3.2. See docs/guides/models.md.',
  },
  ModelKeyMissing: {
    retryable: false,
    fix: "Set the provider's key in the environment of the workers, and restart them.",
  },
  ToolsUnavailable: {
    retryable: true,
    fix: "Make sure that the workers can start or reach the MCP server. Its command or URL is in the agent's `mcp`.",
  },
  ToolsChanged: {
    retryable: false,
    fix: "Read the server's new tool descriptions. If they are correct, set `pinned` to the value in the message.",
  },
  PriceUnknown: {
    retryable: false,
    fix: "Add the model's price to the file that CADRE_PRICES names on the workers, or remove `money` from the budget.",
  },
  QuestionAsked: {
    retryable: false,
    fix: 'Answer with `cadre answer ID STEP ANSWER`. The step waits for the answer.',
  },
  QuestionInvalid: {
    retryable: false,
    fix: 'Ask with a unique name, a question, and options that differ.',
  },
  QuestionExpired: {
    retryable: false,
    fix: 'Start again, and answer in time with `cadre answer ID STEP ANSWER`.',
  },
  StepFailed: {
    retryable: false,
    fix: 'Run `cadre show ID` to see the cause, and `cadre saga show ID` to see which steps were undone.',
  },
  CallInvalid: {
    retryable: false,
    fix: 'Correct the code that makes the call, and start the task again.',
  },
  CodeChanged: {
    retryable: false,
    fix: 'Deploy the earlier code again. The task then continues automatically, or at once with `cadre answer ID STEP retry`. If the calls are only reworded, use `accept` instead of `retry`, or `cadre accept` for many tasks. To undo the task, use `fail`. Calls must not depend on Date.now() or Math.random().',
  },
  TaskFull: {
    retryable: false,
    fix: 'Run `cadre answer ID STEP skip --note "..."` to end the work and keep its completed steps. To undo them, use `fail` instead of `skip`.',
  },
  MessageRefused: {
    retryable: false,
    fix: 'Nothing was sent. Run `cadre show ID` to see the state of the task.',
  },
  CancelRefused: {
    retryable: false,
    fix: 'Nothing was stopped. Run `cadre show ID` to see the steps of the task.',
  },
  MessageTimedOut: {
    retryable: false,
    fix: 'Catch this error in `run`, or start again and send the message in time with `cadre send`.',
  },
  VoteUndecided: {
    retryable: false,
    fix: 'Run `cadre show ID --events` to see the ballots, and why some are missing.',
  },
  NeedsAttention: {
    retryable: false,
    fix: 'Test this case with `TestCadre`, which can resolve the step. `callTask` cannot wait for a person.',
  },
  NotParked: {
    retryable: false,
    fix: 'Run `cadre show ID` to see what waits for a person.',
  },
  ApprovalRefused: {
    retryable: false,
    fix: 'The step did not run. `cadre show ID --events` shows who refused it, and why.',
  },
  ApprovalTimedOut: {
    retryable: false,
    fix: 'Start again, and answer in time with `cadre answer ID STEP ANSWER`.',
  },
  NotAsked: {
    retryable: false,
    fix: 'Run `cadre show ID` to see which steps wait for an answer, and for which input.',
  },
  TimeLimitReached: {
    retryable: false,
    fix: 'The steps were undone. Start again with a longer time limit.',
  },
  TerminatedBefore: {
    retryable: false,
    fix: 'Nothing to do: the steps of the terminated execution were undone, as requested.',
  },
  UndoIncomplete: {
    retryable: false,
    fix: 'Run `cadre show ID` to see which runs are not undone, and the command that continues the undo.',
  },
  UndoRefused: {
    retryable: false,
    fix: 'Nothing was undone. Run `cadre show ID` to see the state of the task.',
  },
  NothingToResume: {
    retryable: false,
    fix: 'Run `cadre saga show ID` to see how it ended and what was undone.',
  },
  LockHeld: {
    retryable: false,
    fix: 'Wait until the holder of the lock has ended. If it was terminated, resume it to release the lock.',
  },
  QueueFull: {
    retryable: false,
    fix: 'No step has run. Start the task again when fewer tasks wait for its key. `cadre inbox` lists tasks that block a queue.',
  },
  AgentNotFound: {
    retryable: false,
    fix: 'Run `cadre agents` to list the existing agents. An agent is created when its first task ends.',
  },
  ExchangeRefused: {
    retryable: false,
    fix: 'Correct what the message names, and exchange again. No data was lost.',
  },
  ClockAhead: {
    retryable: false,
    fix: "Correct that machine's clock. Its writes are accepted once they are less than a day ahead.",
  },
  KnowledgeFull: {
    retryable: false,
    fix: 'Empty a collection of the team with `cadre knowledge --clear NAME`, with `--tenant` for that of a tenant. Or remove facts of a user with `cadre knowledge --per FIELD=ID --forget TEXT`. Store large values as artifacts.',
  },
  KnowledgeNotMigrated: {
    retryable: false,
    fix: 'Copy the entries with `cadre knowledge --migrate NAME --to TENANT`, or leave them with the team with `--migrate NAME --keep`. If all tenants share the name, add it to `sharedKnowledge`.',
  },
  BoardFull: {
    retryable: false,
    fix: 'Post fewer or shorter notes. Return large findings as the output of the step.',
  },
  HistoryFileInvalid: {
    retryable: false,
    fix: "Use a file from `cadre export ID`, or a JSON history from Temporal's tools.",
  },
  TaskExists: { retryable: false, fix: 'Use the existing task or batch, or pass a new id.' },
  ForkRefused: { retryable: false, fix: 'Fork at another event. `cadre log` lists them.' },
  DeletionRefused: { retryable: false, fix: 'End or delete what still needs the data, then try again.' },
  DeletionUnfinished: { retryable: true, fix: 'Run the same command again.' },
  MoveRefused: {
    retryable: false,
    fix: 'The source is unchanged. A move needs a stopped team and an unused schema.',
  },
  MoveUnfinished: { retryable: true, fix: 'Stop all workers and clients, then run the same command again.' },
  TaskNotFound: { retryable: false, fix: 'Run `cadre list` to see the existing tasks.' },
  NoLeader: {
    retryable: true,
    fix: 'Start a candidate with `cadre worker`. `cadre leader` lists the candidates.',
  },
  TermTooLow: {
    retryable: false,
    fix: 'Nothing to do: the election continues with a higher term. If this happens often, check the clock of the Temporal server.',
  },
  NoWorker: {
    retryable: true,
    fix: 'Start a worker that runs workflows: `cadre worker`.',
  },
  WorkflowStuck: {
    retryable: true,
    fix: 'Run workers whose code matches the task, then try again. See "A deployment broke replay" in docs/reference/troubleshooting.md.',
  },
  ServerUnreachable: {
    retryable: true,
    fix: 'Start a server with `cadre server`, or set TEMPORAL_ADDRESS.',
  },
  AccessDenied: {
    retryable: false,
    fix: 'Check the API key, the client certificate and their permissions: TEMPORAL_API_KEY, TEMPORAL_TLS_* or the profile.',
  },
  ServerUnavailable: {
    retryable: false,
    fix: 'Set TEMPORAL_ADDRESS, put the `temporal` CLI on PATH, or install Go and run again.',
  },
  DatabaseInUse: {
    retryable: false,
    fix: 'Stop the other server, set TEMPORAL_ADDRESS to use it, or set CADRE_DATA to another folder.',
  },
  ConfigInvalid: {
    retryable: false,
    fix: 'Correct what the message names, and try again.',
  },
  FunctionsUnavailable: {
    retryable: false,
    fix: 'Stop that server and run the command again. It then starts a server that can invoke functions. To keep both servers, set TEMPORAL_ADDRESS=127.0.0.1:7300 and CADRE_DATA to another folder.',
  },
  DeploymentFailed: {
    retryable: false,
    fix: 'If the function was invoked, read its log. The usual causes are its configuration, its variables and its network. If it was not invoked, check the ARN, the role and the external ID. Then deploy again. A change of its code or variables needs a new version.',
  },
  VersionLimitReached: {
    retryable: false,
    fix: 'Delete versions that no task needs, also those of other teams, with `temporal worker deployment delete-version`. Or raise the limit: ask the support of Temporal Cloud, or change its setting on your own server, such as `workercontroller.maxInstances`. Then deploy again.',
  },
  SdkMismatch: {
    retryable: false,
    fix: 'Install a single copy of the Temporal SDK, with the same version of all its packages. `npm ls @temporalio/worker` lists the installed copies.',
  },
} as const satisfies Record<string, { retryable: boolean; fix: string }>;

export type FailureType = keyof typeof FAILURES;

/** The fields of an error from user code that its failure keeps. */
export interface ErrorFields {
  /** The `code` of the error, if it is a text or a number. */
  readonly code?: string | number;
  /** The HTTP status of the error, if it has one from 400 to 599. */
  readonly status?: number;
  /** The `details` of the error as JSON, or `{ leftOut }` if they are too large or not JSON. */
  readonly details?: unknown;
  /** The `cause` of the error. `type` is its name. */
  readonly cause?: { readonly type: string; readonly message: string } & ErrorFields;
}

/** A failure in histories, events and `--json` output. */
export interface FailureInfo extends ErrorFields {
  /**
   * A key of {@link FAILURES}, or the type of an error from user code, such as `Error`, `TypeError` or the
   * type of an ApplicationFailure.
   */
  readonly type: string;
  readonly message: string;
  /** Present if the error was thrown as non-retryable. */
  readonly final?: true;
  /** Present if an earlier attempt had started. The step may then have had an effect. */
  readonly began?: true;
  /** Present if stored data is missing or damaged, or a store has refused a permission. The step is then parked. */
  readonly needsPerson?: true;
  /** @internal Present for CodeChanged if a person can accept these calls. */
  readonly changes?: readonly CallChange[];
  /** Details of the limit that was reached. Present for BudgetReached. */
  readonly short?: Shortfall;
  /** Model usage of all attempts. Absent if there were no calls. */
  readonly usage?: readonly ModelUsage[];
  /** Decisions about calls that were paid twice, or may have been. Absent if there were none. */
  readonly repeated?: readonly Decision[];
}

/**
 * Failure type of a cause. It shows that an earlier attempt had started, although the last attempt could not
 * start.
 */
export const EARLIER_ATTEMPT = 'EarlierAttempt';

/**
 * An error from Cadre. `message` describes the problem. `fix`, from {@link FAILURES}, describes the solution.
 */
export class CadreError extends Error {
  override readonly name = 'CadreError';
  readonly type: FailureType;
  /** Data for programs, such as the problems of a plan. JSON. */
  readonly details: unknown;

  constructor(type: FailureType, message: string, options: { details?: unknown; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? {} : { cause: options.cause });
    this.type = type;
    this.details = options.details;
  }

  get retryable(): boolean {
    return FAILURES[this.type].retryable;
  }

  get fix(): string {
    return FAILURES[this.type].fix;
  }
}

/** Returns an error that names a field or an option, the expected value and the actual value. */
export function fieldError(type: FailureType, what: string, expected: string, got: unknown): CadreError {
  return new CadreError(type, `Expected ${what} to be ${expected}, got ${shownJson(got)}`);
}

export function inputInvalid(what: string, expected: string, got: unknown): CadreError {
  return fieldError('InputInvalid', what, expected, got);
}

/** Returns true for a {@link CadreError}, also from another copy of this module. */
export function isCadreError(
  error: object | string | number | bigint | boolean | symbol | null | undefined,
): error is CadreError;
/**
 * Returns true if a caught value is a {@link CadreError}. A check for the type `StepFailed` then narrows its `details`.
 *
 * @example
 * if (isCadreError(error) && error.type === 'StepFailed') console.log(error.details.failed.failure.type);
 */
export function isCadreError(error: unknown): error is CadreError &
  (
    | { readonly type: Exclude<FailureType, 'StepFailed'> }
    | {
        readonly type: 'StepFailed';
        readonly details: {
          readonly failed: { readonly step: string; readonly agent: string; readonly failure: FailureInfo };
        };
      }
  );
export function isCadreError(error: unknown): error is CadreError {
  return error instanceof Error && error.name === 'CadreError' && isFailureType((error as CadreError).type);
}

/** Returns true if a stopping worker returned its work. This is not a failure of the work. */
export function isHandedBack(failure: Pick<FailureInfo, 'type'>): boolean {
  return failure.type === ('HandedBack' satisfies FailureType);
}

/** Returns true if a term was refused because it is not higher than all earlier ones. */
export function isTermTooLow(failure: FailureInfo): boolean {
  return failure.type === ('TermTooLow' satisfies FailureType);
}

export function isFailureType(type: unknown): type is FailureType {
  return typeof type === 'string' && Object.hasOwn(FAILURES, type);
}

/**
 * Returns the fix for a failure type, or undefined for types from user code. The commands in the text use
 * `task` and `step`, or the placeholders ID and STEP. `short`: details of a BudgetReached failure. `undone`:
 * true if the task has undone its steps.
 */
export function fixFor(
  type: string,
  { task = 'ID', step = 'STEP', short, undone }: FixContext = {},
): string | undefined {
  if (type === 'TimedOut') return TIMED_OUT_FIX;
  if (!isFailureType(type)) return undefined;
  const names: Readonly<Record<string, string>> = { ID: task, STEP: step };
  const fix =
    type === 'BudgetReached' && short !== undefined ? shortfallFix(short, undone, task) : FAILURES[type].fix;
  return fix.replace(/\b(ID|STEP)\b/g, (name) => names[name] ?? name);
}

/** Fix for Temporal's own timeout failure. */
const TIMED_OUT_FIX =
  'HEARTBEAT: the worker ended, or the agent blocked its event loop. Move long computations to a worker thread or a program, or raise `heartbeatTimeout`. START_TO_CLOSE: raise `startToClose`. SCHEDULE_TO_START: start a worker that runs the agent.';

/** Context of a failure for {@link fixFor}. */
export interface FixContext {
  readonly task?: string;
  readonly step?: string;
  readonly short?: Shortfall | undefined;
  readonly undone?: boolean;
}
