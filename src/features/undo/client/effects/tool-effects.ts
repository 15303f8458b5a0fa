/** Reads the calls of write tools without `compensate`, with their inputs, from the journal of a step. */
import { memoryRecordName } from '../../../../core/crdt/facts';
import { isRecord, parseJson, valueAt } from '../../../../core/values/json';
import {
  type CallEntry,
  type CallJournal,
  callIndex,
  callKey,
  isWrite,
} from '../../../../storage/calls/call-journal';
import type { Fate } from '../../core/effect-rows';
import { listLastTries } from '../../../../storage/calls/read-writes';

export interface ToolEffect {
  /** Key of the call. */
  readonly call: string;
  readonly time: number | undefined;
  readonly tool: string;
  readonly input: unknown;
  readonly fate: Fate;
}

/** Leaves out the tools of a memory, whose effects are changes to knowledge. */
export async function readToolEffects(journal: CallJournal, agent: string): Promise<ToolEffect[]> {
  const hasMemory = journal.begun.some(({ name }) => name === memoryRecordName(agent));
  const writes = journal.begun.filter(
    (entry) => isWrite(entry) && !(hasMemory && ['remember', 'forget'].includes(entry.name)),
  );
  const effects: ToolEffect[] = [];
  for (const entry of await listLastTries(journal, writes)) {
    const fate = await readFate(journal, entry);
    if (fate === undefined) continue;
    const input = await readInput(journal, entry);
    effects.push({ call: entry.call, time: entry.at, tool: entry.name, input, fate });
  }
  return effects;
}

/** Returns undefined if the call was refused, waits for a person, runs as a step, or has a replaced agent's result. */
async function readFate(journal: CallJournal, entry: CallEntry): Promise<Fate | undefined> {
  const record = await journal.recall(entry.call);
  if (record === undefined) return (await journal.isMarkedUnpaid(entry)) ? undefined : 'interrupted';
  const { result } = record;
  if (isRecord(result) && 'reused' in result) return undefined;
  if (!isRecord(result) || 'output' in result) return 'noCompensate';
  if ('error' in result) return 'threw';
  return ['refusal', 'step', 'limit'].some((field) => field in result) ? undefined : 'noCompensate';
}

/** The journal has the input only in the answer of the model, unless parsing or a repair has changed it. */
async function readInput(journal: CallJournal, entry: CallEntry): Promise<unknown> {
  const { use, place, name, call } = entry;
  if (use !== undefined && 'input' in use) return use.input;
  const repair = place === undefined ? undefined : journal.entryAt(`${place}/repair`);
  const repaired = repair && valueAt(await journal.recall(repair.call), ['result', 'call']);
  if (repaired !== undefined) return parseInput(repaired);
  const [, answerPlace, index] = /^(.+)\/(\d+)$/.exec(place ?? '') ?? [];
  for (const model of journal.begun.slice(0, journal.begun.indexOf(entry)).toReversed()) {
    if (model.kind !== 'model' || (answerPlace !== undefined && model.place !== answerPlace)) continue;
    const content = valueAt(await journal.recall(model.call), ['result', 'content']);
    const parts: unknown[] = Array.isArray(content) ? content : [];
    const calls = parts.filter((part) => valueAt(part, ['type']) === 'tool-call');
    // Without a transcript, only the hash in its key links a call to its input.
    const found =
      index === undefined
        ? calls.find(
            (part) =>
              call === callKey(callIndex(call), { kind: 'tool', name, request: { input: parseInput(part) } }),
          )
        : calls[Number(index)];
    if (found !== undefined) return parseInput(found);
  }
  return undefined;
}

function parseInput(toolCall: unknown): unknown {
  const input = valueAt(toolCall, ['input']);
  if (typeof input !== 'string') return input;
  return input.trim() === '' ? {} : parseJson(input, input);
}
