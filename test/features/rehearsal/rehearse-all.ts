import type { AgentContext } from '../../../src/activities/agent-context';
import { type CallSource, rehearseCall } from '../../../src/features/rehearsal/call/rehearse-call';
import type { CallChange, NotRehearsed, RehearsedCall } from '../../../src/features/rehearsal/call/types';

/** Rehearses the calls of a task in their order, and stores nothing. */
export async function rehearseAll(
  source: CallSource,
  task: string,
  change: CallChange = {},
): Promise<(RehearsedCall | NotRehearsed)[]> {
  const context: Pick<AgentContext, 'calls' | 'signal' | 'log'> = {
    calls: { run: (call) => call.run() },
    signal: new AbortController().signal,
    log: console,
  };
  const results = [];
  for (const { ref } of await source.records.list(task))
    results.push(await rehearseCall(source, ref, change, context));
  return results;
}
