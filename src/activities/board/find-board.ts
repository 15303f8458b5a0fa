import type { BoardPort } from '../../core/board/notes';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { AttemptScope } from '../attempt/scope';
import type { AnyAgent } from '../define-agent';

/** Opens the boards of the tasks on a server. */
export interface Boards {
  open(execution: { readonly workflowId: string; readonly runId: string }): BoardPort;
}

/** Returns the function that opens the board of a step, or undefined if the step has none. */
export function findBoard(
  { localBoard, address }: AttemptScope,
  agent: AnyAgent,
  request: ActRequest,
  boards: Boards | undefined,
): (() => BoardPort) | undefined {
  // A local activity blocks the workflow task that would take its note.
  if (agent.resolvedPolicy.local) return undefined;
  // A user's own workflow has no handlers for the board.
  if (request.added !== undefined) return undefined;
  if (localBoard !== undefined) return () => localBoard;
  return boards && address && (() => boards.open(address.execution));
}
