/** Keeps a replacement from repeating the writes of the agents that had its step before, and checks its output. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError } from '../../core/errors/failures';
import { assertNever, isRecord } from '../../core/values/json';
import type { ReplacedAgent } from '../../core/task/activity-payloads';
import { type CallEntry, CallJournal } from '../../storage/calls/call-journal';
import type { CallStore } from '../../storage/calls/call-places';
import type { EffectLedger, Intent } from '../../storage/ledger/effect-ledger';
import { readEffect } from '../../storage/ledger/read-effect';
import { digest } from '../../util/digest';
import { mapConcurrently } from '../../util/map-concurrently';
import type { Ask } from '../questions/ask';
import type { AnyAgent } from '../define-agent';
import type { EffectCheck } from '../saga/once';
import { validate } from '../schemas/validate';
import type { RemainingCall } from '../../core/delegation/call-tally';
import { type RecordedOutcome, classifyCall } from '../../core/delegation/classify-call';
import { readWrites } from '../../storage/calls/read-writes';

/** The calls of write tools without `compensate` that replaced agents have begun. */
export interface ReplacedWrites {
  /** The agent that has called each tool, by the tool's name. */
  readonly callers: ReadonlyMap<string, string>;
  /** The calls that have returned, by their keys. */
  readonly completed: ReadonlyMap<string, CompletedWrite>;
  readonly remaining: readonly RemainingCall[];
}

export interface CompletedWrite {
  readonly agent: string;
  /** The record of the call. */
  readonly result: unknown;
  readonly isTrusted: boolean;
}

const READS_AT_ONCE = 8;

export async function readReplacedWrites(
  store: CallStore,
  replaced: readonly ReplacedAgent[],
): Promise<ReplacedWrites> {
  const callers = new Map<string, string>();
  const completed = new Map<string, CompletedWrite>();
  const remaining: RemainingCall[] = [];
  for (const { action, agent } of replaced) {
    const writes = await readWrites(new CallJournal(store, action, agent), agent);
    for (const { entry, result, outcome, target } of writes) {
      const { call, name, use } = entry;
      remaining.push(...toRemainingCall(name, call, outcome));
      // A tool with `compensate` is a step, which the task undoes. A workspace is dropped with its agent.
      if ((outcome.kind === 'notRun' && outcome.reason === 'step') || target === 'workspace') continue;
      // A call that threw or was interrupted may have had its effect too, and a refused one must not run unasked.
      callers.set(name, agent);
      if (outcome.kind === 'completed' && !completed.has(call))
        completed.set(call, { agent, result, isTrusted: use?.trusted === true });
    }
  }
  return { callers, completed, remaining };
}

function toRemainingCall(name: string, key: string, outcome: RecordedOutcome): RemainingCall[] {
  switch (outcome.kind) {
    case 'notRun':
    case 'reused':
    case 'denied':
    case 'expired':
    case 'refused':
      return [];
    case 'completed':
      return [{ name, work: 'completed', key }];
    case 'returned':
    case 'failed':
    case 'unanswered':
    case 'interrupted':
      return [{ name, work: 'started' }];
    default:
      return assertNever(outcome);
  }
}

/** Returns the calls among `entries` that may have run. */
export async function readRemainingCalls(
  entries: readonly CallEntry[],
  readResult: (key: string) => Promise<unknown>,
): Promise<RemainingCall[]> {
  const calls = await mapConcurrently(entries, READS_AT_ONCE, async ({ call: key, name }) => {
    const result = await readResult(key);
    return toRemainingCall(name, key, classifyCall(result === undefined ? undefined : { result }));
  });
  return calls.flat();
}

/** Returns the check that asks a person before `once` begins an effect that a replaced agent has begun. */
export function makeRepeatCheck(
  replaced: readonly ReplacedAgent[],
  ledger: EffectLedger,
  time: Pick<Intent, 'resolutions' | 'attemptAt'>,
  ask: Ask,
): EffectCheck {
  return async (name) => {
    for (const { action, agent } of replaced.toReversed()) {
      const earlier = await readEffect(ledger, { action, agent, name }, time);
      if (earlier.kind === 'fresh') continue;
      const outcome = earlier.kind === 'done' ? earlier.outcome : undefined;
      const { answer } = await ask({
        name: `repeat-${digest(name, 16)}`,
        question: describeRepeat(name, agent, outcome !== undefined),
        options: outcome === undefined ? ['yes', 'no'] : ['yes', 'no', 'reuse'],
      });
      if (answer === 'yes') return undefined;
      if (answer === 'reuse') return outcome;
      throw new CadreError('ApprovalRefused', `A person refused to repeat the effect "${name}" of ${agent}`);
    }
    return undefined;
  };
}

function describeRepeat(effect: string, agent: string, hasResult: boolean): string {
  const question = `May the effect "${effect}" run again?`;
  if (!hasResult) return `${question} The replaced agent ${agent} has begun it. "no" fails the step.`;
  return `${question} The replaced agent ${agent} has completed it. "reuse" continues with that result, and "no" fails the step.`;
}

/**
 * Returns the output of a replacement as the agent that was `called` would return it. `returned`: the value of `act`.
 * `parsed`: the same after the replacement's own schema. Throws AgentOutputInvalid.
 */
export async function fitOutput(
  replacement: AnyAgent,
  called: AnyAgent,
  { returned, parsed }: { readonly returned: unknown; readonly parsed: unknown },
): Promise<unknown> {
  const schema: StandardSchemaV1 = called.output;
  if (schema === replacement.output) return parsed;
  // Both schemas may have the same transform, which must run only once. So the value of `act` goes first.
  const first = await schema['~standard'].validate(returned);
  const what = `Agent "${called.name}" was replaced by "${replacement.name}", whose output`;
  const fitted = first.issues ? await validate(schema, parsed, 'AgentOutputInvalid', what) : first.value;
  // Callers may read the fields that only the replacement has.
  return isRecord(parsed) && isRecord(fitted) ? { ...parsed, ...fitted } : fitted;
}
