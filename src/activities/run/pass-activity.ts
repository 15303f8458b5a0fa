import { inlineBytesAt } from '../../core/delegation/call-limits';
import type { PassOutcome, PassRequest } from '../../core/delegation/pass';
import { errorFields } from '../../core/errors/error-fields';
import { failureInfo, toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo, isCadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { DAMAGED, toDeniedFailure } from '../../core/errors/store-outage';
import { INLINE_MAXIMUM_BYTES } from '../../core/values/stored';
import { store } from '../../storage/stored-values';
import { callRepeated } from '../delegation/code-changed';
import { type CallDependencies, prepareCalls } from '../delegation/prepare-calls';
import type { Task } from '../tasks/define-task';
import { KeyNeeded } from '../tasks/queue-key';
import { Deliveries } from './deliveries';
import { FunctionCache } from './function-cache';
import { replay } from './replay';
import type { TaskFunction } from './task-function';
import { logThrown } from '../find-source';
import type { AgentLog } from '../agent-log';
import { appendCauses, listAggregatedErrors } from '../../core/errors/aggregate-error';

/** Runs one pass of a task's function. It has no effects, and rejects only if the artifact store fails. */
export type PassActivity = (request: PassRequest, log?: AgentLog) => Promise<PassOutcome>;

export interface PassDependencies extends CallDependencies {
  readonly tasks: ReadonlyMap<string, Task>;
  /** Default: a new cache. */
  readonly functions?: FunctionCache;
  /** True if the values of `stream` have no reader, as in a batch. */
  readonly dropsOutput?: boolean;
}

/** Size in bytes up to which the streamed values of a pass stay in history. */
const STREAMED_INLINE_BYTES = 512;

export function passActivity({
  functions = new FunctionCache(),
  dropsOutput = false,
  ...dependencies
}: PassDependencies): PassActivity {
  const { artifacts, tasks } = dependencies;
  return async (request, log) => {
    const { from } = request;
    try {
      const running =
        typeof from === 'string'
          ? functions.take(from)
          : await replay(from, tasks.get(from.task), artifacts, request.now);
      if (running === undefined) return { missed: true };
      const deliveries = new Deliveries(running, request, artifacts);
      const problem = await deliveries.execute();
      if (problem !== undefined) throw new CadreError('CodeChanged', problem);
      const outcome = await reportPass(running, deliveries, request.position, dependencies, log);
      const values = running.output.take();
      const isShown = values.length > 0 && !dropsOutput;
      const streamed = isShown ? await store(artifacts, values, STREAMED_INLINE_BYTES) : undefined;
      const token = outcome.output || outcome.failure ? undefined : functions.keep(running);
      const { receipts } = deliveries;
      return {
        ...outcome,
        ...omitUndefined({ token, streamed }),
        ...(receipts.length === 0 ? {} : { receipts }),
      };
    } catch (error) {
      if (error instanceof KeyNeeded) return { needsKey: error.key };
      const denied = toDeniedFailure(error);
      if (denied !== undefined) return toFailedPass(denied, { needsPerson: true });
      if (!isCadreError(error) || error.retryable) throw toApplicationFailure(error);
      // The function is not at fault if its stored data is damaged.
      return toFailedPass(error, DAMAGED.includes(error.type) ? { needsPerson: true } : {});
    }
  };
}

async function reportPass(
  running: TaskFunction,
  deliveries: Deliveries,
  position: number | undefined,
  dependencies: CallDependencies,
  log: AgentLog | undefined,
): Promise<PassOutcome> {
  const { matcher, since } = running;
  const end = running.end();
  if (end !== undefined && 'error' in end)
    return { ...toFailedPass(end.error), ...logThrown(log, 'The function of a task threw', end.error) };
  const repeated = matcher.findRepeated();
  if (repeated !== undefined) throw callRepeated(`The task "${running.task}"`, repeated);
  const givenUp = end && deliveries.listGivenUp();
  const aborted = omitUndefined({ aborted: orUndefined(deliveries.listAborted()) });
  const added = matcher.added.splice(0);
  const first = position ?? matcher.count - added.length + 1;
  const prepared = await prepareCalls(added, dependencies, (index) => inlineBytesAt(first + index));
  if (end === undefined) {
    const { delivered } = deliveries;
    const lost = orUndefined(running.lostMessages());
    const postponed = orUndefined([...matcher.missing(), ...running.listAbandoned()].map(({ id }) => id));
    const losers = running.waitsForPivot
      ? orUndefined([...running.listLosers(), ...running.listDoubted().map(({ id }) => id)])
      : undefined;
    return {
      suspension: { ...prepared, since, delivered, ...omitUndefined({ lost, postponed, losers }) },
      ...aborted,
    };
  }
  // The log shows the calls that the function did not await as cancelled.
  const suspension = { ...prepared, since, delivered: [], ...givenUp };
  const unawaited = added.length === 0 && givenUp === undefined ? aborted : { suspension, ...aborted };
  const inlineBytes = position === undefined ? INLINE_MAXIMUM_BYTES : inlineBytesAt(position);
  const what = `The result of the task "${running.task}"`;
  return { ...unawaited, output: await store(dependencies.artifacts, end.value ?? null, inlineBytes, what) };
}

function orUndefined(list: string[]): string[] | undefined {
  return list.length === 0 ? undefined : list;
}

function toFailedPass(error: unknown, parks: Pick<FailureInfo, 'needsPerson'> = {}): PassOutcome {
  const { type, message, changes } = failureInfo(toApplicationFailure(error));
  const causes = listAggregatedErrors(error).map((cause) => failureInfo(cause).message);
  return {
    failure: {
      type,
      message: appendCauses(message, causes),
      final: true,
      ...parks,
      ...omitUndefined({ changes }),
      ...errorFields(error),
    },
  };
}
