/**
 * Gives a fork's gate the unanswered writes of its original, which the copied conversation may lack.
 *
 * 1. Every write asks about them, also an equal call with a key. The fork would ask about that call anyway.
 * 2. An equal call of a tool keeps the original's key only if the fork continues that conversation, and no compensation
 *    covers it. Otherwise an undo of the original may take back the effect under that key.
 */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import { findEffectOutcome } from '../../core/delegation/classify-call';
import type { RestartedAgent } from '../../core/task/activity-payloads';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { omitUndefined } from '../../core/values/omit-undefined';
import { CallJournal } from '../../storage/calls/call-journal';
import { openCallStore } from '../../storage/calls/call-places';
import { readWrites } from '../../storage/calls/read-writes';
import { decodeCall } from '../../storage/transcript/stored-call';
import { describeInterrupted, describeToolWrite, markSettled } from '../gate/inherited-writes';
import { isToolCallKey } from '../gate/writes';
import type { RightsResolver } from '../tools/call-rights';
import type { ToolRecord } from '../tools/tool-types';

/** Returns nothing outside a fork. The task has already left out the agents whose work was undone. */
export async function readForkedUnanswered(
  { artifacts }: Pick<AgentContext, 'artifacts'>,
  { restarted = [], continued, team }: AttemptState,
  rights: RightsResolver,
): Promise<ReplacedWrite[]> {
  const ofTools: ReplacedWrite[] = [];
  const ofDelegates: ReplacedWrite[] = [];
  for (const original of restarted) {
    const journal = new CallJournal(openCallStore(artifacts), original.action, original.agent);
    const keepsKeys = continued?.step === original.step && continued.until === undefined;
    const writes = await readToolWrites(journal, original, rights);
    ofTools.push(...writes.map(({ key, ...write }) => (keepsKeys && key ? { ...write, key } : write)));
    ofDelegates.push(...listLoggedCalls(journal, rights, team));
  }
  return [...selectUnanswered(ofTools), ...selectUnanswered(ofDelegates)];
}

/** Returns the calls of tools without `compensate`, in their order. */
async function readToolWrites(
  journal: CallJournal,
  { agent, action }: RestartedAgent,
  rights: RightsResolver,
): Promise<ReplacedWrite[]> {
  const writes: ReplacedWrite[] = [];
  for (const { entry, result, outcome, target } of await readWrites(journal, agent)) {
    const { name, use, copy } = entry;
    const { writes: changed, isTolerated } = rights.resolveTool(name);
    const effect = findEffectOutcome(outcome);
    if (!use || copy || effect === undefined || target !== 'outside' || changed === 'ownData') continue;
    const interrupted =
      effect === 'interrupted' ? await describeInterrupted(journal, entry, isTolerated) : undefined;
    const record = result as ToolRecord | undefined;
    writes.push(describeToolWrite({ agent, action, name, use, record, interrupted }));
  }
  return writes;
}

/** Returns the calls in the transcript. Only those of delegates without a compensation are marked as unanswered. */
function listLoggedCalls(
  { begun }: CallJournal,
  rights: RightsResolver,
  team: AttemptState['team'],
): ReplacedWrite[] {
  const stored = begun.flatMap(({ transcript, copy }) => (copy ? [] : (transcript?.calls ?? [])));
  return stored.map(decodeCall).map(({ name = '', input: hash, outcome, followsYes }): ReplacedWrite => {
    const names = { identity: `${name} ${hash}`, callee: name, ...omitUndefined({ followsYes }) };
    const isOfCode =
      outcome.kind === 'unanswered' && outcome.key !== undefined && !isToolCallKey(outcome.key);
    const isOfModel = outcome.kind === 'unfinished' && outcome.hasUnanswered && !team?.get(name)?.compensate;
    if (!isOfCode && !isOfModel)
      return { ...names, outcome: outcome.kind === 'completed' ? 'completed' : 'unknown' };
    const shownInput = isOfCode ? outcome.shownInput : undefined;
    const isTolerated = rights.resolveTool(name).isTolerated || undefined;
    const unanswered = { name, hash, ...omitUndefined({ shownInput, isTolerated }) };
    return { ...names, outcome: 'unknown', unanswered };
  });
}

/** Leaves out the writes that an equal call has completed. After a yes to another write, they hold up only equal calls. */
function selectUnanswered(writes: readonly ReplacedWrite[]): ReplacedWrite[] {
  return markSettled(writes).flatMap((write, index) => {
    const completes = ({ identity, outcome }: ReplacedWrite): boolean =>
      identity === write.identity && outcome === 'completed';
    if (write.unanswered === undefined || writes.slice(index + 1).some(completes)) return [];
    const { hasReadKey: _hasReadKey, ...unanswered } = write.unanswered;
    return [{ ...write, unanswered }];
  });
}
