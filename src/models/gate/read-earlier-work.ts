/** Reads the writes of a delegate's earlier calls, which `core/delegation/earlier-work.ts` finds, and of replaced agents. */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import { mayHaveEffect } from '../../core/delegation/classify-call';
import { compareOrder, formatPlace } from '../../core/delegation/earlier-work';
import type { EarlierWork } from '../../core/delegation/types';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { CallJournal } from '../../storage/calls/call-journal';
import { openCallStore } from '../../storage/calls/call-places';
import { readWrites } from '../../storage/calls/read-writes';
import { load } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ToolRecord } from '../tools/tool-types';
import { describeStepWrite, describeToolWrite, markSettled } from './inherited-writes';

interface OrderedWrite {
  readonly order: string;
  readonly write: ReplacedWrite;
}

type Context = Pick<AgentContext, 'artifacts'>;

const READS_AT_ONCE = 8;

/** Returns the writes in the order of their calls. Throws ArtifactMissing. */
export async function readEarlierWork(context: Context, attempt: AttemptState): Promise<ReplacedWrite[]> {
  const found = await mapConcurrently(attempt.earlierWork ?? [], READS_AT_ONCE, (work) =>
    readWork(work, context, attempt),
  );
  const ordered = found.flat().toSorted(compareOrder);
  return markSettled(ordered.map(({ write }) => ({ ...write, isOfEarlierCall: true })));
}

/** Returns the unanswered writes of the agents that had the step before, unless they are settled. */
export async function readReplacedDoubts(context: Context, attempt: AttemptState): Promise<ReplacedWrite[]> {
  const found = await mapConcurrently(
    attempt.replacement?.replaced ?? [],
    READS_AT_ONCE,
    ({ agent, action }) => readWork({ agent, action, order: '' }, context, attempt),
  );
  const writes = found.flatMap((ofAgent) => ofAgent.toSorted(compareOrder).map(({ write }) => write));
  return markSettled(writes).filter(({ unanswered }) => unanswered !== undefined && !unanswered.isWaived);
}

async function readWork(
  work: EarlierWork,
  { artifacts }: Context,
  { scope, team }: AttemptState,
): Promise<OrderedWrite[]> {
  const { agent, order } = work;
  if ('input' in work) {
    if (team?.get(agent)?.effect === 'read') return [];
    const input = await load(artifacts, work.input);
    const output = work.output && (await load(artifacts, work.output));
    return [{ order, write: describeStepWrite(agent, input, output, work.output ? 'completed' : 'unknown') }];
  }
  const { action } = work;
  const journal = new CallJournal(openCallStore(scope?.rowCalls ?? artifacts), action, agent);
  return (await readWrites(journal, agent)).flatMap(
    ({ entry: { name, use, place }, result, outcome, target }) => {
      if (use === undefined || target !== 'outside' || !mayHaveEffect(outcome)) return [];
      const write = describeToolWrite({ agent, action, name, use, record: result as ToolRecord | undefined });
      return [{ order: `${order} ${formatPlace(place)}`, write }];
    },
  );
}
