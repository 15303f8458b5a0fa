/** Computes the report of a rehearsal from the answers under their sources. The report is never stored. */
import { countOf } from '../../../core/count-of';
import { omitUndefined } from '../../../core/omit-undefined';
import { oneLine } from '../../../core/one-line';
import { type ModelUsage, addUsage } from '../../../core/usage';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { openBatch } from '../../batch/client/start-batch';
import type { NotRehearsed } from '../call/types';
import { AnswerStore, READS_AT_ONCE } from './answer-store';
import { type Difference, compareToolCalls, differsOnlyInText } from './compare-answers';
import { countSteps, groupFindings } from './group-findings';
import type { CallGroup, Differences, Rehearsal, RehearsalComparison } from './rehearsal';
import { type PlannedCall, type RehearsalPlan, RehearsalRecords, type RunEnd } from './rehearsal-records';

type CallState =
  | NotRehearsed
  | { readonly kind: 'pending' }
  | { readonly kind: 'failed'; readonly message: string }
  | {
      readonly kind: 'compared';
      readonly differences: readonly Difference[];
      readonly isUnscored: boolean;
      readonly usesLocalSettings: boolean;
      readonly untried: readonly string[];
      readonly recordedUsage: ModelUsage | undefined;
    };

const LOWEST_EQUAL_SCORE = 0.5;
const MESSAGE_LENGTH = 300;
const DELETED: NotRehearsed = {
  kind: 'notRehearsed',
  reason: 'dataMissing',
  message: 'The task or thread was deleted',
};

/** Returns the report so far, or undefined if the team has no such rehearsal. Needs no worker. */
export async function readRehearsal(client: BatchClient, id: string): Promise<Rehearsal | undefined> {
  const records = new RehearsalRecords(client);
  const plan = await records.readPlan(id);
  if (plan === undefined) return undefined;
  const status = await (await openBatch(client, id))?.status();
  const end = status?.status === 'running' ? undefined : await records.readEnd(id);
  return buildReport(client, plan, end ?? { usage: addUsage(...Object.values(status?.usage ?? {})) });
}

export async function buildReport(
  client: BatchClient,
  plan: RehearsalPlan,
  { usage, stopped, maxChanged }: Omit<RunEnd, 'isFinished'>,
): Promise<Rehearsal> {
  const store = new AnswerStore(client, plan);
  const states = await mapConcurrently(plan.calls, READS_AT_ONCE, async (call) => ({
    ...call,
    ...(await readState(store, call, plan.hasScorer)),
  }));
  const calls = states.filter(({ baseline }) => !baseline);
  const repeated = states.filter(({ baseline }) => baseline);
  const withLocalSettings = repeated.filter(
    (call) => call.kind === 'compared' && call.usesLocalSettings,
  ).length;
  const isSingle = calls.length === 1 && calls[0]?.kind === 'compared';
  const single = isSingle ? await store.read(plan.calls[0] as PlannedCall, 'outcome') : undefined;
  const report = {
    id: plan.id,
    startedAt: plan.startedAt,
    ...(plan.range && { range: plan.range }),
    steps: countSteps(calls),
    calls: calls.length,
    ...summarize(calls),
    unreadable: plan.unreadable,
    usage,
    recordedUsage: addUsage(calls.flatMap((call) => (call.kind === 'compared' && call.recordedUsage) || [])),
    ...(repeated.length > 0 && { baseline: { ...summarize(repeated), withLocalSettings } }),
    ...(single?.kind === 'rehearsed' && { answers: { recorded: single.recorded, rehearsed: single.answer } }),
    ...omitUndefined({ stopped }),
  };
  const problems = listProblems(report, maxChanged);
  return { ...report, passed: problems.length === 0, problems };
}

async function readState(store: AnswerStore, call: PlannedCall, hasScorer: boolean): Promise<CallState> {
  if (!(await store.hasSource(call))) return DELETED;
  const outcome = await store.read(call, 'outcome');
  if (outcome === undefined) return readUnfinished(store, call);
  if (outcome.kind === 'notRehearsed') return outcome;
  const { recorded, answer, usesLocalSettings = false } = outcome;
  const differences = compareToolCalls(recorded, answer);
  const hasOtherText = differsOnlyInText(recorded, answer);
  if (hasOtherText && hasScorer) {
    const verdict = await store.read(call, 'score');
    if (verdict === undefined) return readUnfinished(store, call);
    const summary = oneLine(verdict.reason || 'another text', MESSAGE_LENGTH);
    if (verdict.score < LOWEST_EQUAL_SCORE) differences.push({ kind: 'texts', shape: '', summary });
  }
  return {
    kind: 'compared',
    differences,
    usesLocalSettings,
    untried: outcome.untried ?? [],
    isUnscored: hasOtherText && !hasScorer,
    recordedUsage: recorded.usage,
  };
}

async function readUnfinished(store: AnswerStore, call: PlannedCall): Promise<CallState> {
  const message = await store.read(call, 'failure');
  return message === undefined ? { kind: 'pending' } : { kind: 'failed', message };
}

function summarize(calls: readonly (PlannedCall & CallState)[]): RehearsalComparison {
  const compared = calls.filter((call) => call.kind === 'compared');
  const skipped = calls.filter((call) => call.kind === 'notRehearsed');
  const findings = compared.flatMap(({ ref, differences }) => differences.map((one) => ({ ...one, ref })));
  const untried = compared.flatMap((call) => call.untried.map((message) => ({ ...call, message })));
  const collect = (kind: Difference['kind']): Differences => {
    const own = findings.filter((one) => one.kind === kind);
    return { steps: countSteps(own), groups: groupFindings(own) };
  };
  return {
    compared: compared.length,
    changed: countSteps(findings),
    writes: collect('writes'),
    reads: collect('reads'),
    texts: collect('texts'),
    unscored: compared.filter(({ isUnscored }) => isUnscored).length,
    notRehearsed: [...new Set(skipped.map(({ reason }) => reason))].flatMap((reason) =>
      groupMessages(skipped.filter((one) => one.reason === reason)).map((group) => ({ reason, ...group })),
    ),
    ...(untried.length > 0 && { untried: groupMessages(untried) }),
    failed: groupMessages(calls.filter((call) => call.kind === 'failed')),
    pending: calls.filter(({ kind }) => kind === 'pending').length,
  };
}

function groupMessages(calls: readonly (PlannedCall & { readonly message: string })[]): CallGroup[] {
  return groupFindings(
    calls.map(({ ref, message }) => ({ ref, shape: '', summary: oneLine(message, MESSAGE_LENGTH) })),
  );
}

function listProblems(
  report: Omit<Rehearsal, 'passed' | 'problems'>,
  maxChanged: number | undefined,
): string[] {
  const { calls, compared, changed, unreadable, baseline } = report;
  const isUnfinished = ({ pending, failed }: RehearsalComparison): boolean => pending + failed.length > 0;
  // Only Cadre's own prompt makes a summary, and later calls get the recorded one.
  const summaries = report.notRehearsed.flatMap((one) => (one.reason === 'summary' ? one.calls : [])).length;
  const problems: string[] = [];
  if (maxChanged !== undefined && changed > maxChanged)
    problems.push(`${countOf(changed, 'step')} would change, and the maximum is ${maxChanged}`);
  if (calls === 0) problems.push('Nothing was compared: the selection has no recorded model calls');
  else if (compared === 0) problems.push('Nothing was compared');
  else if (isUnfinished(report) || (maxChanged !== undefined && compared + summaries < calls))
    problems.push(`The report covers only ${compared} of ${countOf(calls, 'call')}`);
  if (maxChanged !== undefined && report.untried)
    problems.push(`The rehearsal cannot try ${countOf(report.untried.length, 'change')}`);
  if (baseline && isUnfinished(baseline)) problems.push('The baseline is incomplete');
  if (unreadable.length > 0)
    problems.push(
      `${countOf(unreadable.length, 'task')} could not be read. For the cause, run \`cadre log ${unreadable[0]}\``,
    );
  return problems;
}
