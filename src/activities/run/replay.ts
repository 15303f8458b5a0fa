import type { Replay } from '../../core/delegation/pass';
import type { CallRecord } from '../../core/delegation/types';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import type { ArtifactStore } from '../../storage/artifact-store';
import { codeChanged } from '../delegation/code-changed';
import { type Task, checkedTaskInput } from '../tasks/define-task';
import { checkCalledKey } from '../tasks/queue-key';
import { checkRuntime } from './check-runtime';
import { loadFor, settledOf } from './deliveries';
import { TaskFunction } from './task-function';
import { formatRead } from './unrecorded-reads';
import { scopeFields } from '../../core/task/task-scope';

/** Runs a task's function from its start, with the recorded results. Throws CodeChanged if it takes another path. */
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
    const error = await codeChanged(who, missing, running.matcher.added, artifacts, instead);
    const read = running.unrecordedRead;
    if (read === undefined) return error;
    const hint = `\`run\` ${formatRead(read)}: if that is the cause, a rollback does not help`;
    return new CadreError('CodeChanged', `${error.message}. ${hint}`);
  };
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
    if (!running.open.has(step) || running.end() !== undefined) throw await changed(record);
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
  const missing =
    running.matcher.missing().find((record) => !mayFollow(record)) ?? (running.end() && awaited);
  if (missing !== undefined) throw await changed(missing);
  return running;
}

function parseAgain(task: Task, input: unknown): Promise<unknown> {
  return checkedTaskInput(task, input).catch((error: unknown) => {
    throw new CadreError('CodeChanged', failureInfo(error).message);
  });
}
