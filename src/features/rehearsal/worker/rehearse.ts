/** Runs a rehearsal: selects the calls or continues earlier ones, estimates them, runs their batch, and reports. */
import type { SelectionSource } from '../../../client/listing/select-tasks';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { fixSelection } from '../../../core/task/selection';
import { toIsoRange } from '../../../core/time/time-range';
import { mapConcurrently } from '../../../util/map-concurrently';
import { teamHash } from '../../../workers/hashes/team-hash';
import type { BatchClient } from '../../batch/client/batch-index';
import { CallRecords } from '../call/call-records';
import { LOCAL_AT_ONCE } from '../../../core/task/rows';
import { isLocalModel } from '../../../models/providers/is-local-model';
import { estimateCall } from '../call/rehearse-call';
import { AnswerStore, READS_AT_ONCE } from '../client/answer-store';
import { buildReport } from '../client/read-rehearsal';
import type { Rehearsal, RehearsalEstimate } from '../client/rehearsal';
import {
  type RehearsalPlan,
  RehearsalRecords,
  formatIdPrefix,
  makeRehearsalId,
} from '../client/rehearsal-records';
import { stopAbandoned } from '../client/stop-workflows';
import { type GivenOptions, checkOptions, pickSelection } from './check-options';
import { findUnfinished } from './find-unfinished';
import { type RehearsalWork, chooseChange } from './private-team';
import { AT_ONCE, runBatch } from './run-batch';
import { makeScoreText } from './score-text';
import { selectCalls } from './select-calls';
import { readClock } from '../../../client/clock';

export async function rehearse(
  client: BatchClient & SelectionSource,
  options: GivenOptions,
  { mayContinue = true } = {},
): Promise<Rehearsal> {
  checkOptions(options);
  const { team, model, instructions, budget, maxChanged, signal = new AbortController().signal } = options;
  const scoreText = makeScoreText(options);
  const change = omitUndefined({ model, instructions });
  const source = {
    records: new CallRecords(client),
    config: { agents: team.agents ?? [], tasks: team.tasks ?? [], cadre: client.cadre },
  };
  const prefix = formatIdPrefix(makeFingerprint(options));
  const startedAt = Date.now();
  const range = toIsoRange(fixSelection(pickSelection(options), await readClock(client.temporal)));

  await stopAbandoned(client);
  const earlier = mayContinue ? await findUnfinished(client, prefix, { source, change, signal }) : undefined;
  const plan: RehearsalPlan = earlier ?? {
    id: makeRehearsalId(prefix, startedAt),
    startedAt,
    hasScorer: scoreText !== undefined,
    scoresFields: true,
    ...omitUndefined({ prose: options.prose }),
    ...((range.since ?? range.until) !== undefined && { range }),
    ...(await selectCalls(client, source.records, { ...options, ...range })),
  };
  const store = new AnswerStore(client, plan);
  const work = { plan, store, source, change, scoreText };

  const estimate = await estimateRest(work, earlier !== undefined, signal);
  await options.onEstimate?.(estimate);
  if (budget === undefined)
    throw new CadreError(
      'InputInvalid',
      'A rehearsal needs a budget, so nothing was sent. Add one, such as --budget money=5 (`budget` in code)',
    );
  if (budget.money !== undefined) checkPrices(estimate);
  signal.throwIfAborted();
  if (plan.calls.length === 0) return buildReport(client, plan, { usage: [] });

  const records = new RehearsalRecords(client);
  if (earlier === undefined) {
    await store.markSources();
    await records.writePlan(plan);
  }
  // The cache may have a task that was deleted before it got its marker.
  const fresh = { ...work, source: { ...source, records: new CallRecords(client) } };
  const isLocal = estimate.models.some((one) => isLocalModel(one.model));
  const atOnce = options.atOnce ?? (isLocal ? LOCAL_AT_ONCE : AT_ONCE);
  const ran = await runBatch(client, fresh, { ...options, budget, atOnce });
  const end = { ...ran, ...omitUndefined({ maxChanged }) };
  const report = await buildReport(client, plan, end);
  await records.addEnd(plan.id, end);
  return report;
}

/** Identifies the work. It has the selection as it was given, so `1d` stays the same while time passes. */
function makeFingerprint(options: GivenOptions): string {
  const { team, only, model, instructions, baseline = false, scorer, prose = [] } = options;
  return JSON.stringify([
    teamHash(team.agents ?? [], team.tasks),
    pickSelection(options),
    [only?.id, only?.step, only?.call],
    [model, instructions, baseline],
    typeof scorer === 'function' ? String(scorer) : scorer,
    ...[...new Set(prose)].sort(),
  ]);
}

async function estimateRest(
  { plan, store, source, change }: RehearsalWork,
  continues: boolean,
  signal: AbortSignal,
): Promise<RehearsalEstimate> {
  const models = new Map<string, RehearsalEstimate['models'][number]>();
  let answered = 0;
  await mapConcurrently(plan.calls, READS_AT_ONCE, async (call) => {
    signal.throwIfAborted();
    const outcome = continues ? await store.read(call, 'outcome') : undefined;
    const one = outcome ?? (await estimateCall(source, call.ref, chooseChange(call, change)));
    if (one.kind === 'rehearsed') answered += 1;
    if (one.kind !== 'estimated') return;
    const { model, provider, host, expected, unpriced } = one;
    const { calls = 0, microUsd = 0 } = models.get(`${model} ${host}`) ?? {};
    const cost = unpriced ? {} : { microUsd: microUsd + expected.microUsd };
    models.set(`${model} ${host}`, {
      model,
      provider,
      ...omitUndefined({ host }),
      calls: calls + 1,
      ...cost,
    });
  });
  return {
    ...(continues && { answered }),
    ...(plan.range && { range: plan.range }),
    models: [...models.values()].sort((a, b) => a.model.localeCompare(b.model)),
  };
}

function checkPrices({ models }: RehearsalEstimate): void {
  const unpriced = models.find(({ microUsd }) => microUsd === undefined);
  if (unpriced === undefined) return;
  throw new CadreError(
    'PriceUnknown',
    `${unpriced.model} has no price, so a budget in money cannot limit it. Limit tokens or calls instead`,
  );
}
