import { turnOfTask } from '../../core/thread/turn-of-task';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { TurnRecords } from '../../storage/thread/thread-store';
import type { PartSetup } from '../part-setup';
import { readHandedWork } from '../rules/handed-work';
import type { AgentTools } from '../tools/agent-tools';
import { CallHistory, type HistorySource } from './call-history';
import type { EarlierCall } from './types';
import { countsAsWrite, isToolCallKey } from './writes';

/** Returns the history by which the gate judges the calls of a model agent. */
export async function openHistory<Input, Output>(
  setup: Pick<PartSetup<Input, Output>, 'agent' | 'context' | 'turn' | 'transcript' | 'tools'>,
  { loop, declaredNames, mayWrite }: AgentTools,
): Promise<CallHistory> {
  const { agent, transcript, tools } = setup;
  const { delegates, definition } = agent;
  // A hook may add the tools that only `rights` names.
  const hooked = Object.keys(('agent' in definition ? definition.rights : undefined) ?? {});
  const names = new Set([...declaredNames, ...hooked, ...delegates.keys()]);
  const describe: HistorySource['describe'] = (name) => {
    if (!names.has(name)) return undefined;
    const delegate = delegates.get(name);
    const rights = loop.rights(name);
    return {
      isWrite: mayWrite(name) && (delegate !== undefined || countsAsWrite(rights)),
      isTolerated: (delegate ?? rights).onFailure === 'return' || tools.isDroppedWithAgent(name),
    };
  };
  const replacedWrites = [...names].some(mayWrite) ? await readReplacedWrites(setup) : [];
  return new CallHistory(tools, {
    transcript,
    replacedWrites,
    handedFailures: await readHandedFailures(setup),
    describe,
    parallelWrites: definition.parallelWrites,
  });
}

async function readHandedFailures<Input, Output>({
  agent,
  context,
}: Pick<PartSetup<Input, Output>, 'agent' | 'context'>): Promise<EarlierCall[]> {
  const { calls } = await readHandedWork(context);
  return calls.flatMap(({ name, input, key }): EarlierCall[] => {
    if (name === undefined || key === undefined) return [];
    // A tool of one agent may have the name of another agent's delegate.
    const isOfSameKind = isToolCallKey(key) !== agent.delegates.has(name);
    return isOfSameKind ? [{ name, input, key, outcome: 'failed', isWrite: true }] : [];
  });
}

async function readReplacedWrites<Input, Output>({
  context,
  turn,
}: Pick<PartSetup<Input, Output>, 'context' | 'turn'>): Promise<readonly ReplacedWrite[]> {
  if (turn !== undefined) return turn.replacedWrites;
  const id = turnOfTask(context.task);
  const start = id === undefined ? undefined : await new TurnRecords(context.artifacts, id).start.read();
  return start?.kind === 'started' ? (start.replacedWrites ?? []) : [];
}
