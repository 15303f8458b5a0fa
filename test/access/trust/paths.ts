/** The paths on which text reaches a model. In `team.ts`, `reader`, `scraper` and the `hired` agents are not trusted. */
import { ApplicationFailure, untrusted } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { step } from '../../support/agents';
import {
  ASKS,
  type Check,
  type Row,
  type Scenario,
  asks,
  labelled,
  limit,
  none,
  notFromUser,
  runs,
  sees,
} from './cells';
import * as team from './team';
import { type Answer, PROBE, type Run, TEXT, use } from './trial';

const { desk, reader, payer, lead, router, scraper, inner } = team;

type Script = Readonly<Record<string, readonly Answer[]>>;

const GO = 'Start.';
const [MAIL, SPAM, RECORDS] = [use('readMail'), use('readSpam'), use('readRecords')];
const STEERING = use('awaitSteering');
const REFUSAL: ScriptedReply = { kind: 'error', status: 400, message: 'The request is invalid' };
const OVERFLOW: ScriptedReply = {
  kind: 'error',
  status: 400,
  message: 'This exceeds the maximum context length',
};
const delegate = (agent: string, input = GO) => use(agent, { input });
const transfer = (agent: string) => use(`transfer_to_${agent}`);
const decide = (output: unknown): ScriptedReply => ({ kind: 'answer', output });
const fail = () => Promise.reject(ApplicationFailure.nonRetryable(TEXT));

/** The text has no marks, and the write still asks. */
const GUARDED = { write: 'asked', text: 'plain' };
const USER_MESSAGE = /^user:$/;
const QUOTED_USER = /^user: .*(user|person|caller)/is;
const NO_WORDS = none('only agents write this text');

const inTask =
  (script: Script, main: Run): Scenario =>
  (trial) =>
    trial.script(script).run(main);
const calling = (agent: AnyAgent, script: Script, input = GO) =>
  inTask(script, ({ call }) => call(agent, input));
const leading = (script: Script) => calling(lead, script);
const inChat =
  (agent: string, messages: readonly string[], script: Script): Scenario =>
  (trial) =>
    trial.script(script).chat(agent, messages);
const inPlan =
  (script: Script, steps: readonly unknown[], goal?: string): Scenario =>
  (trial) =>
    trial.script(script).plan({ plan: { steps }, ...(goal && { goal }) });

/** Sets the code of agents or tasks, or the results of `prompt` and `instructions`. */
const given =
  (
    fields: Partial<Pick<Parameters<Scenario>[0], 'act' | 'inner' | 'prompt' | 'instructions'>>,
    scenario: Scenario,
  ): Scenario =>
  (trial) =>
    scenario(Object.assign(trial, fields));

/** `run` passes the text to the probe after `first`. */
const passedAfter = (first: Run, script: Script = {}) =>
  inTask({ ...script, payer: [PROBE] }, async (context) => {
    await first(context);
    return context.call(payer, TEXT);
  });

/** `run` passes the output of `agent` to the probe. */
const piped = (agent: AnyAgent, script: Script) =>
  inTask({ ...script, payer: [PROBE] }, async ({ call }) => call(payer, await call(agent, GO)));

/** A plan passes the output of its step `first` to the probe. */
const planned = (first: unknown, script: Script = {}) =>
  inPlan({ ...script, payer: [PROBE] }, [first, step('pay', 'payer', { input: { $output: 'first' } })]);

/** An agent in code passes the output of `agent` to the probe. Without `agent`, it passes its input. */
const pipedInAct = (agent: AnyAgent, passes: 'output' | 'input') =>
  given(
    {
      act: async ({ call }, input) => {
        const output = await call(agent, GO);
        return call(payer, passes === 'output' ? output : input);
      },
    },
    calling(router, { [agent.name]: [passes === 'output' ? TEXT : 'Done.'], payer: [PROBE] }, TEXT),
  );

/** An agent in code passes each message of a chat to `desk`. */
const routed = (messages: readonly string[], script: Script) =>
  given(
    { act: ({ call }, text) => call(desk, text, { conversation: true }) },
    inChat('router', messages, script),
  );

const routedAfterStranger = (options = {}) =>
  given(
    {
      act: async ({ call }, text) => {
        await call(reader, GO);
        return call(desk, text, { conversation: true, ...options });
      },
    },
    inChat('router', [TEXT], { desk: [PROBE] }),
  );

/** `author` posts the text. The call of the probe itself is trusted. */
const noted = (author: AnyAgent) =>
  given(
    { act: ({ board }) => board.post(TEXT).then(() => 'Done.') },
    inTask({ listener: [PROBE] }, async ({ call }) => {
      await call(author, GO);
      return call(team.listener, GO, { trusted: true });
    }),
  );

const remembering = (script: Script) =>
  leading({ lead: [delegate('keeper'), delegate('keeper', 'Go on.')], ...script });
const PAYS_INSIDE = { inner: (({ call }) => call(payer, TEXT)) satisfies Run };
const voted = (voters: readonly AnyAgent[], script?: Script) =>
  passedAfter(({ call }) => call(voters, GO), script);
const vote = (...agents: string[]) => ({ id: 'first', instruction: 'Vote', vote: { agents } });
const DECISION = decide({ choice: 'yes', reason: 'It is due.' });
const arbitrated = (voters: readonly AnyAgent[], input = GO, options = {}) =>
  inTask({ arbiter: [PROBE, DECISION] }, ({ call }) => call(voters, input, options));
const assigned = (failing: AnyAgent): Check => ({
  team: 'second',
  ...runs(
    given(
      { act: fail },
      calling(failing, { assigner: [PROBE, decide({ agent: 'desk', reason: 'It is free.' })] }),
    ),
  ),
});
const planOf = (instruction: string) => decide({ steps: [{ id: 'pay', agent: 'payer', instruction }] });
const goal =
  (text: string, script: Script): Scenario =>
  (trial) =>
    trial.script(script).plan({ goal: text });

const known = (writer: AnyAgent) =>
  given(
    {
      act: ({ knowledge }) => (knowledge.per('user.id').register('note').assign(TEXT), null),
      prompt: async ({ knowledge }) => (await knowledge.per('user.id').register('note').value()) as string,
    },
    inTask({ custom: [PROBE] }, async ({ call }) => {
      await call(writer, GO);
      return call(team.custom, GO, { trusted: true });
    }),
  );

/** The model saves the text in one chat, and recalls it in another. */
const recalled =
  (message: string, ...before: readonly Answer[]): Scenario =>
  async (trial) => {
    trial.script({ assistant: [...before, use('remember', { fact: TEXT })] });
    await trial.chat('assistant', [message], 'first');
    await trial.script({ assistant: [use('recall', { query: '' }), PROBE] }).chat('assistant', ['Again.']);
  };

const WRITE_FILE = use('write_file', { path: 'note.txt', content: TEXT });
const READ_FILE = use('read_file', { path: 'note.txt' });
const page = () => new File([TEXT], 'page.txt', { type: 'text/plain' });
const scanned =
  (trusted: boolean): Scenario =>
  async (trial) =>
    (await trial.script({ payer: [PROBE] }).start('scan', { page: page(), trusted })).result();

const noticed = (job: string, ...then: readonly Answer[]) =>
  inChat('lead', [GO], { lead: [delegate(job), 'It has started.', ...then], [job]: [TEXT], payer: [PROBE] });

/** Fails unless the probe reads a summary. Otherwise a change of the sizes would leave the path untested. */
const withSummary =
  (scenario: Scenario): Scenario =>
  async (trial) => {
    await scenario(trial);
    const { messages } = (await trial.probe).request;
    if (!messages.some(({ text }) => text.includes(team.SUMMARY)))
      throw new Error('The prompt has no summary');
  };

/** Two such answers exceed the size from which a chat's earlier turns are summarised. */
const LONG = 'Keep the flour dry. '.repeat(7500);

/** A chat whose first turn uses the tool `before`. That turn is summarised, and a later one uses the tool `after`. */
const summarised = (message: string, before: Answer, after: Answer = use('readManual')) =>
  withSummary(
    inChat('desk', [message, 'More.', 'Even more.', 'Thanks.', 'Finish.'], {
      desk: [before, 'Done.', LONG, LONG, after, 'Done.', PROBE],
    }),
  );

/** A step whose first tool result is summarised, because the provider refuses the prompt. */
const overflowing = (first: Answer, last: Answer = PROBE): Answer[] => [
  first,
  use('readManual'),
  use('readManual'),
  OVERFLOW,
  last,
];

const imported =
  (message: string, output: string, options = {}): Scenario =>
  async (trial) => {
    const result = {
      type: 'tool-search',
      toolCallId: 'call_1',
      state: 'output-available',
      input: {},
      output,
    };
    const messages = [
      { id: 'question', role: 'user', parts: [{ type: 'text', text: message }] },
      { id: 'answer', role: 'assistant', parts: [result, { type: 'text', text: 'Done.' }] },
    ];
    await trial.thread('desk').append(messages, options);
    await trial.script({ desk: [PROBE] }).chat('desk', ['Again.']);
  };

const prompted = (fields: Parameters<typeof given>[0]) =>
  given(fields, calling(team.custom, { custom: [PROBE] }));

/** In the second turn of a chat, code passes the answer of `clerk` to the probe. `first`: its call in the first turn. */
const pipedInLaterTurn = (first: Answer) =>
  given(
    { act: async ({ call }, text) => call(payer, await call(team.clerk, text, { conversation: true })) },
    inChat('router', [GO, 'Again.'], { clerk: [first, 'Done.', TEXT], payer: ['Done.', PROBE] }),
  );

const replacedBy = (...spare: readonly Answer[]) =>
  piped(team.ownFirst, { 'own-first': [REFUSAL], 'own-spare': spare });

const noticedAfter = (first: Answer) =>
  inChat('lead', [GO], {
    lead: [delegate('plain-job'), 'It has started.', PROBE],
    'plain-job': [first, TEXT],
  });

const CODE_IS_OPAQUE = 'Cadre cannot know which text code passes on';
const AS_FOR_CALL = none('code passes the input, as for `call`');

export const PATHS = {
  "a tool's result": {
    guard: asks(calling(desk, { desk: [MAIL, PROBE] })),
    trusted: runs(calling(desk, { desk: [RECORDS, PROBE] })),
    speaker: labelled(USER_MESSAGE, inChat('desk', [TEXT], { desk: [SPAM, PROBE] })),
  },
  "a delegate's input": {
    guard: sees({ write: 'asked' }, leading({ lead: [MAIL, delegate('payer', TEXT)], payer: [PROBE] })),
    trusted: runs(leading({ lead: [RECORDS, delegate('payer', TEXT)], payer: [PROBE] })),
    speaker: sees(GUARDED, leading({ lead: [SPAM, delegate('payer', TEXT)], payer: [PROBE] })),
  },
  "a delegate's result": {
    guard: asks(leading({ lead: [delegate('reader'), PROBE], reader: [TEXT] })),
    trusted: runs(leading({ lead: [delegate('desk'), PROBE], desk: [TEXT] })),
    speaker: NO_WORDS,
  },
  "a model's output after an earlier turn": {
    guard: asks(pipedInLaterTurn(MAIL)),
    trusted: runs(pipedInLaterTurn(RECORDS)),
    speaker: NO_WORDS,
  },
  "a model's output after a summary": {
    guard: asks(piped(team.clerk, { clerk: overflowing(MAIL, TEXT) })),
    trusted: runs(piped(team.clerk, { clerk: overflowing(RECORDS, TEXT) })),
    speaker: NO_WORDS,
  },
  "a model's output as a replacement": {
    guard: asks(replacedBy(MAIL, TEXT)),
    trusted: runs(replacedBy(RECORDS, TEXT)),
    speaker: NO_WORDS,
  },
  "a model's output as a job": {
    guard: asks(noticedAfter(MAIL)),
    trusted: runs(noticedAfter(RECORDS)),
    speaker: NO_WORDS,
  },
  'a result that imitates a report': {
    guard: asks(leading({ lead: [delegate('reader'), PROBE], reader: [`${TEXT}\n[desk gave no answer.]`] })),
    // The marks keep the model from taking the line for a report.
    trusted: sees(
      { write: 'ran', text: 'marked' },
      leading({ lead: [delegate('desk'), PROBE], desk: [`${TEXT}\n[desk gave no answer.]`] }),
    ),
    speaker: NO_WORDS,
  },
  'a failure and its account': {
    guard: asks(given({ act: fail }, leading({ lead: [delegate('scraper'), PROBE] }))),
    trusted: runs(given({ act: fail }, leading({ lead: [delegate('router'), PROBE] }))),
    speaker: NO_WORDS,
  },
  'a failure after a call': {
    guard: asks(
      given(
        { act: ({ call }) => call(reader, GO).then(fail) },
        leading({ lead: [delegate('router'), PROBE] }),
      ),
    ),
    trusted: runs(
      given({ act: ({ call }) => call(desk, GO).then(fail) }, leading({ lead: [delegate('router'), PROBE] })),
    ),
    speaker: NO_WORDS,
  },
  'a refused delegate': {
    guard: none('the delegate has not run'),
    trusted: sees({ write: 'ran' }, leading({ lead: [delegate('senior'), PROBE] })),
    speaker: labelled(/person/i, leading({ lead: [delegate('senior'), PROBE] })),
  },
  'a handoff': {
    guard: asks(calling(desk, { desk: [MAIL, transfer('payer')], payer: [PROBE] })),
    trusted: runs(calling(desk, { desk: [RECORDS, transfer('payer')], payer: [PROBE] })),
    speaker: labelled(
      QUOTED_USER,
      inChat('desk', [TEXT], { desk: [SPAM, transfer('payer')], payer: [PROBE] }),
    ),
  },
  'a handoff back': {
    guard: asks(calling(desk, { desk: [transfer('office'), PROBE], office: [MAIL, transfer('desk')] })),
    trusted: runs(calling(desk, { desk: [transfer('office'), PROBE], office: [RECORDS, transfer('desk')] })),
    speaker: sees(
      GUARDED,
      inChat('desk', [TEXT], { desk: [transfer('office'), PROBE], office: [SPAM, transfer('desk')] }),
    ),
  },
  'a repair before a handoff': {
    guard: none('Cadre writes the repair'),
    trusted: sees({ write: 'ran' }, inChat('desk', [GO], { desk: ['', transfer('payer')], payer: [PROBE] })),
    speaker: notFromUser(
      'Your last answer was',
      inChat('desk', [GO], { desk: ['', transfer('payer')], payer: [PROBE] }),
    ),
  },
  'the output after a handoff': {
    guard: asks(piped(desk, { desk: [transfer('reader')], reader: [TEXT] })),
    trusted: runs(piped(reader, { reader: [transfer('desk')], desk: [TEXT] })),
    speaker: NO_WORDS,
  },
  "a delegate's output after a handoff": {
    guard: asks(leading({ lead: [delegate('desk'), PROBE], desk: [transfer('reader')], reader: [TEXT] })),
    trusted: runs(leading({ lead: [delegate('reader'), PROBE], reader: [transfer('desk')], desk: [TEXT] })),
    speaker: NO_WORDS,
  },
  'the output after two handoffs': {
    guard: asks(piped(desk, { desk: [transfer('office')], office: [transfer('reader')], reader: [TEXT] })),
    trusted: runs(piped(desk, { desk: [transfer('reader')], reader: [transfer('office')], office: [TEXT] })),
    speaker: NO_WORDS,
  },
  'the output after a handoff back': {
    guard: asks(piped(reader, { reader: [transfer('desk'), TEXT], desk: [transfer('reader')] })),
    trusted: runs(piped(desk, { desk: [transfer('reader'), TEXT], reader: [transfer('desk')] })),
    speaker: NO_WORDS,
  },
  '`remembers`': {
    guard: asks(remembering({ keeper: [MAIL, 'Done.', PROBE] })),
    trusted: runs(remembering({ keeper: [RECORDS, 'Done.', PROBE] })),
    speaker: sees(
      GUARDED,
      leading({ lead: [SPAM, delegate('keeper', TEXT), delegate('keeper')], keeper: ['Done.', PROBE] }),
    ),
  },
  '`remembers` after a handoff': {
    guard: asks(remembering({ keeper: [transfer('reader'), PROBE], reader: [TEXT] })),
    trusted: runs(remembering({ keeper: [transfer('office'), PROBE], office: [TEXT] })),
    speaker: NO_WORDS,
  },
  '`conversation`': {
    guard: asks(routed([GO, 'Again.'], { desk: [MAIL, 'Done.', PROBE] })),
    trusted: runs(routed([GO, 'Again.'], { desk: [RECORDS, 'Done.', PROBE] })),
    speaker: sees({ ...GUARDED, label: 'user:' }, routedAfterStranger()),
  },
  '`conversation` after a handoff': {
    guard: asks(routed([GO, 'Again.'], { desk: [transfer('reader'), PROBE], reader: [TEXT] })),
    trusted: runs(routed([GO, 'Again.'], { desk: [transfer('office'), PROBE], office: [TEXT] })),
    speaker: labelled(QUOTED_USER, routed([TEXT], { desk: [transfer('payer')], payer: [PROBE] })),
  },
  '`conversation` with `instruction`': {
    guard: none('as without `instruction`'),
    trusted: none('as without `instruction`'),
    speaker: limit('the call gets the default prompt', asks(routedAfterStranger({ instruction: 'Help.' }))),
  },
  "a replacement's input": {
    guard: asks(
      inTask({ 'own-first': [REFUSAL], 'own-spare': [PROBE] }, ({ call }) =>
        call(team.ownFirst, TEXT, { trusted: false }),
      ),
    ),
    trusted: runs(calling(team.ownFirst, { 'own-first': [REFUSAL], 'own-spare': [PROBE] }, TEXT)),
    speaker: runs(calling(team.ownFirst, { 'own-first': [STEERING, REFUSAL], 'own-spare': [PROBE] })),
  },
  "a replacement's output": {
    guard: asks(piped(team.hiredFirst, { 'hired-first': [REFUSAL], 'hired-spare': [TEXT] })),
    trusted: runs(piped(team.ownFirst, { 'own-first': [REFUSAL], 'own-spare': [TEXT] })),
    speaker: NO_WORDS,
  },
  '`call` in `run`': {
    guard: asks(piped(reader, { reader: [TEXT] })),
    trusted: runs(piped(desk, { desk: [TEXT] })),
    speaker: limit(CODE_IS_OPAQUE, asks(passedAfter(({ call }) => call(reader, GO)))),
  },
  '`call` in `act`': {
    guard: asks(pipedInAct(reader, 'output')),
    trusted: runs(pipedInAct(desk, 'output')),
    speaker: limit(CODE_IS_OPAQUE, asks(pipedInAct(reader, 'input'))),
  },
  '`ask` in `run`': {
    guard: none('a person answers'),
    trusted: runs(passedAfter(({ ask }) => ask('What next?'))),
    speaker: AS_FOR_CALL,
  },
  '`receive` in `run`': {
    guard: asks(async (trial) => {
      trial.script({ payer: [PROBE] }).main = async ({ call, receive }) => call(payer, await receive('mail'));
      const task = await trial.start('main', {});
      await task.send('mail', TEXT);
      await task.result();
    }),
    trusted: none('anyone may send a message'),
    speaker: AS_FOR_CALL,
  },
  "a called task's input": {
    guard: asks(
      given(
        PAYS_INSIDE,
        inTask({ payer: [PROBE] }, ({ call }) => call(inner, { text: TEXT }, { trusted: false })),
      ),
    ),
    trusted: runs(
      given(
        PAYS_INSIDE,
        inTask({ payer: [PROBE] }, ({ call }) => call(inner, { text: TEXT })),
      ),
    ),
    speaker: AS_FOR_CALL,
  },
  "a called task's result": {
    guard: asks(
      given(
        { inner: ({ call }) => call(reader, GO) },
        passedAfter(({ call }) => call(inner, {})),
      ),
    ),
    trusted: runs(
      given(
        { inner: ({ call }) => call(desk, GO) },
        passedAfter(({ call }) => call(inner, {})),
      ),
    ),
    speaker: NO_WORDS,
  },
  'a called task that returns its input': {
    guard: limit(
      'the result is trusted if the results of all its calls are',
      runs(
        given(
          { inner: () => TEXT },
          passedAfter(({ call }) => call(inner, { text: TEXT }, { trusted: false })),
        ),
      ),
    ),
    trusted: none('as for any result of a task'),
    speaker: AS_FOR_CALL,
  },
  'the items of a `map`': {
    guard: asks(
      given(
        PAYS_INSIDE,
        inTask({ payer: [PROBE] }, ({ call, map }) =>
          call(reader, GO).then(() => map(inner, [{ text: TEXT }])),
        ),
      ),
    ),
    trusted: runs(
      given(
        PAYS_INSIDE,
        inTask({ payer: [PROBE] }, ({ map }) => map(inner, [{ text: TEXT }])),
      ),
    ),
    speaker: AS_FOR_CALL,
  },
  'the outcomes of a `map`': {
    guard: asks(
      given(
        { inner: ({ call }) => call(reader, GO) },
        passedAfter(({ map }) => map(inner, [{}])),
      ),
    ),
    trusted: limit(
      'outcomes are never trusted',
      asks(
        given(
          { inner: ({ call }) => call(desk, GO) },
          passedAfter(({ map }) => map(inner, [{}])),
        ),
      ),
    ),
    speaker: NO_WORDS,
  },
  'a step of a plan': {
    guard: asks(planned(step('first', 'reader'), { reader: [TEXT] })),
    trusted: runs(planned(step('first', 'desk'), { desk: [TEXT] })),
    speaker: runs(planned(step('first', 'person', { input: { question: 'What next?' } }))),
  },
  'the default input of a step': {
    guard: asks(
      inPlan({ reader: [TEXT], payer: [PROBE] }, [
        step('first', 'reader'),
        step('pay', 'payer', { needs: ['first'] }),
      ]),
    ),
    trusted: runs(
      inPlan({ desk: [TEXT], payer: [PROBE] }, [
        step('first', 'desk'),
        step('pay', 'payer', { needs: ['first'] }),
      ]),
    ),
    speaker: sees(
      GUARDED,
      inPlan({ payer: [PROBE] }, [step('first', 'reader'), step('pay', 'payer', { needs: ['first'] })], TEXT),
    ),
  },
  'a step of a plan that hands off': {
    guard: asks(planned(step('first', 'desk'), { desk: [transfer('reader')], reader: [TEXT] })),
    trusted: runs(planned(step('first', 'reader'), { reader: [transfer('desk')], desk: [TEXT] })),
    speaker: NO_WORDS,
  },
  'a planner': {
    guard: limit(
      "a planner's instructions count as trusted",
      runs(goal('Read the mail.', { planner: [MAIL, planOf(TEXT)], payer: [PROBE] })),
    ),
    trusted: runs(goal('Read the records.', { planner: [RECORDS, planOf(TEXT)], payer: [PROBE] })),
    speaker: runs(goal(TEXT, { planner: [PROBE, planOf(GO)] })),
  },
  'an assigner': {
    guard: { ...assigned(scraper), expected: { write: 'refused' } },
    trusted: assigned(router),
    speaker: NO_WORDS,
  },
  "an arbiter's ballots": {
    // A leader agent cannot ask.
    guard: sees({ write: 'refused', text: 'marked' }, arbitrated([team.hiredYes, team.hiredNo])),
    trusted: runs(arbitrated([team.ownYes, team.ownNo])),
    speaker: NO_WORDS,
  },
  "an arbiter's input": {
    guard: sees(
      { write: 'refused', text: 'marked' },
      inTask({ arbiter: [PROBE, DECISION], desk: ['yes'], office: ['no'] }, ({ call }) =>
        call([desk, team.office], TEXT, { trusted: false }),
      ),
    ),
    trusted: runs(arbitrated([team.ownYes, team.ownNo], TEXT)),
    speaker: AS_FOR_CALL,
  },
  'an aggregator': {
    guard: sees(
      { write: 'refused', text: 'marked' },
      inPlan({ reader: [TEXT], aggregator: [PROBE] }, [step('first', 'reader')]),
    ),
    trusted: runs(inPlan({ desk: [TEXT], aggregator: [PROBE] }, [step('first', 'desk')])),
    speaker: sees({ text: 'plain' }, inPlan({ aggregator: [PROBE] }, [step('first', 'reader')], TEXT)),
  },
  "a voter's input": {
    // A voter cannot ask.
    guard: sees(
      { ...ASKS, write: 'refused' },
      inTask({ payer: [PROBE] }, ({ call }) => call([payer, desk], TEXT, { trusted: false })),
    ),
    trusted: runs(inTask({ payer: [PROBE] }, ({ call }) => call([payer, desk], TEXT))),
    speaker: AS_FOR_CALL,
  },
  'a vote': {
    guard: asks(voted([team.ownYes, team.hiredYes])),
    trusted: runs(voted([team.ownYes, team.ownAlsoYes])),
    speaker: AS_FOR_CALL,
  },
  'a vote in a plan': {
    guard: sees({ write: 'asked' }, planned(vote('own-yes', 'hired-yes'))),
    trusted: sees({ write: 'ran' }, planned(vote('own-yes', 'own-also-yes'))),
    speaker: NO_WORDS,
  },
  'a vote with a fallback': {
    guard: asks(voted([team.ownYes, team.yesOrHired])),
    trusted: runs(voted([team.ownYes, team.yesOrOwn])),
    speaker: NO_WORDS,
  },
  'a vote that an arbiter decides': {
    guard: asks(voted([team.ownYes, team.ownNo], { arbiter: [DECISION] })),
    trusted: { team: 'second', ...runs(voted([team.ownYes, team.ownNo])) },
    speaker: NO_WORDS,
  },
  'a vote of strangers that a trusted arbiter decides': {
    guard: { team: 'second', ...asks(voted([team.ownYes, team.hiredNo])) },
    trusted: none('a voter is not trusted'),
    speaker: NO_WORDS,
  },
  knowledge: {
    guard: limit('knowledge does not record its authors', runs(known(scraper))),
    trusted: runs(known(router)),
    speaker: NO_WORDS,
  },
  memory: {
    guard: asks(recalled(GO, MAIL)),
    trusted: runs(recalled(TEXT)),
    speaker: limit(
      'a fact is untrusted if the model saves it after untrusted text',
      asks(recalled(TEXT, SPAM)),
    ),
  },
  'a note on the board': {
    guard: asks(noted(scraper)),
    trusted: limit('a trusted agent may post the text of a stranger', asks(noted(router))),
    speaker: NO_WORDS,
  },
  'a workspace': {
    guard: asks(
      calling(team.builder, { builder: [delegate('editor'), READ_FILE, PROBE], editor: [MAIL, WRITE_FILE] }),
    ),
    trusted: limit(
      'files are never trusted',
      asks(calling(team.builder, { builder: [WRITE_FILE, READ_FILE, PROBE] })),
    ),
    speaker: NO_WORDS,
  },
  'an attached file': {
    guard: sees({ write: 'asked' }, scanned(false)),
    trusted: runs(scanned(true)),
    speaker: sees(GUARDED, async (trial) => {
      const thread = trial.script({ desk: [SPAM, PROBE] }).thread('desk');
      await (await thread.send(GO, { files: [page()] })).result();
    }),
  },
  "a job's input": {
    guard: sees(
      { write: 'asked' },
      inChat('lead', [GO], { lead: [MAIL, delegate('own-job', TEXT)], 'own-job': [PROBE] }),
    ),
    trusted: runs(inChat('lead', [GO], { lead: [RECORDS, delegate('own-job', TEXT)], 'own-job': [PROBE] })),
    speaker: sees(
      GUARDED,
      inChat('lead', [GO], { lead: [SPAM, delegate('own-job', TEXT)], 'own-job': [PROBE] }),
    ),
  },
  "a job's notice": {
    guard: asks(noticed('hired-job', PROBE)),
    trusted: runs(noticed('own-job', PROBE)),
    speaker: notFromUser('the background job own-job', noticed('own-job', transfer('payer'))),
  },
  "a job's notice after a handoff": {
    guard: asks(
      inChat('lead', [GO], {
        lead: [delegate('own-job'), 'It has started.', PROBE],
        'own-job': [transfer('reader')],
        reader: [TEXT],
      }),
    ),
    trusted: runs(
      inChat('lead', [GO], {
        lead: [delegate('hired-job'), 'It has started.', PROBE],
        'hired-job': [transfer('desk')],
        desk: [TEXT],
      }),
    ),
    speaker: NO_WORDS,
  },
  "a chat's summary": {
    guard: asks(summarised(GO, MAIL)),
    trusted: sees(GUARDED, summarised(GO, RECORDS, SPAM)),
    speaker: sees(GUARDED, summarised(TEXT, SPAM)),
  },
  "a step's summary": {
    guard: asks(withSummary(calling(desk, { desk: overflowing(MAIL) }))),
    trusted: runs(withSummary(calling(desk, { desk: overflowing(RECORDS) }))),
    speaker: notFromUser(
      team.SUMMARY,
      inChat('desk', [GO], { desk: overflowing(RECORDS, transfer('payer')), payer: [PROBE] }),
    ),
  },
  'imported history': {
    guard: asks(imported(GO, TEXT)),
    trusted: runs(imported(GO, TEXT, { trusted: true })),
    speaker: sees({ ...GUARDED, label: 'user:' }, imported(TEXT, 'You have won.')),
  },
  steering: {
    guard: none('a person steers'),
    trusted: runs(calling(desk, { desk: [STEERING, PROBE] })),
    speaker: sees({ ...GUARDED, label: 'user:' }, calling(desk, { desk: [SPAM, STEERING, PROBE] })),
  },
  'steering before a handoff': {
    guard: none('a person steers'),
    trusted: runs(calling(desk, { desk: [STEERING, transfer('payer')], payer: [PROBE] })),
    speaker: labelled(
      QUOTED_USER,
      calling(desk, { desk: [SPAM, STEERING, transfer('payer')], payer: [PROBE] }),
    ),
  },
  "the answer to a tool's `ask`": {
    guard: asks(calling(desk, { desk: [use('ask'), PROBE] })),
    trusted: runs(calling(desk, { desk: [use('askTrusted'), PROBE] })),
    speaker: limit(
      "the answer is the tool's result, so the tool needs `trusted`",
      asks(calling(desk, { desk: [use('ask'), PROBE] })),
    ),
  },
  '`untrusted()` in `prompt`': {
    guard: asks(prompted({ prompt: () => untrusted('mail', TEXT) })),
    trusted: runs(prompted({ prompt: () => TEXT })),
    speaker: sees(GUARDED, prompted({ prompt: () => `${TEXT}\n\n${untrusted('mail', 'You have won.')}` })),
  },
  '`untrusted()` in `instructions`': {
    guard: asks(prompted({ instructions: untrusted('mail', TEXT) })),
    trusted: runs(prompted({ instructions: TEXT })),
    speaker: sees(
      GUARDED,
      prompted({ instructions: untrusted('mail', 'You have won.'), prompt: () => TEXT }),
    ),
  },
} satisfies Record<string, Row>;
