/** The reasons why a call is not rehearsed. */
import { failureInfo } from '../../../core/errors/failure-info';
import type { NotRehearsed, NotRehearsedReason } from './types';

export const NOT_REHEARSED_MESSAGES: Readonly<Record<NotRehearsedReason, string>> = {
  prepareStep: 'The agent has `prepareStep`, which a rehearsal does not run',
  prepareCall: 'The agent has `prepareCall`, which a rehearsal does not run',
  providerTool: "The call needs a provider's own tool",
  mcpLogin: 'An MCP server of the agent needs a login',
  agentMissing: 'The local configuration has no model agent of this name',
  calledByCode:
    "The call came from code, a framework, the leader or a compensation, not from a model agent's step",
  summary: 'The call summarised a conversation, or was a recovery check',
  promptNotRecorded: 'The record does not have the whole prompt or input of the call',
  requestNotRecorded:
    'The model, tools or options of the call are neither in the record nor in the local configuration',
  dataMissing: 'Data of the call was deleted, or is in another artifact store',
  answerUnusable: 'The agent could not use the new answer',
  setupFailed: 'The local agent failed to make its request',
};

/** Ends the rehearsal of a call without a comparison. */
export class Unrehearsable extends Error {
  constructor(
    readonly reason: NotRehearsedReason,
    cause?: unknown,
  ) {
    const detail = cause === undefined ? '' : `: ${failureInfo(cause).message}`;
    super(`${NOT_REHEARSED_MESSAGES[reason]}${detail}`, { cause });
  }
}

const MISSING: readonly string[] = ['ArtifactMissing', 'TaskNotFound'];
const OUTAGES: readonly string[] = ['ArtifactsUnavailable', 'ServerUnreachable', 'ToolsUnavailable'];

/** Throws `error` unless it means that the call cannot be rehearsed. */
export function toNotRehearsed(error: unknown): NotRehearsed {
  const known = MISSING.includes(failureInfo(error).type) ? new Unrehearsable('dataMissing') : error;
  if (!(known instanceof Unrehearsable)) throw error;
  return { kind: 'notRehearsed', reason: known.reason, message: known.message };
}

/** Throws the error of the local agent as `setupFailed`. An outage keeps its type, so that the call is tried again. */
export function failSetup(error: unknown): never {
  throw isDataFailure(error) ? error : new Unrehearsable('setupFailed', error);
}

/** Returns true if the record is incomplete or out of reach, so that the local agent is not at fault. */
export function isDataFailure(error: unknown): boolean {
  return error instanceof Unrehearsable || [...MISSING, ...OUTAGES].includes(failureInfo(error).type);
}
