/** Reports one attempt of a step, a compensation or a decision of the leader as a span and in metrics. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Context } from '@temporalio/activity';
import type { Envelope } from '../../core/envelope';
import type { HandedBack } from '../../core/handed-back';
import { isRecord } from '../../core/json';
import { type WorkEnd, endOfError, endSpan, inSpan } from './spans';
import { hidesContent, isTelemetryOn, telemetry } from './telemetry';

/** The activity or batch step in which code runs. */
export interface WorkScope {
  readonly task?: string | undefined;
  readonly step?: string | undefined;
  readonly agent?: string | undefined;
  /** Workflow id of the thread, if the task is a turn. */
  readonly thread?: string | undefined;
}

export const workScope = new AsyncLocalStorage<WorkScope>();

export interface ObservedAttempt {
  readonly agent: string;
  readonly envelope: Envelope;
  readonly handedBack?: HandedBack | undefined;
}

export function observeAttempt<Result>(
  { info }: Context,
  { agent, envelope, handedBack }: ObservedAttempt,
  work: () => Promise<Result>,
): Promise<Result> {
  if (!isTelemetryOn()) return work();
  const { step, kind, tenant } = envelope;
  const scope = { ...workScope.getStore(), task: info.workflowExecution?.workflowId, step, agent };
  const operation = kind === 'plan' ? 'plan' : 'invoke_agent';
  const attributes = {
    'gen_ai.operation.name': operation,
    'gen_ai.agent.name': agent,
    'gen_ai.conversation.id': scope.thread,
    'cadre.task.id': scope.task,
    'cadre.step.id': step,
    'cadre.step.kind': kind,
    'cadre.step.attempt': (handedBack?.attemptsUsed ?? 0) + info.attempt,
    'cadre.tenant': hidesContent() ? undefined : tenant,
  };
  const began = performance.now();
  return inSpan(spanName(kind, agent), { attributes }, async (span) => {
    const end = (how: WorkEnd): void => {
      endSpan(span, how);
      telemetry.metrics?.attemptEnded(agent, kind, how.outcome, (performance.now() - began) / 1000);
    };
    try {
      const result = await workScope.run(scope, work);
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
