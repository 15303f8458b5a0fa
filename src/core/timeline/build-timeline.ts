/** Builds the timeline of a task or a row from its events and its recorded calls. */
import { classifyCall, labelOutcome } from '../delegation/classify-call';
import { isRecord } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import type { LoggedTaskEvent } from '../event-log/projection';
import { listStepNotes } from '../task/step-notes';
import { usageRows } from '../task/usage';
import { type ModelUsage, addUsage, totalOf } from '../budget/usage';
import { EventSpans } from './event-spans';
import type { DraftSpan, TimelineSpan } from './span';

/** A recorded call. Earlier versions recorded neither times nor attempts. */
export interface TimelineCall {
  readonly step: string;
  readonly agent: string;
  readonly kind: 'model' | 'tool';
  readonly name: string;
  readonly attempt?: number;
  readonly startedAt?: number;
  readonly duration?: number;
  readonly result?: unknown;
  readonly usage?: ModelUsage;
}

/** Returns the span of the whole task. `calls`: in the order of their starts. */
export function buildTimeline(
  events: Iterable<LoggedTaskEvent>,
  calls: readonly TimelineCall[],
): TimelineSpan {
  const spans = new EventSpans();
  for (const event of events) spans.next(event);
  for (const call of calls) {
    const step = spans.steps.get(call.step);
    if (step !== undefined) addCall(step, call);
  }
  for (const { step, kind, usage } of usageRows(spans.state)) {
    const span = kind === 'act' ? spans.steps.get(step) : undefined;
    if (span !== undefined) span.usage = addUsage(span.usage ?? [], usage);
  }
  for (const [id, step] of spans.steps) {
    nameAttempts(step);
    const notes = listStepNotes(spans.state, id);
    if (notes.length > 0) step.note = notes.join('; ');
  }
  return finished(spans.task);
}

function addCall(step: DraftSpan, call: TimelineCall): void {
  const { kind, name, startedAt, duration, usage, result } = call;
  const attempt = attemptOf(step, call);
  const { error, source } = kind === 'tool' && isRecord(result) ? result : ({} as Record<string, unknown>);
  const open = attempt.outcome === 'running' ? 'running' : 'unfinished';
  const label = kind === 'tool' ? labelOutcome(classifyCall({ result })) : undefined;
  attempt.children.push({
    kind,
    name,
    step: call.step,
    outcome: result === undefined ? open : label === 'failed' ? 'failed' : 'completed',
    ...omitUndefined({ startedAt, duration, usage: usage && [usage] }),
    ...(label === 'reused' && { reused: true }),
    ...(label === 'refused' ? { outcome: 'cancelled' } : typeof error === 'string' && { error }),
    ...(typeof source === 'string' ? { source } : {}),
    children: [],
  });
}

/** Returns the span of the attempt that made `call`. Times decide only between spans with its recorded number. */
function attemptOf(step: DraftSpan, { agent, attempt: recorded, startedAt = 0 }: TimelineCall): DraftSpan {
  if (recorded === undefined) return step;
  const spans = step.children.filter((one) => one.attempts !== undefined && one.agent === agent);
  noteRestart(spans, recorded, startedAt);
  const matching = spans.filter(
    ({ attempts: [first, last] = [0, 0], offset = 0 }) =>
      first <= recorded + offset && recorded + offset <= last,
  );
  const nearest = Math.min(...matching.map((one) => measureDistance(one, startedAt)));
  const span = matching.findLast((one) => measureDistance(one, startedAt) === nearest);
  if (span?.attempts === undefined) return step;
  const [first, last] = span.attempts;
  const attempt = recorded + (span.offset ?? 0);
  if (last !== Infinity || first === attempt) return span;
  // No event reports this retry, so the first call of the attempt marks its start.
  const since = span.startedAt ?? startedAt;
  const earlier: DraftSpan = {
    kind: 'attempt',
    name: '',
    ...omitUndefined({ step: span.step, offset: span.offset }),
    agent,
    outcome: 'failed',
    startedAt: since,
    duration: Math.max(0, startedAt - since),
    attempts: [first, attempt - 1],
    children: span.children.map((call) =>
      call.outcome === 'running' ? { ...call, outcome: 'unfinished' } : call,
    ),
  };
  if (span.duration !== undefined) span.duration = Math.max(0, since + span.duration - startedAt);
  Object.assign(span, { startedAt, attempts: [attempt, Infinity], children: [] });
  step.children.splice(step.children.indexOf(span), 0, earlier);
  return span;
}

/** A row has no event for the restart of its attempt numbers, so the first call with a lower number marks it. */
function noteRestart(spans: readonly DraftSpan[], recorded: number, time: number): void {
  const current = spans.findLast(({ startedAt = 0 }) => startedAt <= time);
  const [first, last] = current?.attempts ?? [0, 0];
  if (current !== undefined && last === Infinity)
    current.offset = Math.max(current.offset ?? 0, first - recorded);
}

/** Returns the time in ms between `time` and the span. The clocks of the server and of a worker may differ. */
function measureDistance({ startedAt = 0, duration = Infinity }: DraftSpan, time: number): number {
  return Math.max(0, startedAt - time, time - (startedAt + duration));
}

/** Names the attempts of a step. A step without a retry has its calls directly below it. */
function nameAttempts(step: DraftSpan): void {
  const attempts = step.children.filter(({ kind }) => kind === 'attempt');
  if (!attempts.slice(0, -1).some(({ outcome, agent }) => outcome === 'failed' || agent !== step.agent)) {
    step.children = step.children.flatMap((child) => (child.kind === 'attempt' ? child.children : child));
    return;
  }
  for (const [index, span] of attempts.entries()) {
    const [first, last] = span.attempts ?? [1, 1];
    const before = attempts[index - 1];
    const continues = before !== undefined && before.outcome !== 'failed' && before.agent === span.agent;
    const name = last === first || last === Infinity ? `attempt ${first}` : `attempts ${first}–${last}`;
    span.name = continues ? `${name}, continued` : name;
  }
}

function finished({
  attempts: _attempts,
  offset: _offset,
  usage: reported = [],
  ...draft
}: DraftSpan): TimelineSpan {
  const since = draft.startedAt ?? 0;
  const children = draft.children
    .map(finished)
    .sort((a, b) => (a.startedAt ?? since) - (b.startedAt ?? since));
  const usageOf = (isOwn: boolean): ModelUsage[] =>
    addUsage(...children.filter(({ kind }) => OWN.includes(kind) === isOwn).map(({ usage = [] }) => usage));
  // Events report a step's usage only when it stops, but they include calls with an unknown outcome.
  const recorded = usageOf(true);
  const usage = addUsage(
    totalOf(reported).calls >= totalOf(recorded).calls ? reported : recorded,
    usageOf(false),
  );
  return { ...draft, ...(usage.length === 0 ? {} : { usage }), children };
}

/** Spans whose usage the events of their step also report. */
const OWN: readonly TimelineSpan['kind'][] = ['attempt', 'model', 'tool'];
