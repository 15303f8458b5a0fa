/**
 * One call of a delegate, from top to bottom: pass the gate, run the step, end the call, and give the model its text.
 *
 * The call runs in at least two attempts. In the first, its result never comes, and the step is suspended. A later
 * attempt finds the task's `CallRecord`, with the result and its trust. See `activities/delegation/agent-calls.ts`.
 */
import type { HandoffOptions } from '../../activities/delegation/call';
import { logWait } from '../../activities/questions/log-question';
import { LIMIT_REASONS } from '../../core/delegation/call-limits';
import { isInDoubt } from '../../core/delegation/call-outcome';
import type { CallRecord } from '../../core/delegation/types';
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { UntrustedAuthor } from '../../core/task/author';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isWithWorkspace } from '../../core/values/stored-folder';
import { withoutMarks } from '../../util/untrusted';
import { type AnnouncedCall, passGate, refuseCall } from '../gate/pass-gate';
import { hasDoubt } from '../gate/doubt-notes';
import { describeReuse } from '../gate/reuse-result';
import type { History } from '../gate/types';
import { listObstacles } from '../gate/unknown-outcome-rule';
import { findKeptKey, isEqual } from '../gate/write-rules';
import { identifyStepCall, mayHaveChanged, showInput } from '../gate/writes';
import type { IncompleteCall } from '../rules/call-counter';
import { isGuardedWrite } from '../tools/call-rights';
import { endCall } from '../tools/end-call';
import { hashKnownAddresses } from '../tools/known-addresses';
import type { ToolRun } from '../tools/tool-run';
import type { RecordedOutput } from '../tools/tool-types';
import { approveDelegate, resumeDelegate } from './approve-delegate';
import { classifyDelegateCall, keepsKey } from './classify-delegate-call';
import { describeTrustRights } from './code-delegates';
import { showFailure, showOutput, showReused } from './delegate-texts';
import type { Delegate } from './delegates';
import { describeProvenance } from './describe-provenance';
import type { ModelCall } from './model-call';

/** A call that has passed the gate. */
interface DelegateStep {
  readonly call: ModelCall;
  readonly delegate: Delegate & Pick<HandoffOptions, 'firstTry' | 'followsWrite' | 'followsEarlierCall'>;
  /** The input that the agent gets. */
  readonly input: unknown;
  /** Present if an earlier attempt has started the step. */
  readonly record: CallRecord | undefined;
  /** Present if a person has let the call run after an unanswered write. */
  readonly followsYes: true | undefined;
}

export function announceDelegate(name: string, delegate: Delegate): AnnouncedCall {
  const { agent, approval, repeatable } = delegate;
  const rights = { ...describeTrustRights(delegate), ...omitUndefined({ repeatable }) };
  return { kind: 'delegate', name, agent: agent.name, rights, approval: approval && 'always' };
}

/**
 * Returns the result for the model. Throws the error for the model if the delegate does not run, or has failed.
 * `forgetsWrites`: true if the program wants its calls to repeat their writes.
 */
export async function callDelegate(
  run: ToolRun,
  call: ModelCall,
  delegate: Delegate,
  input: unknown,
  forgetsWrites = false,
): Promise<string> {
  const { name, requested, admission, rights } = call;
  const { agent } = delegate;
  const { delegation } = run.attempt.step ?? {};
  const record = requested && delegation?.recordAt(requested.place);
  const limit = requested && delegation?.limitAt(requested.place);
  const identity = identifyStepCall(agent.name, input);
  const compared = { name, input: call.input, rights, identity, callee: agent.name };
  const history = admission.waited && run.history?.read(compared, admission.waited);
  const facts = { ...announceDelegate(name, delegate), rights: rights.granted, history };
  const verdict = passGate(run, {
    ...facts,
    requested,
    hasBegun: record !== undefined,
    limit,
    reusedKey: record ? undefined : delegation?.findReusable(agent, input),
  });
  if (verdict.kind === 'refuse') {
    const incomplete =
      verdict.reason === limit
        ? { name, requested, reason: LIMIT_REASONS[limit], mayHaveEffect: false }
        : undefined;
    throw refuseCall(run, call, verdict, incomplete);
  }
  if (verdict.kind === 'reuse') return reuseResult(run, call, delegate, run.history?.findResult(compared));
  // The task itself asks for a delegate's own approval, but that question shows no doubt.
  const asksHere = delegate.approval === undefined || hasDoubt(verdict.terms) || requested?.hasApproval;
  if (asksHere && record === undefined) await approveDelegate(run, call, verdict);
  if (record !== undefined) await resumeDelegate(run, call);
  admission.admitNext();
  const firstTry = history && findKeptKey(name, history);
  // A person or a `min` has allowed this repeat of a completed call, so its writes are wanted again.
  const isWantedAgain =
    !delegate.repeatable &&
    history?.calls.some((one) => isEqual(one, facts) && one.outcome.kind === 'completed');
  const options = {
    ...(keepsKey(agent) && firstTry && { firstTry }),
    ...(history && describeEarlierWrites(run, name, history, forgetsWrites || isWantedAgain === true)),
  };
  const followsYes = (requested?.hasApproval && listObstacles(facts).length > 0) || undefined;
  const result = await runStep(run, {
    call,
    delegate: { ...delegate, ...options },
    input,
    record,
    followsYes,
  });
  run.history?.keepResult(compared, { output: withoutMarks(result) });
  return result;
}

/** Returns the options with which a delegate finds the writes of its earlier calls, and knows whether their results are stale. */
function describeEarlierWrites(
  run: ToolRun,
  name: string,
  history: History,
  forgetsWrites: boolean,
): Pick<HandoffOptions, 'followsWrite' | 'followsEarlierCall'> {
  const writes = history.calls.filter(mayHaveChanged);
  const followsEarlierCall = !forgetsWrites && writes.some((call) => call.name === name);
  const hasOtherWrite = followsEarlierCall && writes.some((call) => call.name !== name);
  const followsWrite = hasOtherWrite || run.history?.hasOutdatedReplaced(history) === true;
  return { ...(followsWrite && { followsWrite }), ...(followsEarlierCall && { followsEarlierCall }) };
}

function reuseResult(
  run: ToolRun,
  call: ModelCall,
  { agent }: Delegate,
  first: RecordedOutput | undefined,
): string {
  const { note, decision } = describeReuse(call.name, first !== undefined);
  run.context.decide(decision);
  endCall(run, call, { outcome: { kind: 'reused', from: 'equalCall' }, hasRun: true });
  return showReused(run, agent, first, note);
}

async function runStep(run: ToolRun, step: DelegateStep): Promise<string> {
  const { call, delegate, input, record } = step;
  const { agent } = delegate;
  const { requested } = call;
  if (delegate.approval && requested && record === undefined)
    void logWait(run.context, 'delegate', `May the agent ${agent.name} run?`);
  if (requested !== undefined) run.attempt.step?.delegation?.reserve(requested.place);
  const options = makeOptions(run, step);
  const untrustedBy = record?.untrustedBy ?? { agent: agent.name };
  let author: UntrustedAuthor | undefined = untrustedBy;
  let output: unknown;
  let merging: Promise<string | undefined> | undefined;
  try {
    const started = run.callStep(agent, input, options, requested);
    if (started.isTrusted) author = undefined;
    const returned = started.output.then(
      (value) => (isWithWorkspace(value) ? value.workspace : undefined),
      () => undefined,
    );
    merging = run.workspace?.merge(agent.name, returned);
    output = await started.output;
  } catch (error) {
    run.throwIfOutOfReach();
    const isForModel = options.returnsFailure ?? record?.stopped;
    if (!isForModel || !isCadreError(error) || error.type === 'CallInvalid') throw failStep(run, error);
    endStep(run, step, { reason: error.message, isRefused: record?.refused === true });
    // An imported conversation has distrusted such a failure without storing that. Its questions must stay open.
    if (record?.hasCalls && run.isImporting) author = untrustedBy;
    const message = showFailure(run, { agent, author, record }, error, merging !== undefined);
    throw new Error(message, { cause: error });
  }
  const note = await merging?.catch((error: unknown) => {
    throw failStep(run, error);
  });
  refuseLostFiles(run, agent, output);
  endStep(run, step, record?.cutOff && { reason: 'The delegate was cut off', isCutOff: true });
  return showOutput(run, { agent, author, record }, output, note);
}

function makeOptions(run: ToolRun, { delegate, input, record }: DelegateStep): HandoffOptions {
  const {
    agent: _agent,
    repeatable: _repeatable,
    allowWritesAfterUntrusted: _isExempt,
    onFailure,
    remembers,
    showActivity,
    ...options
  } = delegate;
  const addresses = record === undefined ? hashKnownAddresses(run, input) : [];
  return omitUndefined({
    ...options,
    returnsFailure: onFailure === 'return' || undefined,
    remembers: remembers || undefined,
    provenance: describeProvenance(run, addresses, options.trusted),
    showsActivity: showActivity || undefined,
  });
}

/** Ends the call with the outcome of its record. `miss`: present if it does not count towards `min` of the option `calls`. */
function endStep(
  run: ToolRun,
  { call, delegate, record, followsYes }: DelegateStep,
  miss: Pick<IncompleteCall, 'reason' | 'isRefused' | 'isCutOff'> | undefined,
): void {
  const { name, requested, rights } = call;
  const found = record && classifyDelegateCall(delegate.agent, record, delegate.firstTry);
  const outcome = found?.kind === 'unanswered' ? { ...found, shownInput: showInput(call.input) } : found;
  const facts = omitUndefined({
    followsYes,
    warnings: record?.warnings,
    hasOnlyRead: isGuardedWrite(rights) ? record?.onlyReads : undefined,
  });
  const mayHaveEffect = !record?.noEffect && !(outcome && isInDoubt(outcome));
  const incomplete = miss && { name, requested, mayHaveEffect, ...miss };
  endCall(run, call, outcome && { outcome, hasRun: true, ...facts }, incomplete);
}

/** Fails the step of an agent without a workspace, which passes its caller's files on but cannot return changes. */
function refuseLostFiles(run: ToolRun, { name }: Delegate['agent'], output: unknown): void {
  const given = run.workspace ? undefined : run.context.workspace;
  if (given === undefined || !isWithWorkspace(output) || output.workspace.artifact === given.artifact) return;
  const error = new CadreError(
    'ConfigInvalid',
    `The changes of ${name} would be lost, because its caller has no workspace. Add \`workspace: {}\` to the agent "${run.agent}"`,
  );
  throw failStep(run, error);
}

/** Ends the conversation with `error`, which the model never sees, and returns it. */
function failStep(run: ToolRun, error: unknown): unknown {
  run.failSteps(error);
  return error;
}
