/** Reports one attempt of a step, a compensation or a decision of the leader as a span and in metrics. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Envelope } from '../../core/attempt/envelope';
import type { HandedBack } from '../../core/attempt/handed-back';
import { isRecord } from '../../core/values/json';
import { type WorkEnd, endOfError, endSpan, inSpan } from './spans';
import { hidesContent, isTelemetryOn, telemetry } from './telemetry';
import type { AttemptScope } from '../attempt/scope';

/** The activity or batch step in which code runs, for spans and log lines. It decides nothing. */
export interface ObservedWork {
  readonly task?: string | undefined;
  readonly step?: string | undefined;
  readonly agent?: string | undefined;
  /** Workflow id of the thread, if the task is a turn. */
  readonly thread?: string | undefined;
}

export const observedWork = new AsyncLocalStorage<ObservedWork>();

export interface ObservedAttempt {
  readonly agent: string;
  readonly envelope: Envelope;
  readonly handedBack?: HandedBack | undefined;
}

export function observeAttempt<Result>(
  { task, attempt }: AttemptScope,
  { agent, envelope, handedBack }: ObservedAttempt,
  work: () => Promise<Result>,
): Promise<Result> {
  if (!isTelemetryOn()) return work();
  const { step, kind, tenant } = envelope;
  const observed = { ...observedWork.getStore(), task, step, agent };
  const operation = kind === 'plan' ? 'plan' : 'invoke_agent';
  const attributes = {
    'gen_ai.operation.name': operation,
    'gen_ai.agent.name': agent,
    'gen_ai.conversation.id': observed.thread,
    'cadre.task.id': observed.task,
    'cadre.step.id': step,
    'cadre.step.kind': kind,
    'cadre.step.attempt': (handedBack?.attemptsUsed ?? 0) + attempt,
    'cadre.tenant': hidesContent() ? undefined : tenant,
  };
  const began = performance.now();
  return inSpan(spanName(kind, agent), { attributes }, async (span) => {
    const end = (how: WorkEnd): void => {
      endSpan(span, how);
      telemetry.metrics?.attemptEnded(agent, kind, how.outcome, (performance.now() - began) / 1000);
    };
    try {
      const result = await observedWork.run(observed, work);
      const delegates = isRecord(result) && result['suspension'] !== undefined;
      end(delegates ? { outcome: 'waiting', type: 'Delegated' } : { outcome: 'completed' });
      return result;
    } catch (error) {
      end(endOfError(error));
      throw error;
    }
  });
}

function spanName(kind: Envelope['kind'], agent: string): string {
  if (kind === 'act') return `invoke_agent ${agent}`;
  return kind === 'undo' ? `compensate ${agent}` : kind;
}
