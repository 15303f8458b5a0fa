import { turnOfTask } from '../../core/thread/turn-of-task';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { TurnRecords } from '../../storage/thread/thread-store';
import type { PartSetup } from '../part-setup';
import type { AgentTools } from '../tools/agent-tools';
import { CallHistory, type HistorySource } from './call-history';
import { readHistory } from './handed-history';

/** Returns the history by which the gate judges the calls of a model agent. */
export async function openHistory<Input, Output>(
  setup: Pick<PartSetup<Input, Output>, 'agent' | 'context' | 'turn' | 'transcript' | 'tools'>,
  { loop, declaredNames, mayWrite }: AgentTools,
): Promise<CallHistory> {
  const { agent, context, transcript, tools } = setup;
  const { delegates, definition } = agent;
  // A hook may add the tools that only `rights` names.
  const hooked = Object.keys(('agent' in definition ? definition.rights : undefined) ?? {});
  const names = new Set([...declaredNames, ...hooked, ...delegates.keys()]);
  const describe: HistorySource['describe'] = (name) => {
    if (!names.has(name)) return undefined;
    const { onFailure } = delegates.get(name) ?? loop.rights(name);
    return { isWrite: mayWrite(name), isTolerated: onFailure === 'return' || tools.isDroppedWithAgent(name) };
  };
  const replacedWrites = [...names].some(mayWrite) ? await readReplacedWrites(setup) : [];
  return new CallHistory(tools, {
    transcript,
    replacedWrites,
    handed: await readHistory(context, tools.attempt),
    describe,
    isDelegate: (name) => delegates.has(name) && !delegates.get(name)?.background,
    parallelWrites: definition.parallelWrites,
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
