/** Reports the outages of MCP servers. The failure of one tool, or of one user's login, is no outage. */
import { errorChain } from '../../core/errors/key-failure';
import { valueAt } from '../../core/values/json';
import { OUTAGES } from '../../util/outage-log';

/** Codes of the system and of `fetch` for a connection or a program that has failed. */
const SYSTEM_CODE = /^(?:E[A-Z]+|EAI_[A-Z]+|UND_ERR_[A-Z_]+)$/;
/** Codes of the MCP client for a server that has not answered. */
const UNANSWERED: readonly unknown[] = ['CONNECTION_CLOSED', 'REQUEST_TIMEOUT'];

interface McpFailure {
  /** The error of the MCP client. Its message is never logged, because it may quote secrets or a tool's input. */
  readonly error: unknown;
  /** True if all users share the connection. */
  readonly isShared: boolean;
  /** Present if the connection could not be opened. It has no secrets. */
  readonly unopened?: Error;
}

export function reportMcpAnswer(name: string): void {
  OUTAGES.noteSuccess(nameServer(name));
}

export function reportMcpFailure(name: string, { error, isShared, unopened }: McpFailure): void {
  const cause = findCause(error, isShared);
  if (isShared && unopened !== undefined)
    OUTAGES.noteFailure(nameServer(name), cause ?? 'no connection', { error: unopened });
  else if (cause !== undefined) OUTAGES.noteFailure(nameServer(name), cause);
}

/** Returns a code such as ECONNREFUSED. The MCP client keeps the errors of a handshake in `data`. */
export function findSystemCode(error: unknown): string | undefined {
  const chain = [...errorChain(error), ...errorChain(valueAt(error, ['data', 'cause']))];
  return chain.map(({ code }) => String(code)).find((code) => SYSTEM_CODE.test(code));
}

function findCause(error: unknown, isShared: boolean): string | undefined {
  const status = Number(valueAt(error, ['data', 'status']));
  if (status >= 500 || (status === 401 && isShared)) return `status ${status}`;
  const code = valueAt(error, ['code']);
  return findSystemCode(error) ?? (UNANSWERED.includes(code) ? String(code) : undefined);
}

function nameServer(name: string): string {
  return `The MCP server "${name}"`;
}
