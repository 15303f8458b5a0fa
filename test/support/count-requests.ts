/** Counts what this process asks of PostgreSQL and Temporal. */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { Client as SqlClient } from 'pg';

export interface Requests {
  statements: number;
  /** The rows that PostgreSQL has returned. */
  rows: number;
  /** The names of the methods, once per call. */
  calls: string[];
  /** The workflows that Temporal's searches have returned. */
  listed: number;
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Counts the calls of `client`, and the statements of connections with the `application_name` "counted". */
export async function countRequests<Value>(
  client: Client,
  work: () => Promise<Value>,
): Promise<Requests & { value: Value }> {
  const counts: Requests = { statements: 0, rows: 0, calls: [], listed: 0 };
  const sql = SqlClient.prototype as unknown as { query: Method };
  const grpc = Reflect.get(client.connection, 'client') as { makeUnaryRequest: Method };
  const [{ query }, { makeUnaryRequest }] = [sql, grpc];
  sql.query = function (...args) {
    const result = query.apply(this, args);
    const { connectionParameters } = this as { connectionParameters: { application_name?: string } };
    if (connectionParameters.application_name !== 'counted') return result;
    counts.statements += 1;
    void (result as Promise<{ rows?: unknown[] }>).then(
      ({ rows = [] }) => (counts.rows += rows.length),
      () => undefined,
    );
    return result;
  };
  grpc.makeUnaryRequest = function (path, ...args) {
    const done = args.pop() as (error: unknown, bytes?: Uint8Array) => void;
    const method = (path as string).split('/').at(-1) ?? '';
    // A worker with the same client sends this probe at any time.
    if (method !== 'GetSystemInfo') counts.calls.push(method);
    return makeUnaryRequest.call(this, path, ...args, (error: unknown, bytes?: Uint8Array) => {
      if (bytes && method === 'ListWorkflowExecutions')
        counts.listed +=
          temporal.api.workflowservice.v1.ListWorkflowExecutionsResponse.decode(bytes).executions.length;
      done(error, bytes);
    });
  };
  try {
    const value = await work();
    return { ...counts, value };
  } finally {
    sql.query = query;
    grpc.makeUnaryRequest = makeUnaryRequest;
  }
}
