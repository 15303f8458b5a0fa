/** Completes the account of `core/delegation/account.ts` from the journals. An effect that cannot be ruled out is `unknown`. */
import type { Account } from '../../core/delegation/account';
import type { WorkSource } from '../../core/delegation/types';
import { isCadreError } from '../../core/errors/failures';
import { assertNever, valueAt } from '../../core/values/json';
import { mapConcurrently } from '../../util/map-concurrently';
import { CallJournal } from './call-journal';
import type { CallStore } from './call-places';
import { findEffectOutcome } from '../../core/delegation/classify-call';
import { type Write, readWrites } from './read-writes';

interface Item {
  readonly fate: keyof Account;
  readonly name: string;
}

const READS_AT_ONCE = 8;
/** An MCP server chooses the names of its tools. A name with other characters could imitate a sentence. */
const PLAIN_NAME = /^[\w./-]{1,80}$/;

export async function readAccount(sources: readonly WorkSource[], store: CallStore): Promise<Account> {
  const items = (await mapConcurrently(sources, READS_AT_ONCE, (source) => readItems(source, store))).flat();
  const listNames = (fate: keyof Account): string[] =>
    items
      .filter((one) => one.fate === fate)
      .map(({ name }) => (PLAIN_NAME.test(name) ? name : 'other tools'));
  return {
    undone: listNames('undone'),
    pending: listNames('pending'),
    stays: listNames('stays'),
    unknown: listNames('unknown'),
  };
}

async function readItems(source: WorkSource, store: CallStore): Promise<Item[]> {
  const { agent, fate, action, unrecorded } = source;
  const unknown: Item = { fate: 'unknown', name: agent };
  if (action === undefined) {
    const known: Item[] = fate ? [{ fate: fate === 'undoable' ? 'stays' : fate, name: agent }] : [];
    return unrecorded ? [...known, unknown] : known;
  }
  try {
    const journal = new CallJournal(store, action, agent);
    const items: Item[] = [];
    for (const write of await readWrites(journal, agent)) {
      const found = findFate(write, source);
      if (found !== undefined) items.push({ fate: found, name: write.entry.name });
    }
    return (await mayHaveOtherEffects(journal, source)) ? [...items, unknown] : items;
  } catch (error) {
    // Damaged records may be why the agent has failed. They must not stop its caller too.
    if (isCadreError(error) && !error.retryable) return [unknown];
    throw error;
  }
}

function findFate({ outcome, target }: Write, { dropped, stopped }: WorkSource): Item['fate'] | undefined {
  if (dropped && target !== 'outside')
    return target === 'memory' && findEffectOutcome(outcome) === 'completed' ? 'undone' : undefined;
  switch (outcome.kind) {
    case 'notRun':
      // Earlier releases left the same mark if an approved tool failed its step.
      return outcome.reason === 'approval' && !stopped ? 'unknown' : undefined;
    case 'reused':
    case 'denied':
    case 'expired':
    case 'refused':
      return undefined;
    case 'completed':
      return 'stays';
    case 'returned':
    case 'failed':
    case 'unanswered':
    case 'interrupted':
      return 'unknown';
    default:
      return assertNever(outcome);
  }
}

async function mayHaveOtherEffects(journal: CallJournal, { unrecorded }: WorkSource): Promise<boolean> {
  if (unrecorded === 'possible') return true;
  if (journal.begun.length === 0) return unrecorded === 'ifEmpty';
  // The tools that a provider runs appear only in the answers of its model.
  for (const { kind, call } of journal.begun) {
    const content = kind === 'model' && valueAt((await journal.recall(call))?.result, ['content']);
    if (Array.isArray(content) && content.some((part) => valueAt(part, ['providerExecuted']))) return true;
  }
  return false;
}
