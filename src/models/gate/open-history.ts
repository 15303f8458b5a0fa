import { turnOfTask } from '../../core/thread/turn-of-task';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { TurnRecords } from '../../storage/thread/thread-store';
import { readForkedUnanswered } from '../fork/unanswered-writes';
import type { PartSetup } from '../part-setup';
import type { AgentTools } from '../tools/agent-tools';
import { CallHistory } from './call-history';
import { readHistory } from './handed-history';
import { waive } from './inherited-writes';
import { readEarlierWork, readReplacedDoubts } from './read-earlier-work';

/** Returns the history by which the gate judges the calls of a model agent. */
export async function openHistory<Input, Output>(
  setup: Pick<PartSetup<Input, Output>, 'agent' | 'context' | 'turn' | 'transcript' | 'tools'>,
  { rights }: AgentTools,
): Promise<CallHistory> {
  const { agent, context, transcript, tools } = setup;
  const { delegates, definition } = agent;
  const replacedWrites = rights.hasWrites
    ? [
        ...(await readForkedUnanswered(context, tools.attempt, rights)),
        ...(await readTurnWrites(setup)),
        ...(await readEarlierWork(context, tools.attempt)),
        ...(await readReplacedDoubts(context, tools.attempt)),
      ]
    : [];
  return new CallHistory(tools, {
    transcript,
    replacedWrites,
    handed: await readHistory(context, tools.attempt),
    rights,
    isDelegate: (name) => delegates.has(name) && !delegates.get(name)?.background,
    parallelWrites: definition.parallelWrites,
  });
}

async function readTurnWrites<Input, Output>({
  context,
  turn,
  tools,
}: Pick<PartSetup<Input, Output>, 'context' | 'turn' | 'tools'>): Promise<readonly ReplacedWrite[]> {
  if (turn !== undefined) return [...turn.unansweredWrites, ...turn.replacedWrites];
  const id = turnOfTask(context.task);
  const start = id === undefined ? undefined : await new TurnRecords(context.artifacts, id).start.read();
  if (start?.kind !== 'started') return [];
  const writes = [...(start.state.unansweredWrites ?? []), ...(start.replacedWrites ?? [])];
  if (!tools.attempt.isReadByModel) return writes;
  // These writes have held up the call of this delegate, so a person has already decided.
  return writes.map((write) => (write.unanswered?.isTolerated ? write : waive(write)));
}
