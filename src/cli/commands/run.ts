import { type Stats, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { type Command, Help, Option } from 'commander';
import type * as readers from '../../features/research/worker/documents/readers';
import { type Task, checkedTaskInput, planOf } from '../../activities/tasks/define-task';
import type { CadreClient, StartOptions } from '../../assembly/cadre-client';
import type { TaskHandle } from '../../assembly/task-handle';
import { CadreError } from '../../core/errors/failures';
import { findDates } from '../../core/task/input-dates';
import { shownJson } from '../../core/values/json';
import { type TaskInput, makeGoal, parseTaskInput } from '../../core/task/input';
import { validatePlan } from '../../core/task/plan';
import { readJsonFile } from '../../util/files/text-file';
import { storeInputFiles } from '../task/file-fields';
import { BUDGET_FLAG, BUDGET_HELP } from '../../cli-kit/options/budget-flag';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import type { PageServer } from '../../features/workbench/server/serve-page';
import { type TeamSession, withTeam, writeTask } from '../../cli-kit/task/follow';
import { webUiLink } from '../../cli-kit/links';
import type { Output } from '../../cli-kit/output';
import { checkGoalAllowed, checkPlanner } from '../../assembly/plan-check';
import { type Session, configOf } from '../../cli-kit/session';
import { type Following, followToEnd } from '../task/task-end';
import { fieldsUsage, readFields } from '../task/task-fields';
import type { LoadedConfig } from '../../assembly/config';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type StartFlags, startOptions } from '../task/start-options';
import { warnOfFlag } from '../../cli-kit/options/ignored-flags';
import {
  CONTEXT_OPTION,
  TENANT_OPTION,
  scopeOfFlags,
  takeScopeFlags,
} from '../../cli-kit/options/scope-flags';
import { DOCS_ENCODING_OPTION, takeEncoding } from '../task/take-encoding';
import { PACKAGE } from '../../util/package-folders';

interface RunFlags extends CommonFlags, StartFlags {
  readonly docs?: string;
  readonly plan?: string;
  readonly input?: string;
  readonly follow?: boolean;
  readonly ui?: boolean;
  readonly detach?: boolean;
  readonly worker: boolean;
  readonly reports: string;
}

/** A task to start. */
interface TaskStart {
  /** Goal and documents, as shown to the user. */
  readonly input: Pick<TaskInput, 'goal' | 'docs'>;
  readonly start: (client: CadreClient, options: StartOptions) => Promise<TaskHandle<unknown>>;
  /** True if the task needs a leader. */
  readonly led: boolean;
}

const EXAMPLE_DOCS = join(PACKAGE, 'examples', 'handbook');
const EXAMPLE_GOAL =
  'When should the on-call engineer fail over the database, who has to approve it, and how often do we rehearse it?';

export function runCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('run')
      .argument(
        '[goal]',
        'name of a task, or a goal for a team with a planner (without a configuration: an example question)',
      )
      .argument('[fields...]', 'input of the task, such as --topic tides (see cadre tasks)')
      .allowUnknownOption()
      .option('--docs <folder>', 'folder of documents, or a single document: Markdown, text, HTML, PDF, DOCX')
      .option('--plan <file>', "JSON file with a plan to use instead of the planner's")
      .option(
        '--input <json>',
        'input of the task as JSON, or a file with it; needed for fields that have the name of an option',
      )
      .option('--id <id>', 'id of the task (default: its name and random digits)')
      .option(
        '--upgrade',
        'with worker versions: move to each new current version instead of staying on the first one',
      )
      .option(BUDGET_FLAG, `limits of the task, ${BUDGET_HELP}`)
      .option('--follow', 'print every event and the text of models as they happen')
      .option('--ui', 'serve the workbench, and print the link to the task (see cadre ui)')
      .option('--detach', 'start the task, print its id, and do not wait')
      .option('--no-worker', 'start no worker here, and use those that run elsewhere')
      .option('--reports <folder>', 'folder for the report', 'reports')
      // Commander must not parse these, because a task may have fields with their names.
      .configureHelp({
        visibleOptions: (command) => [
          ...new Help().visibleOptions(command),
          new Option(...DOCS_ENCODING_OPTION),
          new Option(...CONTEXT_OPTION),
          new Option(...TENANT_OPTION),
        ],
      }),
  ).action((goal: string | undefined, fields: readonly string[], flags: RunFlags) =>
    execute(flags, (output) => run(goal === undefined ? [] : [goal, ...fields], flags, output)),
  );
}

async function run(args: readonly string[], flags: RunFlags, output: Output): Promise<number> {
  const given = startOptions(flags);
  const config = await configOf(flags);
  const scope = takeScopeFlags(args, config.tasks ?? []);
  const options = { ...given, ...scopeOfFlags(scope.flags) };
  const [goal, ...fields] = scope.rest;
  const task = config.tasks?.find(({ name }) => name === goal);
  const start =
    task === undefined
      ? await goalStart(scope.rest, flags, config)
      : await namedStart(task, fields, flags, config);
  return withTeam(
    flags,
    output,
    (session, signal) => runTask(start, options, { session, flags, output, signal }),
    {
      leader: start.led,
      openPage: flags.ui && !flags.detach ? openWorkbench : undefined,
    },
  );
}

/** Loading the workbench's server takes a moment, so it is loaded only if it is needed. */
async function openWorkbench(session: Session): Promise<PageServer> {
  const { openPage } = await import('../../features/workbench/cli/page.js');
  return openPage(session);
}

/**
 * Prepares a task for a goal, which accepts no fields. If there are fields, the name of a task may be
 * misspelled.
 */
async function goalStart(args: readonly string[], flags: RunFlags, config: LoadedConfig): Promise<TaskStart> {
  // Without documents, `--encoding` may be a field of a misspelled task.
  const { encoding, rest } =
    flags.docs === undefined ? { encoding: undefined, rest: args } : takeEncoding(args);
  const [goal, ...fields] = rest;
  if (flags.plan === undefined && !goal?.startsWith('--')) checkGoalAllowed(config, goal);
  const given = [
    ...(goal?.startsWith('--') ? [goal] : []),
    ...fields,
    ...(flags.input === undefined ? [] : ['--input']),
  ];
  const [excess] = given;
  if (excess !== undefined) {
    const what = excess.startsWith('-')
      ? `the unknown option '${excess}'`
      : `the argument ${shownJson(excess)}`;
    const known = config.tasks?.map(({ name }) => name).join(', ') ?? 'none';
    const why = goal === excess ? '' : `: ${shownJson(goal)} is not the name of a task (tasks: ${known})`;
    throw new CadreError('InputInvalid', `cadre run got ${what}${why}`);
  }
  const input = taskInput(goal, flags, omitUndefined({ encoding }));
  if (flags.worker) await checkPlanner(config, input);
  if (
    flags.worker &&
    flags.docs !== undefined &&
    flags.plan === undefined &&
    !config.agents.some(({ name }) => name === 'planner')
  )
    warnOfFlag('--docs', 'on a team without a planner');
  return { input, start: (client, options) => client.start(input, options), led: true };
}

/** Prepares a task of the configuration. Checks its input and plan before anything starts. */
async function namedStart(
  task: Task,
  fields: readonly string[],
  flags: RunFlags,
  config: LoadedConfig,
): Promise<TaskStart> {
  const { name, workflow } = task;
  const given = await storeInputFiles(task, readFields(fields, flags.input, task), flags);
  const goal = makeGoal(name, given);
  const checked = await checkedTaskInput(task, given).catch((error) => {
    throw withUsage(error, task, given);
  });
  if (flags.docs !== undefined) warnOfFlag('--docs', `on the task ${name}: pass the folder in its input`);
  if (workflow !== undefined) {
    if (flags.plan !== undefined) warnOfFlag('--plan', `on the task ${name}, whose code decides the steps`);
    // Refuses values that would not reach the workflow, unless a payload converter may carry them.
    findDates(name, checked, Boolean(config.dataConverter?.payloadConverterPath ?? config.plugins?.length));
    return {
      input: { goal },
      start: (client, options) =>
        client.startWorkflow(workflow, checked, { ...options, parse: false, task: name }),
      led: false,
    };
  }
  if (task.plan !== undefined) validatePlan(await planOf(task, given), undefined);
  const { docs: _docs, ...input } = taskInput(goal, flags, { generatedGoal: true, task: name, input: given });
  return { input, start: (client, options) => client.start(input, options), led: true };
}

/** Adds the parsed input and the correct command line to an InputInvalid. */
function withUsage(error: unknown, task: Task, given: unknown): unknown {
  if (!(error instanceof CadreError) || error.type !== 'InputInvalid') return error;
  const { message, details } = error;
  const usage = `cadre run ${task.name} ${fieldsUsage(task)}`;
  return new CadreError('InputInvalid', `${message}; got ${shownJson(given)}: ${usage}`, {
    details,
    cause: error,
  });
}

function taskInput(
  goal: string | undefined,
  flags: RunFlags,
  more: Pick<TaskInput, 'encoding' | 'generatedGoal' | 'task' | 'input'> = {},
): TaskInput {
  const plan = flags.plan === undefined ? undefined : readPlan(flags.plan);
  if (goal === undefined && flags.docs !== undefined) {
    throw new CadreError(
      'GoalEmpty',
      `There is no question: add one, as in cadre run "your question" --docs ${flags.docs}`,
    );
  }
  const example = goal === undefined && plan === undefined ? EXAMPLE_DOCS : undefined;
  const docs = flags.docs === undefined ? example : resolve(flags.docs);
  if (docs !== undefined && flags.worker) checkDocuments(docs);
  return parseTaskInput({
    goal: goal ?? EXAMPLE_GOAL,
    ...omitUndefined({ docs, plan }),
    ...more,
  });
}

/** Checks the path of the documents at once if a worker on this machine will read them. */
function checkDocuments(docs: string): void {
  const status = statusOf(docs);
  if (status?.isDirectory()) return;
  if (!status?.isFile()) throw new CadreError('DocumentsUnreadable', `There is no folder or file ${docs}`);
  // This import loads the readers for all formats, so it is done only if it is needed.
  const { isReadable } = require('../../features/research/worker/documents/readers') as typeof readers;
  if (isReadable(docs)) return;
  throw new CadreError(
    'DocumentsUnreadable',
    `Expected a folder, or a document in Markdown, text, HTML, PDF or DOCX, got the file ${docs}`,
  );
}

function statusOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    // The file cannot be read, for whatever reason.
    return undefined;
  }
}

function readPlan(file: string): TaskInput['plan'] {
  return validatePlan(readJson(file), undefined);
}

function readJson(file: string): unknown {
  try {
    return readJsonFile(file);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const what = cause instanceof SyntaxError ? `${file} is not JSON` : `Cannot read the plan ${file}`;
    throw new CadreError('PlanInvalid', `${what}: ${reason}`, { cause });
  }
}

/** Starts a task, writes its id, and follows it to its end. */
async function runTask(
  { input, start }: TaskStart,
  options: StartOptions,
  { session, flags, output, signal }: Omit<Following, 'link' | 'began'> & { readonly session: TeamSession },
): Promise<number> {
  const began = Date.now();
  const task = await start(session.client, options);
  const link = webUiLink(session.at, task.id);
  output.line(`  goal    ${input.goal}`);
  if (input.docs !== undefined) output.line(`  docs    ${docsText(input.docs)}`);
  writeTask(task, link, output, session.page);
  const code = await followToEnd(task, { session, flags, output, link, signal, began });
  if (input.docs === EXAMPLE_DOCS && code === EXIT.done && !flags.detach) {
    output.line();
    output.line(
      `Next, in the clone: ${output.paint('bold', 'npm run demo')} kills a leader, opens a breaker and undoes a failed task.`,
    );
  }
  return code;
}

function docsText(docs: string): string {
  if (docs === EXAMPLE_DOCS)
    return `${relative(process.cwd(), docs) || docs} (an example; use --docs FOLDER for your own)`;
  return docs;
}
