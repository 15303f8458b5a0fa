/** The requests and forms that start a task. */
import type { Budget } from '../../core/budget/budget';

export interface StartRequest {
  /** Name of a task of the configuration. Without `task` and `agent`, the team plans for the goal. */
  readonly task?: string;
  /** Name of an agent to run alone. */
  readonly agent?: string;
  /** A random text. Equal requests with the same key start one task. */
  readonly idempotencyKey?: string;
  readonly goal?: string;
  /** Folder of documents for the goal, as a path on the workers. */
  readonly docs?: string;
  readonly input?: unknown;
  readonly budget?: Budget;
  readonly context?: object;
  readonly tenant?: string;
}

/** An agent that the page can run alone. */
export interface AgentForm {
  readonly name: string;
  readonly description: string;
  /** JSON schema of its input. Null if the schema's library has none. */
  readonly input: Readonly<Record<string, unknown>> | null;
  /** Present if its task asks for an approval: the reason, as a clause. */
  readonly approvalReason?: string;
  /** The field of the context that identifies the user of its memory. */
  readonly userField?: string;
}
