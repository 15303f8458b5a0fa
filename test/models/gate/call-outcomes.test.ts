/** Pins each rule's answer for every form in which a release stores an ended call. A wrong answer could repeat a payment. */
import { CallHistory } from '../../../src/models/gate/call-history';
import { decideCall } from '../../../src/models/gate/gate';
import { mayAsk } from '../../../src/models/gate/pass-gate';
import type { EarlierCall, GateFacts } from '../../../src/models/gate/types';
import { findKeptKey } from '../../../src/models/gate/write-rules';
import { CallLog } from '../../../src/models/loop/call-log';
import { openFinalCheck } from '../../../src/models/rules/final-check';
import { findWarnings } from '../../../src/models/rules/find-warnings';
import { findOpenWrites } from '../../../src/models/rules/open-writes';
import { AgentRights } from '../../../src/models/tools/agent-rights';
import { type StoredCall, decodeCall, encodeCall } from '../../../src/storage/transcript/stored-call';
import type { TranscriptChange } from '../../../src/storage/transcript/entries';
import { upgradeTranscript } from '../../../src/storage/transcript/upgrade-transcript';

const CALL = { name: 'pay', input: 'same', answer: 1 } as const;
const GATED = { ...CALL, isGated: true } as const;
const RAN = { hasRun: true } as const;
const DONE = { outcome: 'done' } as const;
const FAILED = { ...GATED, outcome: 'failed', ...RAN } as const;
const REFUSED = { ...GATED, outcome: 'refused' } as const;
const LASTING = { lasting: true } as const;
const OPEN = { hasOpenWork: true } as const;
const NO = { isDenied: true } as const;

/** The fields are in their stored order. */
const FORMS: Record<string, StoredCall> = {
  'a completed tool': { ...GATED, ...RAN, ...DONE },
  "a handoff, or a provider's tool": { ...GATED, ...DONE },
  'a repeat': { ...GATED, ...RAN, isRepeat: true, ...DONE },
  "a replaced agent's result": { ...GATED, ...RAN, isReused: true, ...DONE },
  'an idle delegate': { ...GATED, ...RAN, isIdle: true, ...DONE },
  'a delegate that has only read': { ...GATED, ...RAN, hasOnlyRead: true, ...DONE },
  'open work': { ...GATED, ...RAN, ...OPEN, ...DONE },
  'open work without a write': { ...GATED, ...RAN, isIdle: true, ...OPEN, ...DONE },
  'open work after a write': { ...GATED, ...RAN, ...OPEN, isPartlyDone: true, ...DONE },
  'open work after a failed write': { ...GATED, ...RAN, ...OPEN, isUncertain: true, ...DONE },
  'idle open work with too many reports': {
    ...GATED,
    ...RAN,
    isIdle: true,
    ...OPEN,
    isPartlyDone: true,
    ...DONE,
  },

  'an invalid input': { ...GATED, outcome: 'failed' },
  'an undeclared tool': { input: 'same', answer: 1, isGated: true, outcome: 'failed' },
  'a failure that was undone': FAILED,
  'a failure whose undo has failed': { ...FAILED, ...LASTING },
  'a tool that threw': { ...FAILED, ...LASTING, key: 'a/tool-1' },
  'a tool that threw after once': { ...FAILED, ...LASTING, key: 'a/tool-1', hasUsedOnce: true },
  'an unanswered MCP call': { ...FAILED, isUnanswered: true, ...LASTING, key: 'a/tool-1' },
  'failed code without an account': { ...FAILED, key: 'step' },
  'a delegate that failed after a write': { ...FAILED, ...LASTING, isPartlyDone: true },
  'code that failed in a delegate': { ...FAILED, ...LASTING, isUncertain: true, key: 'step' },
  'a repeat that is shown as an error': { ...FAILED, isRepeat: true },
  "a replaced agent's result that is shown as an error": { ...FAILED, isReused: true },

  'a refusal of the gate': REFUSED,
  'a refusal of toolApproval': { ...REFUSED, ...RAN },
  "a person's no": { ...REFUSED, ...RAN, ...NO },
  'a call after a no': { ...REFUSED, ...NO },
  'a no to a read': { name: 'pay', input: 'same', outcome: 'refused', answer: 1, ...NO, isRead: true },
  'a delegate that was stopped after a write': { ...REFUSED, ...RAN, ...LASTING, isPartlyDone: true, ...NO },
  'code that was stopped': { ...REFUSED, ...RAN, ...LASTING, key: 'step', ...NO },
  'an expired question': { ...REFUSED, ...RAN, isExpired: true },
  'a skip after a failure': { ...REFUSED, isSkipped: true },
  'a skip after a no': { ...REFUSED, ...NO, isSkipped: true },

  'a completed tool of 0.7.0': { ...CALL, ...DONE, ...RAN },
  'a tool of 0.7.0 that threw': { ...CALL, outcome: 'failed', ...RAN, ...LASTING },
  'a refusal of 0.7.0': { ...CALL, outcome: 'refused', ...RAN },
  'a delegate of 0.7.0 that was stopped after a write': { ...CALL, outcome: 'refused', ...RAN, ...LASTING },
};

const EARLIER: StoredCall = { name: 'pay', input: 'earlier', answer: 0, isGated: true, ...RAN, ...DONE };
const CORRECTED: StoredCall = { ...EARLIER, input: 'corrected', answer: 2 };
const SILENCE = { reading: { value: '' }, text: '' };

/** Returns the parts of an agent whose write tool `pay` has made these calls, after those that were `handed` to it. */
function openAgent(stored: readonly StoredCall[], handed: readonly object[] = [], state: object = {}) {
  const rights = new AgentRights({
    rights: () => ({}),
    settings: {} as never,
    delegates: new Map(),
    names: new Set(['pay']),
    markable: new Set(),
    isDroppedWithAgent: () => false,
  });
  const log = new CallLog((name) => rights.resolveTool(name));
  log.restore(stored.map(decodeCall));
  const transcript = { messages: [], state: { checksWork: true, ...state } };
  const attempt = { isReadByModel: true, step: { agent: 'payer' } };
  const tools = { agent: 'payer', attempt, log, isTaskFull: false };
  const history = new CallHistory(
    tools as never,
    {
      transcript,
      replacedWrites: [],
      handed,
      rights,
      isDelegate: () => false,
    } as never,
  );
  Object.assign(tools, { history });
  const source = { attempt, transcript, tools, context: { task: 'task' }, delegates: new Map() };
  const conversation = { ...source, names: ['pay'], mayWrite: () => true } as never;
  const finalCheck = openFinalCheck(
    { agent: source, tools } as never,
    { declaredNames: ['pay'], rights } as never,
  );
  return {
    log,
    tools,
    history,
    state: transcript.state as Record<string, unknown>,
    conversation,
    finalCheck,
  };
}

function describeGate(calls: readonly EarlierCall[]): string {
  const [earlier] = openAgent([EARLIER]).history.listEnded() as [EarlierCall];
  const history = { isWrite: true, input: 'same', calls, waited: [], messageAt: 0 };
  const decide = (facts: Partial<GateFacts>, changes: object = {}): string => {
    const call = { kind: 'tool', name: 'pay', rights: {}, hasBegun: false, ...facts } as const;
    const verdict = decideCall({ ...call, history: { ...history, ...changes } });
    return 'reason' in verdict ? `${verdict.kind} ${verdict.reason}` : verdict.kind;
  };
  return [
    `equal call: ${decide({})}`,
    `its key: ${findKeptKey('pay', history) ?? 'new'}`,
    `equal MCP call: ${decide({ rights: { hasNoKey: true, repeatable: true } })}`,
    `reworded delegate: ${decide({ kind: 'delegate' }, { input: 'other' })}`,
    `next write of the answer: ${decide({ name: 'ship' }, { waited: calls })}`,
    `repeat of an earlier write: ${decide({}, { input: 'earlier', calls: [earlier, ...calls] })}`,
  ].join('; ');
}

function isOpen(stored: StoredCall, isTaskFull: boolean): boolean {
  const { log, tools, conversation, finalCheck } = openAgent([stored]);
  const output = { type: 'text', value: '' } as const;
  tools.isTaskFull = isTaskFull;
  log.latest = log.calls.map((call) => ({
    call,
    toolName: call.name ?? 'pai',
    rights: call.rights,
    input: {},
    output,
    isOfProvider: false,
  }));
  finalCheck.afterTools?.(conversation, []);
  return log.calls.some((call) => call.isOpen);
}

/** Returns the report of a delegate that has made these calls, and then has either failed a write or been cut off. */
async function describeReport(stored: StoredCall[], handed: readonly object[], cutOff?: string) {
  const open: StoredCall = { ...FAILED, input: 'open', answer: 9, isOpen: true };
  const calls = cutOff === undefined ? [...stored, open] : stored;
  const { state, conversation, finalCheck } = openAgent(calls, handed, { cutOff });
  await finalCheck.checkAnswer?.(conversation, SILENCE as never);
  return ['isUnfinished', 'isPartlyDone', 'isUncertain'].filter((field) => state[field]).join(' ') || 'clean';
}

function countOpen(stored: StoredCall[]): number {
  return findOpenWrites(openAgent(stored).log.calls).open.length;
}

function listWarnings(stored: StoredCall[]): string {
  const kinds = findWarnings(openAgent(stored).conversation).map(({ kind }) => kind);
  return kinds.join(' ') || 'none';
}

// The forms without `isGated` have another order, and no release writes them again.
test.each(Object.entries(FORMS).filter(([title]) => !title.includes('0.7.0')))(
  'the outcome of %s is stored with the same bytes',
  (_title, stored) => {
    expect(JSON.stringify(encodeCall(decodeCall(stored)))).toBe(JSON.stringify(stored));
  },
);

test.each<[string, string, Partial<GateFacts>, boolean]>([
  ['a write', 'a completed tool', {}, true],
  ['a repeatable write', 'a completed tool', { rights: { repeatable: true } }, false],
  ['a write', 'a tool that threw', {}, false],
  ['an MCP write', 'an unanswered MCP call', { rights: { hasNoKey: true } }, true],
  ['a delegate', 'a delegate that failed after a write', { kind: 'delegate' }, true],
  ['a delegate', 'an idle delegate', { kind: 'delegate' }, false],
  ["a fork's write", 'an invalid input', { wasUsedBeforeFork: true }, true],
  ["a replacement's write", 'an invalid input', { replaced: { hasResult: false } }, true],
])('the gate knows whether %s may ask after %s', (_title, form, facts, expected) => {
  const { tools } = openAgent([FORMS[form] as StoredCall]);
  const call = { kind: 'tool', name: 'pay', rights: {}, ...facts } as const;
  expect(mayAsk({ ...tools, trust: { hasReadUntrusted: false, state: {} } } as never, call)).toBe(expected);
});

test.each<[string, object, object, true | undefined]>([
  ['tools without counts', { tools: [] }, {}, true],
  ['delegates without counts', { delegates: [] }, {}, true],
  ['counted tools', { tools: [] }, { calls: [] }, undefined],
  ['no calls', {}, {}, undefined],
])(
  'the upgrade finds out whether a transcript with %s has uncounted calls',
  (_title, step, state, expected) => {
    const last = { state } as TranscriptChange;
    const changes = [{ steps: [step], state: {} } as unknown as TranscriptChange, last];
    expect(upgradeTranscript(changes, last).state.hasUncountedCalls).toBe(expected);
  },
);

test.each(Object.entries(FORMS))('the rules keep their answers for %s', async (_title, stored) => {
  const { history } = openAgent([stored]);
  const handed = history.listForHandoff().own;
  const afterMessage = openAgent([stored], [], { messageAt: 1 }).history.listForHandoff().own;
  const lines = [
    `gate: ${describeGate(history.listEnded())}`,
    `is open: ${isOpen(stored, false)}; in a full task: ${isOpen(stored, true)}`,
    `repairs an equal failure: ${countOpen([{ ...FAILED, answer: 0, isOpen: true }, stored]) === 0}`,
    `is repaired by another input: ${countOpen([{ ...stored, isOpen: true }, CORRECTED]) === 0}`,
    `report: ${await describeReport([stored], [])}; if cut off: ${await describeReport([stored], [], 'maxSteps')}`,
    `warnings: ${listWarnings([stored])}; if twice: ${listWarnings([stored, stored])}`,
    `handed as: ${JSON.stringify(handed)}`,
    `after a message: ${JSON.stringify(afterMessage) === JSON.stringify(handed) ? 'the same' : JSON.stringify(afterMessage)}`,
    `gate after a handoff: ${describeGate(openAgent([], handed).history.listEnded())}`,
    `report after a handoff: ${await describeReport([], handed)}`,
  ];
  expect(lines.join('\n').replaceAll('"', '')).toMatchSnapshot();
});
