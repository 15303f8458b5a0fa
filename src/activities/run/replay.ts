import type { Replay } from '../../core/delegation/pass';
import type { CallRecord } from '../../core/delegation/types';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import type { ArtifactStore } from '../../storage/artifact-store';
import { type CallPair, isShifted, pairCalls } from '../delegation/call-pairs';
import { callsReworded, codeChanged } from '../delegation/code-changed';
import { type Task, checkedTaskInput } from '../tasks/define-task';
import { checkCalledKey } from '../tasks/queue-key';
import { checkRuntime } from './check-runtime';
import { loadFor, settledOf } from './deliveries';
import { TaskFunction } from './task-function';
import { formatRead } from './unrecorded-reads';
import { scopeFields } from '../../core/task/task-scope';

/**
 * Runs a task's function from its start, with the recorded results. Throws CodeChanged if it takes another path. It
 * first continues past reworded calls, so that the error lists all of them, and only if an acceptance would help.
 */
export async function replay(
  past: Replay,
  task: Task | undefined,
  artifacts: ArtifactStore,
  now: number = past.since,
): Promise<TaskFunction> {
  const who = `The task "${past.task}"`;
  const run = task?.run;
  if (task === undefined || run === undefined)
    throw new CadreError('CodeChanged', `${who} has no function \`run\` on this worker`);
  checkRuntime([task]);
  const running = new TaskFunction(past.task, past.seed, past.since, past.calls, now, past);
  const changed = async (missing: CallRecord): Promise<CadreError> => {
    const end = running.end();
    const instead =
      end && ('error' in end ? `it now throws: ${failureInfo(end.error).message}` : 'it now returns before');
    return withHint(running, await codeChanged(who, missing, running.matcher.added, artifacts, instead));
  };
  const reworded: CallPair[] = [];
  const given = past.input && (await loadFor(running, past.input, artifacts));
  // The invalid input of a called task fails its step.
  const parse = past.called && past.calls.length === 0 ? checkedTaskInput : parseAgain;
  const input = past.parses ? await parse(task, given) : given;
  if (past.called && past.calls.length === 0) checkCalledKey(task, input, past);
  if ((past.called ?? past).untrusted === undefined) running.matcher.taskInput = given;
  await running.start((context) => run(input, { ...context, ...scopeFields(past) }));
  const open = new Map(past.calls.filter(({ spare }) => !spare).map((record) => [record.id, record]));
  for (const { step, at } of past.delivered) {
    const record = open.get(step) as CallRecord;
    open.delete(step);
    if (!running.open.has(step)) reworded.push(...replaceCalls(running, record));
    if (!running.open.has(step) || !running.accepts(step)) throw await changed(record);
    const settled = await settledOf(running, record, artifacts);
    if ('problem' in settled)
      throw new CadreError('CodeChanged', `${who} now rejects "${step}". ${settled.problem}`);
    await running.deliver(record, settled, at);
  }
  const [awaited] = open.values();
  // New calls may come before a wait that the function has not passed. It reaches the wait in a later pass.
  const mayFollow = ({ id, wait }: CallRecord): boolean =>
    wait !== undefined &&
    running.end() === undefined &&
    (running.matcher.added.length > 0 || past.postponed?.includes(id) === true);
  for (const record of running.matcher.missing())
    if (!running.open.has(record.id) && !mayFollow(record)) reworded.push(...replaceCalls(running, record));
  const missing =
    running.matcher.missing().find((record) => !mayFollow(record)) ?? (running.end() && awaited);
  if (missing !== undefined) throw await changed(missing);
  const [first, ...others] = reworded;
  if (first !== undefined) {
    const error = isShifted(reworded, running.matcher.added, past.calls)
      ? await codeChanged(who, first.record, [first.step], artifacts)
      : await callsReworded(who, [first, ...others], artifacts);
    throw withHint(running, error);
  }
  // Earlier passes have recorded what the function has streamed up to here.
  if (past.calls.some(({ spare }) => !spare)) running.output.take();
  return running;
}

/** Lets the new calls that the function has made in place of `missing` and its siblings get the recorded results. */
function replaceCalls({ matcher, open }: TaskFunction, missing: CallRecord): CallPair[] {
  const added = matcher.added.filter(({ call }) => call?.after === missing.after);
  const pairs = pairCalls(missing, matcher.missing(), added);
  for (const { step, record } of pairs) {
    const call = open.get(step.id);
    matcher.replace(step, record);
    open.delete(step.id);
    if (call !== undefined) open.set(record.id, { ...call, id: record.id });
  }
  return pairs;
}

function withHint({ unrecordedRead }: TaskFunction, error: CadreError): CadreError {
  if (unrecordedRead === undefined) return error;
  const hint = `\`run\` ${formatRead(unrecordedRead)}: if that is the cause, a rollback does not help`;
  return new CadreError('CodeChanged', `${error.message}. ${hint}`, { details: error.details });
}

function parseAgain(task: Task, input: unknown): Promise<unknown> {
  return checkedTaskInput(task, input).catch((error: unknown) => {
    throw new CadreError('CodeChanged', failureInfo(error).message);
  });
}
