/** The part of the world that tells agents when to post and read, and records the results. */
import { EventEmitter, once } from 'node:events';
import type { ScriptedReply, ScriptedRequest } from '../../src/testing/scripted-model';
import { type BoardPlace, type BoardPlan, type BoardReport, EVENTS, listShown } from './board-log';
import { findMember } from './cast';
import { RUMOUR, WATCH, drawUse } from './draw-board';
import type { Ledger, Played, Prompt } from './ledger';
import { type Team, listMoves } from './team';

export const POST_NOTE = 'postNote';

/** Time in ms for which a drawn scout waits for news, so that its calls are spread over those of the other steps. */
const SCOUT_PAUSE = 500;
/** Time in ms for which {@link WATCH} and {@link RUMOUR} wait for each other. Only a fault uses it up. */
const CUE_PATIENCE = 90_000;

export class BoardWorld {
  private readonly changes = new EventEmitter().setMaxListeners(0);
  private readonly hasCues: boolean;
  private requests = 0;

  constructor(
    private readonly team: Team,
    private readonly ledger: Ledger,
    private readonly killWorker: () => Promise<void>,
  ) {
    const ids = listMoves(team.script).map(({ id }) => id);
    this.hasCues = ids.includes(WATCH.id) && ids.includes(RUMOUR.id);
  }

  /** These requests have a separate count, so that the `killAt` of a team keeps its meaning. */
  async serve(report: BoardReport): Promise<BoardPlan | null> {
    this.requests += 1;
    // A post or a read has happened by now, and its step does not learn that the world knows of it.
    const plan = this.record(report);
    if (this.requests === this.team.board?.killAt) await this.killWorker();
    this.changes.emit('change');
    if (report.type === 'posted' && this.hasCues && this.isRumour(report))
      await this.waitUntil(() => this.hasSeenRumour() || this.listWatching().at(-1)?.reply === 'answer');
    return plan;
  }

  /** Records a request to a model, and returns `reply`, perhaps with a call of `postNote`. */
  async answerModel(actor: Played, request: ScriptedRequest, reply: ScriptedReply): Promise<ScriptedReply> {
    const { turn, system, messages } = request;
    const moves = actor.turns[turn - 1]?.moves ?? [];
    const { board, prompts } = this.ledger;
    prompts.push({
      actor,
      turn,
      at: performance.now(),
      system,
      messages,
      reply: classifyReply(reply),
      moves: moves.map(({ id }) => id),
    });
    this.confirmPosts(request);
    this.changes.emit('change');
    if (actor.agent === 'scout') await this.holdScout(actor);

    if (typeof reply === 'string' || reply.kind !== 'answer' || !reply.toolCalls) return reply;
    const where = { owner: actor.receipt, by: actor.receipt, place: `turn ${turn}` };
    const mayPost = findMember(actor.agent).board && !moves.some(({ kind }) => kind === 'handoff');
    if (!mayPost || !this.drawUse(where).posts) return reply;
    const post = { name: POST_NOTE, input: { text: board.planPost(where).text } };
    return { ...reply, toolCalls: [...reply.toolCalls, post] };
  }

  private record(report: BoardReport): BoardPlan | null {
    const { board } = this.ledger;
    const { type: _type, ...where } = report;
    const { owner, by, place, move } = where;
    if (report.type === 'reach') {
      board.mark(EVENTS.reach(by, place));
      const { posts, reads } = this.drawUse(where);
      return { note: posts ? board.planPost(where).text : undefined, reads };
    }
    const ended = performance.now();
    if (report.type === 'read') {
      const began = board.findTime(EVENTS.reach(by, place));
      board.reads.push({ owner, place, notes: report.notes, began, ended, isRecorded: move === undefined });
    } else board.planPost(where).confirmed ??= ended;
    return null;
  }

  private drawUse(where: BoardPlace): ReturnType<typeof drawUse> {
    if (where.owner === 'run') return { posts: false, reads: true };
    if (this.isRumour(where)) return { posts: true, reads: false };
    const { agent, move } = this.ledger.actors.get(where.owner) as Played;
    return drawUse(this.team.seed, `${agent} ${move} ${where.place}`);
  }

  private confirmPosts({ messages }: ScriptedRequest): void {
    for (const { id, name, input } of messages.flatMap(({ toolCalls }) => toolCalls)) {
      if (name !== POST_NOTE || messages.find(({ answers }) => answers === id)?.text !== 'Posted.') continue;
      const post = this.ledger.board.posts.find(({ text }) => text === (input as { text: string }).text);
      if (post !== undefined) post.confirmed ??= performance.now();
    }
  }

  private async holdScout({ move }: Played): Promise<void> {
    const { board, actors } = this.ledger;
    if (move !== WATCH.id || !this.hasCues) {
      const count = board.posts.length;
      return this.waitUntil(() => board.posts.length > count, SCOUT_PAUSE);
    }
    const isPosted = () => board.posts.some((post) => this.isRumour(post) && post.confirmed !== undefined);
    const isReplaced = () =>
      [...actors.values()].some((one) => one.move === RUMOUR.id && one.replaces.length > 0);
    await this.waitUntil(this.hasSeenRumour() ? isReplaced : isPosted);
  }

  private isRumour({ owner }: BoardPlace): boolean {
    const actor = this.ledger.actors.get(owner);
    return actor?.move === RUMOUR.id && actor.agent === RUMOUR.agent;
  }

  private listWatching(): Prompt[] {
    return this.ledger.prompts.filter(({ actor }) => actor.move === WATCH.id);
  }

  private hasSeenRumour(): boolean {
    const text = this.ledger.board.posts.find((post) => this.isRumour(post))?.text;
    return this.listWatching().some((prompt) => listShown(prompt).some(({ value }) => value === text));
  }

  private async waitUntil(holds: () => boolean, patience = CUE_PATIENCE): Promise<void> {
    const signal = AbortSignal.timeout(patience);
    while (!holds() && !signal.aborted) await once(this.changes, 'change', { signal }).catch(() => undefined);
  }
}

function classifyReply(reply: ScriptedReply): Prompt['reply'] {
  if (typeof reply === 'string') return reply === '' ? 'empty' : 'answer';
  if (reply.kind !== 'answer') return 'error';
  return reply.toolCalls ? 'calls' : 'answer';
}
