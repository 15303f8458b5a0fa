import { decideCall } from '../../../src/models/gate/gate';
import type { EarlierCall, GateFacts } from '../../../src/models/gate/types';

const WRITE: GateFacts = { kind: 'tool', name: 'pay', rights: {}, hasBegun: false };
const READ = { rights: { effect: 'read' } } as const;
const DELEGATE = { kind: 'delegate', agent: 'payer' } as const;
const HANDOFF = { kind: 'handoff', agent: 'payer', ...READ } as const;
const PAGE = { untrusted: { cause: 'a page', origin: 'a page' } };
const PAGE_IN_VOTE = { untrusted: { cause: undefined, origin: 'a page' } };
const MAIL = { untrusted: { cause: 'a mail', origin: 'a mail', delegateCause: 'a mail' } };
const RECEIPT = { untrusted: { cause: 'a receipt', origin: undefined } };
const FETCH = { ...READ, hasNewAddress: true };
const ALLOWED = { allowed: ['the tool pay'] };
const FULL = { count: { min: 1, max: 1, fits: false, missing: '' } };
const UNMET = { count: { min: 0, max: Infinity, fits: true, missing: 'hotel (1 more call)' } };

const SAME: EarlierCall = { name: 'pay', input: 'same', isWrite: true, outcome: { kind: 'completed' } };
const OTHER: EarlierCall = { ...SAME, input: 'other' };
const MCP = { rights: { hasNoKey: true, repeatable: true } } as const;
const KILLED = { hasBegun: true, isInterrupted: true };
const UNANSWERED = { outcome: { kind: 'unanswered' } } as const;
const LOST: EarlierCall = { ...OTHER, ...UNANSWERED };
const REPORTED: EarlierCall = { ...SAME, outcome: { kind: 'failed', effect: 'possible', isReported: true } };
const REGENERATED: EarlierCall = { ...OTHER, isRegenerated: true };
const UNDONE = { outcome: { kind: 'failed', effect: 'none' } } as const;
const UNCERTAIN = { outcome: { kind: 'failed', effect: 'uncertain' } } as const;
const OPEN_WORK = { outcome: { kind: 'unfinished', isIdle: false, effect: 'none' } } as const;
const PARTIAL: EarlierCall = { ...OTHER, outcome: { kind: 'failed', effect: 'partial' }, answer: 0 };
const NO = { outcome: { kind: 'denied', effect: 'none' } } as const;

/** Returns the facts of a write after the `calls` of earlier answers, and those of the same answer that it has `waited` for. */
const after = (calls: EarlierCall[], waited: EarlierCall[] = [], more = {}) => ({
  history: { isWrite: true, input: 'same', calls: [...calls, ...waited], waited, messageAt: 0, ...more },
});

/** A title, the facts that differ from {@link WRITE}, the verdict with its reason, and its terms. */
type Row = [string, Partial<GateFacts>, string, object?];

const ROWS: Row[] = [
  ['a write', {}, 'run'],
  ['a delegate', DELEGATE, 'run'],
  ['a handoff', HANDOFF, 'run'],

  ['a write after untrusted text', PAGE, 'ask trust', { asks: 'always', cause: 'a page' }],
  ['a read after untrusted text', { ...PAGE, ...READ }, 'run'],
  ['a write that an MCP server calls a read', { ...PAGE, rights: { readOnlyHint: true } }, 'ask trust'],
  ['a harmless write after untrusted text', { ...PAGE, rights: { allowWritesAfterUntrusted: true } }, 'run'],
  ["a voter's write after untrusted text", PAGE_IN_VOTE, 'refuse trust'],
  ['the same write, once it has begun', { ...PAGE_IN_VOTE, hasBegun: true }, 'ask trust'],
  ['code after untrusted text', { ...MAIL, ...DELEGATE }, 'ask trust', { asks: 'always', cause: 'a mail' }],
  ['a handoff to code after untrusted text', { ...MAIL, ...HANDOFF, rights: {} }, 'ask trust'],
  ['code that has begun after untrusted text', { ...MAIL, ...DELEGATE, hasBegun: true }, 'run'],
  [
    'code with an approval after untrusted text',
    { ...MAIL, ...DELEGATE, approval: 'always' },
    'ask approval',
  ],
  ['code after a receipt', { ...RECEIPT, ...DELEGATE }, 'run'],
  ['a write after a receipt', RECEIPT, 'ask trust'],

  [
    'a new address after untrusted text',
    { ...PAGE, ...FETCH },
    'ask address',
    { asks: 'always', cause: 'a page' },
  ],
  ['a new address before untrusted text', FETCH, 'run'],
  ["a voter's new address after untrusted text", { ...PAGE_IN_VOTE, ...FETCH }, 'refuse address'],

  ['a tool with an approval', { approval: 'always' }, 'ask approval', { asks: 'always', hasApproval: true }],
  ['an approval function', { approval: 'byRule' }, 'ask approval', { asks: 'byRule', hasApproval: true }],
  [
    'an approval function after untrusted text',
    { ...PAGE, approval: 'byRule' },
    'ask trust',
    { asks: 'always', hasApproval: true, cause: 'a page' },
  ],
  ['a delegate with an approval', { ...DELEGATE, approval: 'always' }, 'ask approval'],

  ['a tool beyond its max', { ...FULL, approval: 'always' }, 'refuse calls'],
  ['a delegate beyond its max', { ...FULL, ...DELEGATE }, 'refuse calls'],
  ['a tool before a min is met', UNMET, 'run'],
  ['a handoff before a min is met', { ...UNMET, ...HANDOFF }, 'refuse calls'],
  ['the same handoff, once it has begun', { ...UNMET, ...HANDOFF, hasBegun: true }, 'run'],

  ['a delegate in a full task', { ...DELEGATE, limit: 'size' }, 'refuse size'],
  ['a handoff at the lowest level', { ...HANDOFF, limit: 'depth' }, 'refuse depth'],
  ['a handoff in a circle', { ...HANDOFF, isCircle: true }, 'refuse depth'],

  ['an MCP write after a kill', { ...MCP, ...KILLED }, 'park unknownOutcome'],
  ['an MCP read after a kill', { ...KILLED, rights: { hasNoKey: true, readOnlyHint: true } }, 'run'],
  ['a write with a key after a kill', KILLED, 'run'],
  [
    'an MCP write after an equal unanswered one',
    { ...MCP, ...after([{ ...SAME, ...UNANSWERED }]) },
    'ask unknownOutcome',
  ],
  ['the same write, once it has completed', { ...MCP, ...after([{ ...SAME, ...UNANSWERED }, SAME]) }, 'run'],
  ['a write after another unanswered one', after([LOST]), 'ask unknownOutcome'],
  ['that write if no person can be asked', { ...after([LOST]), cannotAsk: true }, 'refuse doubt'],
  ['that write if it is allowed', { ...after([LOST]), ...ALLOWED }, 'ask unknownOutcome'],
  ['that write once it has begun', { ...after([LOST]), hasBegun: true }, 'run'],
  ['that write in a workspace', after([LOST], [], { isOwnData: true }), 'run'],
  [
    "an allowed repeat of a delegate's earlier call",
    { ...after([{ ...SAME, isOfEarlierCall: true }, OTHER]), ...ALLOWED },
    'ask earlierCall',
  ],
  ['an allowed repeat of a reported failure', { ...after([REPORTED]), ...ALLOWED }, 'ask reportedFailure'],
  ['that repeat if no person can be asked', { ...after([REPORTED]), cannotAsk: true }, 'refuse doubt'],
  ['that repeat if it is repeatable', { ...after([REPORTED]), rights: { repeatable: true } }, 'run'],
  ['a write with another input after Regenerate', after([REGENERATED]), 'ask regenerated'],
  ['that input if it is allowed', { ...after([REGENERATED]), ...ALLOWED }, 'ask regenerated'],
  ['that input if it is repeatable', { ...after([REGENERATED]), rights: { repeatable: true } }, 'run'],
  [
    'an MCP write that a replaced turn has left unknown',
    { ...MCP, ...after([{ ...SAME, ...UNCERTAIN }]) },
    'ask unknownOutcome',
  ],
  ['on, an unanswered off, and on', after([SAME, { ...OTHER, ...UNANSWERED }]), 'ask unknownOutcome'],

  ["a fork's write", { wasUsedBeforeFork: true }, 'ask fork', { asks: 'always', mayRepeat: true }],
  ["a fork's read", { wasUsedBeforeFork: true, ...READ }, 'run'],
  ["a replacement's same write", { replaced: { hasResult: true }, approval: 'always' }, 'reuse replacement'],
  ["a replacement's other write", { replaced: { hasResult: false } }, 'ask replacement'],

  ['an equal write', after([SAME]), 'reuse repeat'],
  ['an equal write after a read', after([SAME, { ...OTHER, isWrite: false }]), 'reuse repeat'],
  ['an equal write after another one', after([SAME, OTHER]), 'ask repeat', { asks: 'always', repeats: true }],
  ['an equal write after a change of the workspace', after([SAME], [], { workspace: 'new' }), 'ask repeat'],
  [
    'an equal write after its note',
    after([SAME, { ...SAME, outcome: { kind: 'reused', from: 'equalCall' } }]),
    'ask repeat',
  ],
  ['an equal write of unknown outcome', after([{ ...SAME, ...UNCERTAIN }]), 'ask unfinishedRepeat'],
  ['an equal write that is repeatable', { ...after([SAME]), rights: { repeatable: true } }, 'run'],
  ['an equal write that began under an earlier release', { ...after([SAME]), hasBegun: true }, 'run'],
  ['an equal read', after([SAME], [], { isWrite: false }), 'run'],
  ['an equal delegate that had open work', { ...after([{ ...SAME, ...OPEN_WORK }]), ...DELEGATE }, 'run'],

  [
    'on, an off that threw, and on',
    after([SAME, { ...OTHER, outcome: { kind: 'failed', effect: 'possible' } }]),
    'ask repeat',
  ],
  ['on, an off that was undone, and on', after([SAME, { ...OTHER, ...UNDONE }]), 'reuse repeat'],
  ['an equal delegate that has only read', { ...after([{ ...SAME, isWrite: false }]), ...DELEGATE }, 'run'],

  [
    'a delegate after its partial work',
    { ...after([PARTIAL]), ...DELEGATE },
    'ask partialWork',
    { asks: 'always', followsPartialWork: true },
  ],
  ['the same after a finished call', { ...after([PARTIAL, { ...OTHER, answer: 1 }]), ...DELEGATE }, 'run'],
  [
    'the same after a finished parallel call',
    { ...after([PARTIAL, { ...OTHER, answer: 0 }]), ...DELEGATE },
    'ask partialWork',
  ],
  ['the same if it is repeatable', { ...after([PARTIAL]), ...DELEGATE, rights: { repeatable: true } }, 'run'],
  ['the same once it has begun', { ...after([PARTIAL]), ...DELEGATE, hasBegun: true }, 'run'],
  ['another delegate after partial work', { ...after([PARTIAL]), ...DELEGATE, name: 'ship' }, 'run'],

  [
    'a write after one beyond its max',
    after([], [{ ...OTHER, outcome: { kind: 'refused', effect: 'none' } }]),
    'refuse earlierFailure',
  ],
  ['a write after a failed one', after([], [{ ...OTHER, ...UNDONE }]), 'refuse earlierFailure'],
  ["a write after a delegate's open work", after([], [{ ...OTHER, ...OPEN_WORK }]), 'refuse earlierFailure'],
  ['a write after a refused one', after([], [{ ...OTHER, ...NO }]), 'refuse earlierNo'],
  ['a write after a tolerated failure', after([], [{ ...OTHER, ...UNDONE, isTolerated: true }]), 'run'],
  ['a write after a failure in an earlier answer', after([{ ...OTHER, ...UNDONE }]), 'run'],

  ['an equal call after a no', after([{ ...SAME, ...NO }]), 'refuse no'],
  ['the same after another write', after([{ ...SAME, ...NO }, OTHER]), 'run'],
  ['the same after a message', after([{ ...SAME, ...NO }], [], { messageAt: 1 }), 'run'],
  [
    "a call that was skipped after another call's no",
    after([{ ...SAME, outcome: { kind: 'skipped', after: 'no' } }]),
    'run',
  ],

  ['an allowed write after untrusted text', { ...PAGE, ...ALLOWED }, 'run'],
  ['allowed code after untrusted text', { ...MAIL, ...DELEGATE, ...ALLOWED }, 'run'],
  ['an allowed repeat', { ...after([SAME, OTHER]), ...ALLOWED }, 'run'],
  ['the first repeat of an allowed write', { ...after([SAME]), ...ALLOWED }, 'reuse repeat'],
  ['another write than the allowed one', { ...PAGE, ...ALLOWED, name: 'mail' }, 'ask trust'],
  ['an allowed write with an approval', { ...PAGE, ...ALLOWED, approval: 'byRule' }, 'ask trust'],
  ['a new address of an allowed tool', { ...PAGE, ...FETCH, ...ALLOWED }, 'ask address'],
  [
    'an allowed write that is uncertain',
    { ...after([{ ...SAME, ...UNCERTAIN }]), ...ALLOWED },
    'ask unfinishedRepeat',
  ],
  [
    'an allowed write that is unanswered',
    { ...MCP, ...after([{ ...SAME, ...UNANSWERED }]), ...ALLOWED },
    'ask unknownOutcome',
  ],
  ['an allowed MCP write after a kill', { ...MCP, ...KILLED, ...ALLOWED }, 'park unknownOutcome'],
  [
    'an allowed delegate after its partial work',
    { ...after([PARTIAL]), ...DELEGATE, ...ALLOWED },
    'ask partialWork',
  ],
  ['an allowed write of a replacement', { replaced: { hasResult: false }, ...ALLOWED }, 'ask replacement'],
  ['an allowed write in a fork', { wasUsedBeforeFork: true, ...ALLOWED }, 'ask fork'],
  ['an allowed write after a no', { ...after([{ ...SAME, ...NO }]), ...ALLOWED }, 'refuse no'],
  ['an allowed write beyond its max', { ...PAGE, ...FULL, ...ALLOWED }, 'refuse calls'],

  [
    'a call whose approval a deployment has removed',
    { hasBegun: true, stored: { asks: 'always', hasApproval: true } },
    'ask stored',
    { asks: 'always', hasApproval: true },
  ],
];

test.each(ROWS.map(([title, facts, expected, terms]) => ({ title, facts, expected, terms })))(
  'the verdict on $title is: $expected',
  ({ facts, expected, terms }) => {
    const verdict = decideCall({ ...WRITE, ...facts });
    expect('reason' in verdict ? `${verdict.kind} ${verdict.reason}` : verdict.kind).toBe(expected);
    expect(verdict.terms).toEqual(terms ?? (expected === 'run' ? {} : expect.anything()));
  },
);
