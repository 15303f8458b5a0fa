/**
 * The rules on the board. `rules.ts` lists them.
 *
 * The ledger knows only bounds for the moment of a read and of a withdrawal. If they overlap, both results pass.
 */
import { EVENTS, type Post, type Read, listDeliveries, listShown } from './board-log';
import { findMember } from './cast';
import type { Ledger, Played, Prompt } from './ledger';
import { type Outcome, findRelied, listPath } from './outcome';

/** Time in ms after which a model may continue without its board. */
const BOARD_TIME_LIMIT = 5000;

/** These texts change the start of a prompt also without a board. */
const LAST_CALL = /\n\nYou cannot call tools any more.*/;
const EMPTY_ANSWER = /\n\n(user: )?Your last answer was not used: it was empty.*/g;

/** Returns the reads of code, and the prompts of the models that have `board: true`. */
function listReads(ledger: Ledger): Read[] {
  const prompts = ledger.prompts.filter(({ actor }) => findMember(actor.agent).board);
  return [...ledger.board.reads, ...prompts.flatMap((prompt) => toRead(ledger, prompt) ?? [])];
}

/** Returns undefined if the model may have continued without its board. */
function toRead({ board, prompts }: Ledger, prompt: Prompt): Read | undefined {
  const { actor, turn, at } = prompt;
  const own = prompts.filter((one) => one.actor === actor && one.at <= at);
  const began =
    own.findLast((one) => one.turn < turn)?.at ?? board.findTime(EVENTS.reach(actor.receipt, 'prompt'));
  if (at - began >= BOARD_TIME_LIMIT) return undefined;
  const notes = listShown(prompt);
  return { owner: actor.receipt, place: `turn ${turn}`, notes, began, ended: at, isRecorded: false, turn };
}

function formatRead({ owner, place }: Pick<Read, 'owner' | 'place'>): string {
  return `${owner} at ${place}`;
}

function formatPost({ text, by, place }: Post): string {
  return `${text} of ${by} at ${place}`;
}

export function hasNote({ notes }: Pick<Read, 'notes'>, { text }: Post): boolean {
  return notes.some(({ value }) => value === text);
}

export function checkNoteCopies({ ledger: { board, prompts } }: Outcome): string[] {
  const shown = prompts.map((prompt) => ({
    owner: prompt.actor.receipt,
    place: `turn ${prompt.turn}`,
    notes: listShown(prompt),
  }));
  return [...board.reads, ...shown].flatMap((read) =>
    read.notes.flatMap(({ value, step }, index) => {
      const post = board.posts.find(({ text }) => text === value);
      if (!post?.by.endsWith(`@${step})`))
        return `${formatRead(read)} got ${JSON.stringify(value)}, which ${step} has not posted`;
      const isFirst = read.notes.findIndex((one) => one.value === value) === index;
      return isFirst ? [] : `${formatRead(read)} got ${formatPost(post)} twice`;
    }),
  );
}

/** The witness reads after each round of `run`, so this also finds a confirmed note that is lost for good. */
export function checkMissingNotes({ ledger, failure }: Outcome): string[] {
  const relied = findRelied(ledger);
  const counting = ledger.board.posts.filter(
    ({ by, confirmed }) => relied.has(by) && confirmed !== undefined,
  );
  // A task that fails gives up all its work, at some time after the last read of the witness.
  const lastWitness = ledger.board.reads.findLast(({ owner }) => owner === 'run')?.ended ?? 0;
  return listReads(ledger)
    .filter(({ ended }) => failure === undefined || ended <= lastWitness)
    .flatMap((read) =>
      counting
        .filter((post) => !hasNote(read, post) && isDue(ledger, post, read))
        .map((post) => `${formatRead(read)} did not get ${formatPost(post)}`),
    );
}

/** Returns true if `read` must have a note on whose author the task relies. */
export function isDue(ledger: Ledger, post: Post, read: Read): boolean {
  if (read.turn !== undefined && post.owner === read.owner) return false;
  const path = listPath(ledger.actors.get(post.owner));
  // The notes of a reused call are withdrawn from the failure of its first caller until its reuse.
  const replaced = path.findIndex((actor) => listLater(ledger, actor).length > 0);
  const callers = replaced < 0 ? path : path.slice(0, replaced + 1);
  if (callers.some((actor) => hasEndedBefore(ledger, actor, read))) return true;
  return replaced < 0 && (post.confirmed ?? Infinity) < read.began;
}

export function checkWithdrawnNotes({ ledger }: Outcome): string[] {
  return findStaleNotes(ledger, ledger.board.reads);
}

export function checkWithdrawals({ ledger }: Outcome): string[] {
  return findStaleNotes(
    ledger,
    listReads(ledger).filter(({ turn }) => turn !== undefined),
  );
}

function findStaleNotes(ledger: Ledger, reads: readonly Read[]): string[] {
  return reads.flatMap((read) =>
    ledger.board.posts
      .filter((post) => hasNote(read, post) && isGivenUp(ledger, post, read))
      .map((post) => `${formatRead(read)} still had ${formatPost(post)}`),
  );
}

/** Returns true if the work that has posted a note was given up for good before `read` began. */
export function isGivenUp(ledger: Ledger, post: Post, read: Read): boolean {
  const { board } = ledger;
  if (board.findTime(EVENTS.undo(post.by)) < read.began) return true;
  const path = listPath(ledger.actors.get(post.owner));
  return path.some((actor, level) => {
    const later = listLater(ledger, actor);
    const move = path[level + 1]?.move ?? (post.by === post.owner ? undefined : post.move);
    const mayBeReused = later.some(({ script }) => script.rounds.flat().some(({ id }) => id === move));
    const isReplaced = later.some(({ receipt }) => board.findTime(EVENTS.start(receipt)) < read.began);
    if (isReplaced && !mayBeReused) return true;
    return hasEndedBefore(ledger, actor, read) && !findRelied(ledger, actor.parent?.receipt).has(post.by);
  });
}

/** Returns the actors that have taken over the step of `actor`. */
export function listLater(ledger: Ledger, actor: Played): Played[] {
  return [...ledger.actors.values()].filter(({ replaces }) => replaces.includes(actor));
}

/** Returns true if the caller of `actor` had got the result of its step before `read` began. */
function hasEndedBefore({ board, prompts }: Ledger, { parent, move, round }: Played, read: Read): boolean {
  const caller = parent?.receipt ?? 'run';
  if (read.owner === caller && (read.turn ?? 0) > round) return true;
  const next = prompts.find(({ actor, turn }) => actor === parent && turn > round);
  return (next?.at ?? board.findTime(EVENTS.result(caller, move))) < read.began;
}

export function checkRepeatedReads({ ledger: { board } }: Outcome): string[] {
  const recorded = board.reads.filter(({ isRecorded }) => isRecorded);
  return recorded.flatMap((read) => {
    const first = recorded.find((one) => formatRead(one) === formatRead(read));
    const [before, now] = [first, read].map((one) => one?.notes.map(({ value }) => value).join(' '));
    return before === now ? [] : `${formatRead(read)} read [${before}], and in a retry [${now}]`;
  });
}

/** Returns each request to a model with `board: true`, and the request of the same actor before it. */
function listSuccessions({ prompts }: Ledger): (readonly [Prompt, Prompt])[] {
  return prompts.flatMap((next, index) => {
    const before = prompts.slice(0, index).findLast(({ actor }) => actor === next.actor);
    return before && findMember(next.actor.agent).board ? [[before, next] as const] : [];
  });
}

/** Returns the prompt as the text whose prefix a provider caches. */
function formatMessages({ messages }: Prompt): string {
  const texts = messages.map(({ role, text }) => `${role}: ${text}`);
  return texts.join('\n\n').replaceAll(EMPTY_ANSWER, '');
}

function needsRepeat({ reply }: Prompt): boolean {
  return reply === 'error' || reply === 'empty';
}

export function checkPromptGrowth({ ledger }: Outcome): string[] {
  return listSuccessions(ledger).flatMap(([before, next]) => {
    const name = `The prompt ${next.turn} of ${next.actor.receipt}`;
    if (next.system.replace(LAST_CALL, '') !== before.system.replace(LAST_CALL, ''))
      return `${name} has other instructions: ${next.system}`;
    const [earlier, later] = [formatMessages(before), formatMessages(next)];
    if (!later.startsWith(earlier)) return `${name} is\n${later}\nand does not extend\n${earlier}`;
    const isInterrupted = next.turn === before.turn && !needsRepeat(before);
    return isInterrupted && later !== earlier ? `${name} has changed after a crash` : [];
  });
}

export function checkAddedCalls({ ledger }: Outcome): string[] {
  return listSuccessions(ledger).flatMap(([before, next]) => {
    const name = `The call ${next.turn} of ${next.actor.receipt}`;
    if (next.turn === before.turn)
      return needsRepeat(before) || ledger.hasCrashed ? [] : `${name} was made twice`;
    const reason = next.messages[next.messages.findLastIndex(({ role }) => role === 'assistant') + 1];
    const hasOnlyNotes = /^(These notes are withdrawn|Notes of other agents)/.test(reason?.text ?? '');
    return before.reply === 'answer' && hasOnlyNotes ? `${name} follows an answer only because of notes` : [];
  });
}

/** Returns true if the model had got a note, also a withdrawn one, when it asked for the move. */
export function followsNote({ prompts }: Ledger, receipt: string, move: string): boolean {
  const prompt = prompts.findLast(({ actor, moves }) => actor.receipt === receipt && moves.includes(move));
  return prompt !== undefined && listDeliveries(prompt).length > 0;
}

/** Returns true if only a note can make the actor's writes ask. After its first round, `run` may have read untrusted text. */
export function hasTrustedInput({ actors }: Ledger, receipt: string): boolean {
  return actors.get(receipt)?.round === 1;
}

export function checkWritesAfterNotes({ ledger }: Outcome): string[] {
  const isGuarded = (actor: Played | undefined) => actor !== undefined && findMember(actor.agent).guardsMail;
  const asked = ledger.answers.flatMap(({ call, ...answer }) =>
    call && isGuarded(call.actor) ? { ...answer, by: call.actor.receipt, id: call.move.id } : [],
  );
  const unasked = ledger.mails.filter(
    ({ by, id }, index) =>
      isGuarded(ledger.actors.get(by)) &&
      followsNote(ledger, by, id) &&
      !asked.some((one) => one.by === by && one.id === id && one.answer === 'yes' && one.after <= index),
  );
  const needless = asked.filter(({ by, id }) => !followsNote(ledger, by, id) && hasTrustedInput(ledger, by));
  return [
    ...unasked.map(({ by, id }) => `${by} sent ${id} after a note, without a yes`),
    ...needless.map(({ by, id }) => `${by} asked about ${id} although it had no note`),
  ];
}
