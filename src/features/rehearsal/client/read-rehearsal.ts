/** Computes the report of a rehearsal from the answers under their sources. The report is never stored. */
import { countOf } from '../../../core/text/count-of';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { addUsage } from '../../../core/budget/usage';
import type { BatchClient } from '../../batch/client/batch-index';
import { openBatch } from '../../batch/client/start-batch';
import { AnswerStore } from './answer-store';
import type { Difference } from './compare-answers';
import { type Excuse, type ScoredDifference, makeExcuse } from './excuse-differences';
import { isUnscored, listUncheckedAgents, listUnusedProse, warnOfUnjudgedWrites } from './find-unchecked';
import { countSteps, groupFindings } from './group-findings';
import { type CallState, readSteps } from './read-steps';
import type { CallGroup, Differences, Rehearsal, RehearsalComparison } from './rehearsal';
import { type PlannedCall, type RehearsalPlan, RehearsalRecords, type RunEnd } from './rehearsal-records';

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
  const states = await readSteps(store, plan);
  const calls = states.filter(({ baseline }) => !baseline);
  const repeated = states.filter(({ baseline }) => baseline);
  const compared = calls.filter((call) => call.kind === 'compared');
  const noise = listDifferences(repeated);
  const excuse = makeExcuse(listDifferences(calls), noise, plan.prose);
  const warnings = listUnusedProse(compared, plan.prose);
  if (!plan.hasScorer && repeated.length === 0)
    warnings.push(...suggestExcuses(listDifferences(calls), excuse));
  if (maxChanged !== undefined) warnings.push(...warnOfUnjudgedWrites(listDifferences(calls), excuse));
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
    ...summarize(calls, excuse),
    unreadable: plan.unreadable,
    usage,
    recordedUsage: addUsage(compared.flatMap((call) => call.recordedUsage ?? [])),
    ...(repeated.length > 0 && {
      baseline: { ...summarize(repeated, makeExcuse(noise, noise, plan.prose)), withLocalSettings },
    }),
    ...(single?.kind === 'rehearsed' && { answers: { recorded: single.recorded, rehearsed: single.answer } }),
    ...omitUndefined({ stopped }),
    ...(warnings.length > 0 && { warnings }),
  };
  const problems = listProblems(report, maxChanged);
  if (maxChanged !== undefined) problems.push(...listUncheckedAgents(compared, excuse));
  return { ...report, passed: problems.length === 0, problems };
}

function listDifferences(calls: readonly CallState[]): ScoredDifference[] {
  return calls.flatMap((call) => (call.kind === 'compared' ? call.differences : []));
}

function suggestExcuses(differences: readonly ScoredDifference[], excuse: Excuse): string[] {
  const counted = differences.filter((one) => one.aspect === 'wording' && excuse(one) === undefined);
  const fields = [...new Set(counted.flatMap(({ field }) => field ?? []))].sort().join(', ');
  if (fields === '') return [];
  return [
    `The wording of ${fields} counts. If it may vary, pass \`--prose FIELD\`, \`--baseline\` or \`--judge\``,
  ];
}

function addVerdict(difference: ScoredDifference): ScoredDifference {
  const { aspect, summary, verdict: { reason } = {} } = difference;
  if (!reason) return difference;
  return { ...difference, summary: aspect === 'answer' ? reason : `${summary}: ${reason}` };
}

function summarize(calls: readonly CallState[], excuse: Excuse): RehearsalComparison {
  const compared = calls.filter((call) => call.kind === 'compared');
  const skipped = calls.filter((call) => call.kind === 'notRehearsed');
  const differences = listDifferences(calls);
  const scored = differences.filter((one) => !isUnscored(one));
  const findings = scored.filter((one) => excuse(one) === undefined).map(addVerdict);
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
    excused: (['judge', 'prose', 'baseline', 'order'] as const).flatMap((reason) =>
      groupFindings(scored.filter((one) => excuse(one) === reason)).map((group) => ({ reason, ...group })),
    ),
    unscored: differences.length - scored.length,
    notRehearsed: [...new Set(skipped.map(({ reason }) => reason))].flatMap((reason) =>
      groupMessages(skipped.filter((one) => one.reason === reason)).map((group) => ({ reason, ...group })),
    ),
    ...(untried.length > 0 && { untried: groupMessages(untried) }),
    failed: groupMessages(calls.filter((call) => call.kind === 'failed')),
    pending: calls.filter(({ kind }) => kind === 'pending').length,
  };
}

function groupMessages(calls: readonly (PlannedCall & { readonly message: string })[]): CallGroup[] {
  return groupFindings(calls.map(({ ref, message }) => ({ ref, shape: '', summary: message })));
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
