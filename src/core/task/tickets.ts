/** Senders share the ids of their updates. A ticket tells them whose message a reply answers. */

export type Ticketed<Reply> = Reply & { readonly ticket?: string };

/** Returns `reply` with the ticket of its message. Senders of earlier releases have none. */
export function withTicket<Reply extends object>(reply: Reply, ticket: string | undefined): Ticketed<Reply> {
  return ticket === undefined ? reply : { ...reply, ticket };
}

/** A shared workflow has answered other senders, but had no room for this one in time. */
export class WorkflowBusy extends Error {
  override readonly name = 'WorkflowBusy';

  constructor(workflowId: string, cause?: unknown) {
    super(`The workflow ${workflowId} gets more requests than it can answer`, { cause });
  }
}
