/** Calls that chance alone rarely draws. Most teams get one of them, next to their random calls. */
import type { Call, Ending, Move, Script, Write } from './team';

const mail: Write = { kind: 'mail', id: 'letter' };
const book: Write = { kind: 'book', id: 'seat' };

/** Returns a script with one move per round. */
function play(ending: Ending, ...moves: Move[]): Script {
  return { rounds: moves.map((move) => [move]), ending };
}

/** Returns a call of the first agent in `scripts`. */
function call(id: string, scripts: Call['scripts'], kind: Call['kind'] = 'call'): Call {
  return { kind, id, agent: Object.keys(scripts)[0] ?? '', scripts };
}

const booking = call('booking', { clerk: play('answers', book) });
const mailing = call('mailing', { poster: play('answers', mail) });
const handBack = call('back', { desk: play('answers', book) }, 'handoff');

export const AIMS: readonly Call[] = [
  call('reuse', { manager: play('fails', booking, book), acting: play('answers', booking) }),
  call('return', { desk: play('answers', call('forth', { billing: play('answers', handBack) }, 'handoff')) }),
  call('silence', { manager: play('answers', call('quiet', { clerk: play('silent', book) })) }),
  call('loop', { manager: play('answers', call('endless', { clerk: play('loops', mail) })) }),
  call('claim', {
    manager: play('answers', call('lost', { clerk: play('answers', { ...mail, losesReply: true }) })),
  }),
  call('fallback', { lead: play('outage', mailing, mail), deputy: play('answers', mail, mailing) }),
  call('reword', { manager: play('fails', mailing), acting: play('answers', { ...mailing, id: 'other' }) }),
  call('misfit', { legal: play('fails'), editor: play('misfits') }),
  call('depth', { lead: play('answers', call('middle', { broker: play('answers', book, mailing) })) }),
  call('rebook', { north: play('fails', book), south: play('answers', book) }),
  call('third', { clerk: play('fails', mail), temp: play('fails', mail), intern: play('fails', mail) }),
  call('spend', { clerk: play('loops', book) }),
  call('double', { clerk: play('answers', mail, mail) }),
  call('twice', { manager: play('answers', booking, booking) }),
];

const answer: Move = { kind: 'answer', id: 'early' };
const room: Write = { kind: 'book', id: 'room' };
const card: Write = { kind: 'mail', id: 'card' };
const toSales = call('resume', { sales: play('answers', room) }, 'handoff');
const toSupport = call('pass', { support: play('answers', toSales) }, 'handoff');
const idle = call('idle', { clerk: play('answers') });

/** Calls of the agents that have `calls` or `check`. */
export const RULED_AIMS: readonly Call[] = [
  call('excess', { booker: { rounds: [[answer], [book, room, book, mail, card]], ending: 'answers' } }),
  call('inherit', {
    booker: { rounds: [[book, mail]], ending: 'answers' },
    standin: { rounds: [[answer], [book, room, card]], ending: 'answers' },
  }),
  call('circle', { sales: { rounds: [[book, toSupport], [toSupport]], ending: 'answers' } }),
  call('refusal', { payer: { rounds: [[{ ...mail, verdict: 'no' }, card]], ending: 'answers' } }),
  call('veto', {
    buyer: play('answers', { ...call('order', { north: play('answers', book) }), verdict: 'no' }, mail),
  }),
  call('partial', { planner: play('answers', call('long', { clerk: play('loops') }), answer, idle) }),
  call('audit', { auditor: play('answers', book, answer, mail) }),
  call('unreachable', { guide: play('answers', { ...mail, losesReply: true }, card) }),
  call('limit', { sales: play('loops') }),
  call('twins', { booker: play('answers', book, book, mail) }),
  call('skip', { planner: play('answers', call('hasty', { clerk: play('answers', answer, book) })) }),
];

const broken = call('broken', { expert: play('fails', book) });
const otherName = call('elsewhere', { south: play('answers', book) });
const again = call('again', { expert: play('answers', book) });
const stuck = call('stuck', {
  payer: play('answers', { ...book, verdict: 'yes' }, { ...mail, verdict: 'never' }),
});

/** Returns a script of `desk`, which hands off to `billing` and back. Every fourth agent and the last one book. */
export function handOn(handoffs: number, ending: Ending): Script {
  let script = play(ending, book);
  for (let place = handoffs; place > 0; place -= 1)
    script = play(
      'answers',
      ...(place % 4 === 1 ? [{ ...book, id: `seat${place}` }] : []),
      call(`link${place}`, { [place % 2 === 1 ? 'billing' : 'desk']: script }, 'handoff'),
    );
  return script;
}

/** The first rounds of `run`, in which work is tried a second time. The keys are seeds, modulo 40. */
export const SECOND_TRIES: Readonly<Record<number, readonly (readonly Call[])[]>> = {
  2: [['near', 'far'].map((id) => ({ ...again, id, races: true, losers: 'ignored' }))],
  3: [[stuck, again].map((one) => ({ ...one, races: true, losers: 'aborted' })), [{ ...again, id: 'after' }]],
  4: [
    [call('halt', { payer: play('answers', { ...book, verdict: 'yes' }, { ...mail, verdict: 'stop' }) })],
    [again],
  ],
  9: [[call('beneath', { manager: play('fails', book, booking), acting: play('answers', booking) })]],
  10: [
    [
      call('freed', {
        sales: play('answers', { ...book, losesReply: true }, { ...room, replaces: book.id }),
      }),
    ],
  ],
  11: [
    [
      call('down', {
        north: { ...play('fails', book), undoIsRetried: 'afterwards' },
        south: play('answers', book),
      }),
    ],
  ],
  13: [[call('chain', { desk: handOn(6, 'fails') })], [again]],
  14: [
    [call('insist', { mentor: play('answers', broken, again, call('recall', { expert: play('answers') })) })],
  ],
  15: [
    [
      call('escalate', {
        chief: play('answers', call('refund', { junior: play('fails') }), {
          ...call('ask', { senior: play('answers') }),
          verdict: 'yes',
        }),
      }),
    ],
  ],
  16: [
    [
      { ...stuck, races: true },
      { ...again, races: true },
    ],
  ],
  19: [[call('queue', { expert: { ...play('fails', book), undoIsRetried: 'soon' } })], [otherName], [again]],
  20: [[call('redo', { manager: play('fails', booking), acting: play('answers', book) })]],
  21: [[call('unused', { manager: play('fails', book, booking), acting: play('answers') })]],
  // This step waits for its breaker, which is too slow for CI.
  22: [[call('bypass', { chief: play('answers', call('refund', { rookie: play('outage') })) })]],
  // This undo waits a minute for its timer.
  23: [[call('outage', { expert: { ...play('fails', book), undoIsRetried: 'onTimer' } })], [otherName]],
};

const lostMail: Write = { ...mail, fault: 'reply lost once', failsWith: 'timeout' };
const reportedMail: Write = { ...lostMail, failsWith: 'result' };
const inOtherWords = { id: 'reworded', isReworded: true } as const;
const halfDone = call('half', { expert: play('answers', mail, { ...card, fault: 'rejected once' }) });

/** Calls that replace the random ones of small teams. The keys are seeds. */
export const WORK_AIMS: Readonly<Record<number, Call>> = {
  1: call('retry', {
    traveller: play('answers', lostMail, { ...mail, ...inOtherWords, replaces: mail.id, verdict: 'no' }),
  }),
  7: call('flatter', { expert: play('answers', { ...mail, fault: 'rejected' }, card) }),
  11: call('report', { expert: play('answers', reportedMail, reportedMail) }),
  13: call('rephrase', {
    traveller: play('answers', halfDone, {
      ...halfDone,
      ...inOtherWords,
      replaces: halfDone.id,
      verdict: 'yes',
    }),
  }),
  16: call('confirm', { expert: play('answers', lostMail, { kind: 'look', id: 'outbox' }) }),
  27: call('revive', { expert: play('answers', book, mail, { ...card, fault: 'rejected once' }) }),
};
