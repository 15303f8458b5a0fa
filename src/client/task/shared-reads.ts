/** Lets the parts of one report share their reads of Temporal. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../connection/grpc-status';
import { inheritExtensions } from '../extensions/extend-client';

const answersByView = new WeakMap<Client, Map<string, Promise<unknown>>>();

/**
 * Returns a view of `client` that describes each workflow and reads each last run only once. Its answers become outdated,
 * so drop it after the report, and never base a change on it.
 */
export function withSharedReads(client: Client): Client {
  const view = inheritExtensions(client, Object.create(client) as Client);
  answersByView.set(view, new Map());
  return view;
}

/** Runs `read`, unless `client` is a view from {@link withSharedReads} that has read `key` before. */
export function readShared<Value>(client: Client, key: string, read: () => Promise<Value>): Promise<Value> {
  const answers = answersByView.get(client);
  const answer = answers?.get(key) ?? read();
  answers?.set(key, answer);
  return answer as Promise<Value>;
}

/** Returns undefined if the server has no workflow with this id. */
export function describeWorkflow(
  client: Client,
  id: string,
): Promise<WorkflowExecutionDescription | undefined> {
  return readShared(client, `describe ${id}`, () =>
    client.workflow.getHandle(id).describe().catch(unlessNotFound),
  );
}
