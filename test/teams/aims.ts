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
];
