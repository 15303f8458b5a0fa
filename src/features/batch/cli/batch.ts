import { basename, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { rowFileField } from '../worker/row-file-field';
import type { Task } from '../../../activities/tasks/define-task';
import { taskNamed, tasksByName } from '../../../activities/tasks/tasks-by-name';
import type { BatchHandle, BatchOptions } from '../client';
import { acceptsChanges, checkedOptions, isFolder } from '../client/batch-options';
import { type FoundBatch, type LocalChecks, findBatch } from '../client/find-batch';
import { type StartContext, startFound, stopForUpdate } from '../client/start-batch';
import { failureInfo } from '../../../core/errors/failure-info';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { PAUSE_ADVICE, formatRest } from '../format/batch-start';
import { continueAdvice } from '../format/rows';
import { checkRows, refuseWorkflow, viewOfTask } from '../worker/check-batch';
import { refuseRepeatedWrite } from '../worker/refuse-repeated-writes';
import { mayWrite } from '../worker/refuse-writes';
import { teamHash } from '../../../workers/hashes/team-hash';
import { checkFields } from '../worker/check-fields';
import { checkOnly, writeCheck } from './check';
import {
  ACCEPT_LINE_OPTION,
  ENCODING_OPTION,
  type ReadFlags,
  SHEET_OPTION,
  parseReadFlags,
} from './read-flags';
import { StartOutput } from './start-output';
import { hasStopped, writeStop } from './batch-stop';
import { writeCauses, writeProgress } from './batch-format';
import { BUDGET_FLAG, BUDGET_HELP, budgetOf } from '../../../cli-kit/options/budget-flag';
import { type CommonFlags, withCommonOptions } from '../../../cli-kit/options/connection-options';
import { WORKER_OPTION, type WorkerFlags, formatWorkerFlag } from '../../../cli-kit/options/worker-flags';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { type TeamSession, withTeam } from '../../../cli-kit/task/follow';
import { warnOfFlag } from '../../../cli-kit/options/ignored-flags';
import { onInterrupt } from '../../../cli-kit/interrupt';
import { webUiLink } from '../../../cli-kit/links';
import { type Output, count } from '../../../cli-kit/output';
import { ResultsFile, checkResultsPath, checkWritable } from './results-file';
import { configOf, openSessionWithServer } from '../../../cli-kit/session';
import { wholeNumber } from '../../../cli-kit/options/whole-number';
import { hasWorker } from '../../../cli-kit/with-worker';
import {
  CONTEXT_OPTION,
  type ScopeFlags,
  TENANT_OPTION,
  scopeOfFlags,
} from '../../../cli-kit/options/scope-flags';
import { pollUntil } from '../../../util/waiting';
import { warningCountField } from '../../../core/task/rows';

interface BatchFlags extends CommonFlags, ReadFlags, ScopeFlags, WorkerFlags {
  readonly task: string;
  readonly out?: string;
  readonly atOnce?: number;
  readonly budget?: string;
  readonly id?: string;
  readonly retryFailed?: boolean;
  readonly update?: boolean;
  readonly rerunChanged?: boolean;
  readonly check?: boolean;
  readonly limit?: number;
}

const PROGRESS_INTERVAL = 5000;
const IDLE_CHECK_INTERVAL = 50;
const FLAGS = {
  atOnce: '--at-once',
  budget: '--budget',
  retryFailed: '--retry-failed',
  update: '--update',
  rerunChanged: '--rerun-changed',
  limit: '--limit',
  context: '--context',
  tenant: '--tenant',
  id: '--id',
  out: '--out',
} as const;
const WAITS = {
  retry: 'still runs. --retry-failed waits until each row has ended or waits for a person.',
  update: 'still runs. It stops first, and then continues with the changed rows.',
  stop: 'is stopping. It continues when it has stopped.',
} as const;

export function batchCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('batch')
      .argument(
        '<file>',
        'the rows: CSV, TSV, XLSX, JSON Lines, JSON, a folder of documents, or - for standard input',
      )
      .requiredOption('--task <name>', 'a task of the configuration: see cadre tasks')
      .option(...ENCODING_OPTION)
      .option(...SHEET_OPTION)
      .option(...ACCEPT_LINE_OPTION)
      .option(
        '--out <file>',
        'file for the results: JSON Lines, or a table if it ends in .csv or .tsv (default: FILE.results.jsonl)',
      )
      .option(
        '--at-once <rows>',
        'rows that run at the same time (default: 50; local models: 4)',
        wholeNumber(1, 1000),
      )
      .option(BUDGET_FLAG, `limits for all rows together, ${BUDGET_HELP}`)
      .option(...CONTEXT_OPTION)
      .option(...TENANT_OPTION)
      .option('--id <id>', "the batch's id (default: made of the task, context, tenant and rows)")
      .option('--check', 'only validate the rows')
      .option(
        '--limit <rows>',
        'pause after this many rows, and estimate cost and time of the rest',
        wholeNumber(1, 1_000_000),
      )
      .option(
        '--update',
        'continue the earlier batch of a changed file: run new rows and corrected failed rows',
      )
      .option('--retry-failed', 'like --update, and run all failed rows again')
      .option(
        '--rerun-changed',
        'like --update, and run changed rows again even if their effects still stand',
      )
      .option(...WORKER_OPTION)
      .option('--no-worker', 'leave the work to workers that run elsewhere'),
  ).action((file: string, flags: BatchFlags) =>
    execute(flags, (output) => {
      if (flags.check) return check(file, flags, output);
      const ordered = new StartOutput(output.json);
      return runBatch(file, flags, ordered).finally(() => ordered.release());
    }),
  );
}

async function check(file: string, flags: BatchFlags, output: Output): Promise<number> {
  for (const [name, flag] of Object.entries(FLAGS)) if (name in flags) warnOfFlag(flag, 'with --check');
  const workerFlag = formatWorkerFlag(flags);
  if (workerFlag !== undefined) warnOfFlag(workerFlag, 'with --check');
  const { tasks = [] } = await configOf(flags);
  return checkOnly(file, taskNamed(tasksByName(tasks), flags.task), output, parseReadFlags(flags));
}

async function runBatch(file: string, flags: BatchFlags, output: StartOutput): Promise<number> {
  const path = resolve(flags.out ?? `${file === '-' ? 'stdin' : basename(file)}.results.jsonl`);
  checkResultsPath(path);
  await checkWritable(path, file);
  const budget = flags.budget === undefined ? undefined : budgetOf(flags.budget);
  const { tasks = [], agents } = await configOf(flags);
  const task = tasks.find(({ name }) => name === flags.task);
  if (task !== undefined) refuseWorkflow(task);
  const { id, atOnce, retryFailed, update, rerunChanged, limit } = flags;
  const options = checkedOptions({
    task: flags.task,
    rows: file,
    ...parseReadFlags(flags),
    fileField: task && isFolder(file) ? rowFileField(task) : undefined,
    ...scopeOfFlags(flags),
    ...omitUndefined({ id, atOnce, budget, retryFailed, update, rerunChanged, limit }),
  });
  const checks: LocalChecks | undefined = task && {
    checkFields: () => checkFields(file, task, parseReadFlags(flags)),
    mayWrite: mayWrite(agents),
    refuseRepeatedWrite: (row) => refuseRepeatedWrite(row, agents),
  };
  let repaired: string | undefined;
  if (flags.worker !== false && acceptsChanges(options)) {
    const interrupt = onInterrupt(() => undefined);
    repaired = await stopBeforeWorker(checks, options, flags, output).finally(() => interrupt.release());
    if (interrupt.signal.aborted) return notStarted(output);
  }
  const ids = repaired === undefined ? [] : [repaired];
  return withTeam(
    flags,
    output,
    async (session, signal) => {
      const { at } = session;
      // Other workers may have tasks that the configuration here does not have.
      if (session.worker() !== undefined) taskNamed(tasksByName(tasks), flags.task);
      const found = await findBatch(session.client, options, checks);
      const started = await start(session, found, task, options, output, signal);
      if (started === undefined) return notStarted(output);
      if (typeof started === 'string') return left(started, session, output);
      const link = webUiLink(at, started.id);
      if (link !== undefined) output.line(`  watch   ${link}`);
      const results = await ResultsFile.open(path, started.inputs(), found.columns);
      try {
        await follow(started, results, output, signal);
        return await summarize(started, results, output);
      } catch (error) {
        if (!signal.aborted) return await stopped(started, results, error, output);
        // A second Ctrl-C ends the process at once. Otherwise more rows can end while the worker stops.
        await results.addAll(started.finished());
        await pollUntil(() => !session.worker()?.isBusy, { interval: IDLE_CHECK_INTERVAL });
        await results.addAll(started.finished());
        return await left(started.id, session, output, writeFinished(results, output));
      } finally {
        await results.close();
      }
    },
    { leader: false, repair: ids.length > 0 || flags.worker ? () => ({ ids }) : undefined },
  );
}

function notStarted(output: Output): number {
  output.line('Stopped: nothing was started.');
  return EXIT.interrupted;
}

/**
 * Requests the stop of an interrupted batch first. The worker of this command would continue it with the old rows.
 * Returns the id of the batch, unless it is new.
 */
async function stopBeforeWorker(
  checks: LocalChecks | undefined,
  options: BatchOptions,
  flags: BatchFlags,
  output: Output,
): Promise<string | undefined> {
  const session = await openSessionWithServer(flags, output);
  try {
    const found = await findBatch(session.client, options, checks);
    await stopForUpdate(session.client, found);
    return found.known === undefined ? undefined : found.id;
  } finally {
    await session.close();
    await session.server.stop();
  }
}

/** Starts or continues the batch. Returns only its id if Ctrl-C ends the wait for its current run, and undefined if it came before a new batch. */
async function start(
  { client, config }: TeamSession,
  found: FoundBatch,
  task: Task | undefined,
  options: BatchOptions,
  output: StartOutput,
  signal: AbortSignal,
): Promise<BatchHandle | string | undefined> {
  const wait = new AbortController();
  let awaited: string | undefined;
  const checked = task && (await checkRows(task, found.inputs, found.rows, found.place));
  if (signal.aborted && found.known === undefined) return undefined;
  const context: StartContext = {
    team: task && teamHash(config.agents, config.tasks),
    task: task && viewOfTask(task, client.artifacts),
    starts(begun) {
      output.start(begun, checked);
      if (checked === undefined)
        output.line(`! The rows were not validated: the configuration here has no task "${options.task}".`);
      else if (checked.invalid > 0) writeCheck(checked, output);
    },
    ignored: (option, reason) => warnOfFlag(FLAGS[option], `because ${reason}`),
    waits(id, reason) {
      awaited = id;
      signal.throwIfAborted();
      signal.addEventListener('abort', () => wait.abort());
      output.release(`The batch ${id} ${WAITS[reason]}`);
    },
  };
  try {
    return await client.temporal.withAbortSignal(wait.signal, () =>
      startFound(client, found, options, context),
    );
  } catch (error) {
    if (signal.aborted && awaited !== undefined) return awaited;
    throw error;
  }
}

/** Writes the results and the progress until the batch ends. */
async function follow(
  batch: BatchHandle,
  results: ResultsFile,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  const progress = new AbortController();
  const over = AbortSignal.any([signal, progress.signal]);
  const wait = () => delay(PROGRESS_INTERVAL, undefined, { signal: over }).catch(() => undefined);
  const shown = writeProgress(batch, output, wait, over);
  await results.addAll(batch.results({ signal })).finally(() => progress.abort());
  await shown;
}

async function summarize(batch: BatchHandle, results: ResultsFile, output: Output): Promise<number> {
  const { failed, warned } = results;
  const { paused } = batch.start?.limit === undefined ? {} : await batch.status();
  const outdated = batch.start?.outdated.length ?? 0;
  const mark = failed + warned + outdated === 0 ? output.paint('green', '✓') : output.paint('yellow', '!');
  const rows = paused
    ? `Paused after ${results.rows} of ${count(batch.rows, 'row')}`
    : count(results.rows, 'row');
  const counts = [rows, `${failed} failed`];
  if (warned > 0) counts.push(`${warned} with warnings`);
  if (outdated > 0) counts.push(`${outdated} outdated`);
  output.line(`${mark} ${counts.join(', ')}: ${results.path}`);
  if (warned > 0) output.line('  → Work may be missing or repeated. See `warnings` in the results.');
  const causes = await writeCauses(batch, failed, output);
  if (failed > 0)
    output.line(
      '  → To run them again, add --retry-failed to the command. You can correct them in the file first.',
    );
  if (paused) output.line(`  ${formatRest(paused)}\n  → ${PAUSE_ADVICE}`);
  output.value({
    batch: batch.id,
    rows: results.rows,
    failed,
    ...warningCountField(warned),
    out: results.path,
    causes,
    paused,
  });
  return failed === 0 ? EXIT.done : EXIT.failed;
}

/** Reports the stop of the batch. Throws `error` if it has another cause. */
async function stopped(
  batch: BatchHandle,
  results: ResultsFile,
  error: unknown,
  output: Output,
): Promise<number> {
  const info = failureInfo(error);
  const current = await batch.status();
  // `cadre cancel --undo` may have started its run already.
  const status = info.type === 'Cancelled' ? { ...current, status: 'cancelled' as const } : current;
  if (!hasStopped(status)) throw error;
  await results.addAll(batch.finished());
  const halfDone = await batch.halfDone();
  const file = writeFinished(results, output);
  const causes = await writeCauses(batch, status.failed, output);
  writeStop(batch.id, status, halfDone, output);
  const fix = continueAdvice(status.failure);
  output.value({ batch: batch.id, ...status, ...file, causes, halfDone, error: { ...info, fix } });
  return EXIT.failed;
}

/** Names the file of an unfinished batch, and returns the same for `--json`. */
function writeFinished({ rows, path }: ResultsFile, output: Output): { finished: number; out: string } {
  output.line(`  ${count(rows, 'finished row')}: ${path}`);
  return { finished: rows, out: path };
}

/** Says whether the batch continues after Ctrl-C, because it costs money as long as it runs. */
async function left(id: string, session: TeamSession, output: Output, file: object = {}): Promise<number> {
  const continues = await hasWorker(session, session.worker()).catch(() => false);
  output.line(
    continues
      ? 'This command has stopped, but the batch continues on other workers. To see its results, run the same command again.'
      : 'Stopped. To continue, run the same command again. The batch also continues when another worker starts.',
  );
  output.line(`  → npx --no-install cadre cancel ${id}  ends the batch and keeps its finished rows`);
  output.value({ batch: id, status: 'running', continues, ...file });
  return EXIT.interrupted;
}
