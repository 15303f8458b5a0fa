/** Tries one recorded model call again, as a rehearsal. */
import type { CadreClient } from '../../../assembly/cadre-client';
import type { LoadedConfig } from '../../../assembly/config';
import { logLevel } from '../../../cli-kit/options/log-level';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { CallRecords } from '../../rehearsal/call/call-records';
import { estimateCall, findAndCheck } from '../../rehearsal/call/rehearse-call';
import type { CallRef } from '../../rehearsal/call/types';
import type { Rehearsal, RehearsalEstimate } from '../../rehearsal/client/rehearsal';
import { shortenSummary } from '../../rehearsal/format/summary';
import type { TryPreview, TryRequest, TryResult } from '../try-api';
import { makeError } from '../server/try-process';
import { omitAddedParagraphs } from './added-paragraphs';
import { toNotRehearsed } from '../../rehearsal/call/not-rehearsed';

export async function previewTry(
  client: CadreClient,
  config: LoadedConfig,
  ref: CallRef,
): Promise<TryPreview> {
  const records = new CallRecords(client);
  const estimate = await estimateCall({ records, config }, ref, {});
  if (estimate.kind === 'notRehearsed') throw makeError('NotRehearsed', estimate.message);
  const { local, step, call } = await findAndCheck({ records, config }, ref, {});
  const { instructions } = local.definition;
  if (typeof instructions === 'string') return { ...estimate, instructions };
  const recorded = await step
    .readInstructions(call.entry)
    .catch((error: unknown) => void toNotRehearsed(error));
  const text = recorded && omitAddedParagraphs(recorded.join('\n\n'));
  return { ...estimate, ...(text && { recordedInstructions: text }) };
}

export async function tryCall(
  client: CadreClient,
  team: LoadedConfig,
  { ref: { task, step, agent, call }, recipient, model, instructions, money }: TryRequest,
  signal: AbortSignal,
): Promise<TryResult> {
  // A preview does not need the worker library.
  const { rehearse } = await import('../../rehearsal/worker/rehearse.js');
  (await import('../../../workers/runtime.js')).installRuntime(logLevel('ERROR'));
  const options = {
    team,
    only: { id: task, step, call },
    budget: { calls: 1, ...omitUndefined({ money }) },
    ...omitUndefined({ agent, model, instructions }),
    onEstimate: (estimate: RehearsalEstimate) => checkRecipient(estimate, recipient),
    signal,
  };
  const report = await rehearse(client, options, { mayContinue: false });
  const { id, answers, writes, reads, texts, excused = [] } = report;
  if (answers === undefined) throw explainMissingAnswer(report);
  const groups = [...writes.groups, ...reads.groups, ...texts.groups, ...excused];
  return { id, ...answers, differences: groups.map(shortenSummary) };
}

function checkRecipient({ models }: RehearsalEstimate, named: TryRequest['recipient']): void {
  const other = models.find(
    ({ provider, host }) => provider !== named.provider || host !== (named.host ?? host),
  );
  if (other === undefined) return;
  throw new CadreError(
    'InputInvalid',
    `The configuration now sends this call to ${other.host ?? other.provider}, not ${named.host ?? named.provider}. Nothing was sent. Try again to send it there`,
  );
}

function explainMissingAnswer({
  notRehearsed: [skipped],
  failed: [failed],
  stopped,
  problems,
}: Rehearsal): Error {
  if (skipped !== undefined) return makeError('NotRehearsed', skipped.summary);
  if (failed !== undefined) return makeError('CallFailed', failed.summary);
  return makeError(stopped?.type ?? 'NotRehearsed', stopped?.message ?? problems.join('. '));
}
