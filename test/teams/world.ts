/** Everything outside the worker for one task: the service, the model and the person. All of them write to the ledger. */
import type { QuestionEvent } from 'cadre';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { assertNever } from '../../src/core/values/json';
import type { ScriptedReply, ScriptedRequest, ScriptedToolCall } from '../../src/testing/scripted-model';
import { digest } from '../../src/util/digest';
import { VOTERS, findMember } from './cast';
import { isComplete, listCounts } from './counts';
import { type Actor, type AskedCall, Ledger, type Played, type Report } from './ledger';
import { type Move, type Team, type Vote, isCall, listMoves, nameCallee } from './team';

export class World {
  readonly ledger: Ledger;
  private readonly questions = new Set<string>();
  private readonly stumbled = new Set<Played>();
  private requests = 0;

  constructor(
    private readonly team: Team,
    private readonly client: CadreClient,
    private readonly killWorker: () => Promise<void>,
  ) {
    this.ledger = new Ledger(team.script);
  }

  /** Handles a request of the worker. */
  async serve(report: Report): Promise<unknown> {
    const reply = this.record(report);
    await this.countRequest();
    return reply ?? null;
  }

  async answerModel(actor: Actor, request: ScriptedRequest): Promise<ScriptedReply> {
    this.ledger.modelCalls.push(actor);
    const reply = VOTERS.includes(actor.agent)
      ? this.vote(actor)
      : this.play(this.ledger.meet(actor), request);
    if (typeof reply !== 'string' && reply.kind === 'error') this.ledger.modelErrors += 1;
    await this.countRequest();
    return reply;
  }

  /** The kill comes after the request's effect, and before its reply. */
  private async countRequest(): Promise<void> {
    this.requests += 1;
    if (this.requests === this.team.killAt) await this.killWorker();
  }

  private record(report: Report): unknown {
    const { ledger } = this;
    switch (report.type) {
      case 'start':
        return ledger.meet(report.actor).script;
      case 'book':
        return ledger.bookings.push(report);
      case 'cancel':
        return void ledger.cancelled.add(report.key);
      case 'mail':
        ledger.mails.push(report);
        return `mail #${ledger.mails.findIndex(({ key }) => key === report.key)}`;
      case 'findMail':
        return ledger.mails.some(({ key }) => key === report.key);
      case 'note':
        return ledger.notes.push(report);
      case 'given':
        return report.given.forEach((one, index) => ledger.give(report.by, `${report.round}/${index}`, one));
      case 'question':
        return void this.answerPerson(report.event).catch((error: Error) =>
          ledger.problems.push(error.message),
        );
      default:
        return assertNever(report);
    }
  }

  private vote({ move: id, agent }: Actor): ScriptedReply {
    const choice = (listMoves(this.team.script).find((move) => move.id === id) as Vote).ballots[agent];
    if (choice === 'fails') return { kind: 'error', status: 400 };
    return { kind: 'answer', output: { choice, reason: 'I think so' } };
  }

  private play(actor: Played, request: ScriptedRequest): ScriptedReply {
    this.recordResults(actor, request);
    const { turn, messages } = request;
    const hasTools = request.tools.length > 0 && request.body['tool_choice'] !== 'none';
    const moves = (hasTools && actor.script.rounds[turn - 1]) || [];
    delete actor.ended;
    const reply = this.reply(actor, moves, turn, hasTools);
    actor.turns[turn - 1] = {
      hasTools,
      isSentBack: messages.at(-1)?.text.startsWith('Your last answer was not used') === true,
      isComplete: isComplete(this.ledger, actor, !hasTools),
      moves,
      isAnswer: actor.ended === 'answered' || actor.ended === 'cut off',
    };
    return reply;
  }

  private reply(actor: Played, moves: readonly Move[], turn: number, hasTools: boolean): ScriptedReply {
    const isEarly = moves[0]?.kind === 'answer';
    if (moves.length > 0 && !isEarly) return { kind: 'answer', toolCalls: moves.map(toToolCall) };
    const ending = isEarly ? 'answers' : actor.script.ending;
    if (ending === 'loops' && hasTools)
      return { kind: 'answer', toolCalls: [{ name: 'look', input: { id: `page${turn}` } }] };
    if (ending === 'stumbles' && !this.stumbled.has(actor)) {
      this.stumbled.add(actor);
      return { kind: 'error', status: 503 };
    }
    if (ending === 'fails' || ending === 'outage') {
      actor.ended = 'failed';
      return { kind: 'error', status: ending === 'fails' ? 400 : 503 };
    }
    if (ending === 'silent') {
      actor.ended = 'silent';
      return '';
    }
    actor.ended = hasTools ? 'answered' : 'cut off';
    if (findMember(actor.agent).output === undefined) return `All is done. ${actor.receipt}`;
    return { kind: 'answer', output: { receipt: ending === 'misfits' ? [actor.receipt] : actor.receipt } };
  }

  private recordResults({ receipt }: Played, { messages }: ScriptedRequest): void {
    for (const [place, { id, name, input }] of messages.flatMap(({ toolCalls }) => toolCalls).entries()) {
      const text = messages.find(({ answers }) => answers === id)?.text ?? '';
      this.ledger.give(receipt, `${place}`, { move: (input as { id: string }).id, called: name, text });
    }
  }

  /** A tool asks in the step of its agent, and a delegate in its own step. */
  private findAskedCall(step: string, input: unknown): AskedCall | undefined {
    const { id } = (input ?? {}) as { id?: string };
    const findMove = ({ turns }: Played) => turns.at(-1)?.moves.find((move) => move.id === id);
    const actor = [...this.ledger.actors.values()].findLast(
      (one) => `${step}.`.startsWith(`${one.step}.`) && findMove(one),
    );
    const move = actor && findMove(actor);
    if (actor === undefined || move === undefined) return undefined;
    const isRequired = listCounts(this.ledger, actor).some(
      ({ name, min, done }) => name === nameCallee(move) && done.atMost < min,
    );
    return { actor, move, turn: actor.turns.length, isRequired };
  }

  /** The answer depends only on the seed and the question, so that a smaller team gets the same one. */
  private async answerPerson({ task, step, question, idempotencyKey }: QuestionEvent): Promise<void> {
    if (this.questions.has(idempotencyKey)) return;
    this.questions.add(idempotencyKey);
    if (question.kind === 'parked') throw new Error(`The step ${step} is parked: ${question.text}`);
    const { text, about, hash, options = [] } = question;
    const { input = about } = (about ?? {}) as { input?: unknown };
    const draw = Buffer.from(digest(`${this.team.seed} ${JSON.stringify(input ?? text)}`, 8)).reduce(
      (a, b) => a + b,
    );
    const choices = ['yes', ...(options.length > 0 ? options : ['yes', 'no'])];
    const call = this.findAskedCall(step, input);
    const verdict = call && 'verdict' in call.move ? call.move.verdict : undefined;
    const answer = verdict ?? (choices[draw % choices.length] as string);
    this.ledger.answers.push({ step, text, about, answer, after: this.ledger.mails.length, call });
    await this.client
      .task(task)
      .answer(step, answer, { hash })
      .catch((error: Error & { type?: string }) => {
        // Another step has failed meanwhile, so the question was withdrawn.
        if (error.type !== 'NotAsked' && error.type !== 'TaskEnded') throw error;
      });
  }
}

function toToolCall(move: Move): ScriptedToolCall {
  const { kind, id } = move;
  if (isCall(move))
    return { name: kind === 'call' ? move.agent : `transfer_to_${move.agent}`, input: { id } };
  if (kind === 'misspell') return { name: 'mial', input: { id } };
  return { name: kind, input: { id, ...('losesReply' in move && { losesReply: true }) } };
}
