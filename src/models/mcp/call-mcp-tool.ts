/** Sends one tool call to an MCP server. */
import type { Tool } from '@modelcontextprotocol/client';
import { isCadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { truncateBytes } from '../tools/cut-bytes';
import { ReadyRecord } from '../tools/tool-output';
import { CONNECTIONS, type McpCaller } from './mcp-connections';
import { Unanswered } from './mcp-failures';
import { type McpServer, resultBytesOf, timeoutOf } from './mcp-server';
import { convertResult } from './result-pictures';
import { enterSession } from './session-note';

interface McpCall {
  /** The tool as the step has recorded it. */
  readonly tool: { readonly name: string; readonly inputSchema: object };
  readonly input: unknown;
  readonly toolCallId: string;
  /** The id of the model's last call of this server. */
  readonly lastCall: string | undefined;
  readonly signal: AbortSignal;
}

/** Returns the record of the call, with its result or its error. Throws if the attempt cannot continue. */
export async function callMcpTool(
  name: string,
  server: McpServer,
  caller: McpCaller,
  { tool, input, toolCallId, lastCall, signal }: McpCall,
): Promise<ReadyRecord> {
  if (!isRecord(input)) throw new Error('Expected the input to be an object');
  const timeout = timeoutOf(server);
  // Without an output schema, the client does not reject the result of a call that has already had its effect.
  const toolDefinition = { name: tool.name, inputSchema: tool.inputSchema } as Tool;
  let note: string | undefined;
  const record = await CONNECTIONS.use(
    name,
    server,
    caller,
    signal,
    async ({ client, secrets, connection }) => {
      note = enterSession(name, connection, toolCallId, lastCall);
      const result = await client.callTool(
        { name: tool.name, arguments: input },
        { signal, timeout, maxTotalTimeout: timeout, toolDefinition },
      );
      return convertResult(result, (text) => truncateBytes(secrets.hide(text), resultBytesOf(server)));
    },
  ).catch((error: unknown) => {
    if (signal.aborted || isCadreError(error)) throw error;
    return {
      error: (error as Error).message,
      ...(error instanceof Unanswered && { isUnanswered: true as const }),
    };
  });
  return new ReadyRecord({ ...record, ...omitUndefined({ note }) });
}
