/** The operations on background jobs that a worker offers to model agents. */
import type { ThreadJob } from '../core/thread/job';
import type { AgentContext } from './agent-context';
import type { AgentCallOptions } from './delegation/call';

export interface JobRequest extends Pick<AgentCallOptions, 'approval' | 'policy' | 'trusted'> {
  readonly kind: 'agent' | 'task';
  readonly name: string;
  readonly input: unknown;
  /** The agents that the starter may call only with an approval. They replace no agent of the job. */
  readonly gatedAgents?: readonly string[];
}

/** Each `context` is that of a step in a turn. All methods are safe to repeat. */
export interface JobAccess {
  /** Returns the id of the job. */
  start(context: JobContext, request: JobRequest): Promise<string>;
  /** Resolves when the job of the step with the idempotency key `action` has ended and is undone. */
  takeBack(context: JobContext, action: string): Promise<void>;
  list(context: JobContext): Promise<ThreadJob[]>;
  /** Requests the cancellation. Returns the job as it was before, or undefined if the thread has no such job. */
  cancel(context: JobContext, job: string): Promise<ThreadJob | undefined>;
}

export type JobContext = Pick<
  AgentContext,
  'task' | 'step' | 'parent' | 'inputFrom' | 'idempotencyKey' | 'artifacts' | 'signal'
>;
