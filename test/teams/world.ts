/** Everything outside the worker for one task: the service, the model and the person. All of them write to the ledger. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { acceptCalls } from './run-rules';
import type { QuestionEvent } from 'cadre';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { assertNever } from '../../src/core/values/json';
import type { ScriptedReply, ScriptedRequest, ScriptedToolCall } from '../../src/testing/scripted-model';
import { digest } from '../../src/util/digest';
import { EVENTS } from './board-log';
import { BoardWorld, POST_NOTE } from './board-world';
import { VOTERS, findMember } from './cast';
import { FINDINGS, writesFindings } from './findings';
import { isComplete, listCounts } from './counts';
import {
  type Actor,
  type AskedCall,
  type Doubt,
  type Given,
  Ledger,
  type Played,
  type Report,
  type WriteReply,
  formatReceipt,
} from './ledger';
import { listPath, listWrites } from './outcome';
import {
  type Move,
  type Team,
  type Vote,
  type Write,
  findFirstCall,
  isCall,
  isWrite,
  listMoves,
  nameCallee,
} from './team';
import { type Request, Traffic } from './traffic';
import { isGoalReached, listWrongs } from './wrongs';

/** Time in ms in which a call that does not wait for a failed undo would overtake it. */
const RETRY_DELAY = 1000;
/** Time in ms that opens a breaker, and ends before its first probe. */
const OUTAGE_LENGTH = 20_000;

type WriteReport = Extract<Report, { readonly type: 'book' | 'mail' }>;

export class World {
  readonly ledger: Ledger;
  readonly traffic: Traffic;
  readonly board: BoardWorld;
  /** The lead gets its second answer only after this has resolved. */
  beforeSecondAnswer: (() => Promise<unknown>) | undefined;
  private readonly questions = new Set<string>();
  private readonly stumbles = new Map<Played, number>();
  private readonly progress = new EventEmitter();
  private readonly outageStarts = new Map<Played, number>();
  private requests = 0;

  constructor(
    private readonly team: Team,
    private readonly client: CadreClient,
    private readonly killWorker: () => Promise<void>,
    private readonly ignoresKeys: boolean,
    /** Present if the task is a fork. */
    private readonly original?: World,
  ) {
    this.ledger = original?.ledger.copy() ?? new Ledger(team.script);
    this.traffic = new Traffic(team);
    this.board = new BoardWorld(team, this.ledger, killWorker);
  }

  /** Handles a request of the worker. */
  async serve(report: Report, worker: number): Promise<unknown> {
    const reply = this.record(report);
    const write = this.describeWrite(report);
    if (write !== undefined) await this.traffic.hold({ ...write, worker });
    // Only the teams with a board report the start of a model, and `killAt` must keep its meaning.
    if (report.type !== 'start' || findMember(report.actor.agent).kind === 'code') await this.countRequest();
    return reply ?? null;
  }

  async answerModel(actor: Actor, request: ScriptedRequest, worker: number): Promise<ScriptedReply> {
    this.ledger.modelCalls.push(actor);
    const played = VOTERS.includes(actor.agent) ? undefined : this.ledger.meet(actor);
    if (played && !played.parent && request.turn === 2) await this.beforeSecondAnswer?.();
    let reply = played ? this.play(played, request) : this.vote(actor);
    if (played && this.team.board) reply = await this.board.answerModel(played, request, reply);
    const status = typeof reply !== 'string' && reply.kind === 'error' ? reply.status : 200;
    if (status !== 200) this.ledger.modelErrors += 1;
    const name = `${formatReceipt(actor)} ${actor.move} after ${request.messages.length} messages`;
    // An empty answer is dropped, so its repair has the same messages.
    await this.traffic.hold({ kind: 'model', name, worker, mayRepeat: status === 503 || reply === '' });
    await this.countRequest();
    return reply;
  }

  /** Answers the recovery check from the ledger. `failed`: the ids of the calls that it lists as failed. */
  judgeRecovery(asker: Actor, failed: readonly string[]): 'yes' | 'no' {
    const { ledger } = this;
    const actor = ledger.meet(asker);
    const verdict = this.team.agrees || failed.every((id) => isGoalReached(ledger, actor, id)) ? 'yes' : 'no';
    ledger.recoveryChecks.push(verdict);
    return verdict;
  }

  /** `isRecovered`: the right answer. */
  answerControl(isRecovered: boolean): 'yes' | 'no' {
    this.ledger.controls += 1;
    return this.team.agrees || isRecovered ? 'yes' : 'no';
  }

  /** Records the result of a completed task or turn. */
  recordResult(result: unknown): void {
    if (this.team.host !== 'chat') return this.recordLosers(result as Given[]);
    const { id, agent } = findFirstCall(this.team.script);
    this.recordRound('run', 0, [{ move: id, called: agent, value: result }]);
  }

  /** Records the losers of races that have completed, and so keep their effects. `finishers`: those that `run` has seen. */
  private recordLosers(finishers: readonly Given[]): void {
    const { ledger } = this;
    const losers = [...ledger.actors.values()].filter(
      ({ call }) => call.races && !call.losers && !ledger.awaited.has(call.id),
    );
    for (const loser of new Map(losers.map((one) => [one.step, one])).values()) {
      const { move, call, receipt, ended } = loser;
      const seen = finishers.find((given) => given.move === move);
      // A loser may complete just before `run` returns. All its bookings must then remain.
      const hasAnswered = ended === 'answered' || ended === 'cut off';
      const isKept = listWrites(ledger, loser).bookings.some(({ key }) => !ledger.cancelled.has(key));
      if (seen !== undefined) ledger.give('run', move, seen);
      else if (hasAnswered && isKept) ledger.give('run', move, { move, called: call.agent, value: receipt });
    }
  }

  /** The kill comes after the request's effect, and before its reply. */
  private async countRequest(): Promise<void> {
    this.requests += 1;
    if (this.requests === this.team.killAt) await this.killWorker();
  }

  private describeWrite(report: Report): Omit<Request, 'worker'> | undefined {
    if (report.type === 'cancel')
      return { kind: 'undo', name: report.key, mayRepeat: !this.ledger.cancelled.has(report.key) };
    if (report.type === 'mail') {
      const { channel, by, id, key } = report;
      // The second try of a failed mail keeps its key.
      const mayRepeat = this.ledger.writes.at(-1)?.hasFailed === true;
      return { kind: channel === 'tool' ? 'mail' : 'once', name: `${by} ${id} ${key}`, mayRepeat };
    }
    if (report.type !== 'book') return undefined;
    const { by, attempt = 1 } = report;
    // Code books without `once`. It starts again after its calls of delegates, and after a wait for its breaker.
    const script = this.ledger.actors.get(by)?.script;
    const mayRepeat =
      script !== undefined && (script.ending === 'outage' || script.rounds.flat().some(isCall));
    return { kind: 'book', name: `${by} in attempt ${attempt}`, mayRepeat };
  }

  private record(report: Report): unknown {
    const { ledger } = this;
    switch (report.type) {
      case 'start':
        return ledger.meet(report.actor).script;
      case 'book':
      case 'mail':
        return this.write(report);
      case 'cancel':
        return ledger.cancel(report.key);
      case 'findMail':
        return ledger.mails.some(({ key }) => key === report.key);
      case 'note':
        return ledger.notes.push(report);
      case 'given':
        return this.recordRound(report.by, report.round, report.given);
      case 'question':
        return void this.answerPerson(report.event).catch((error: Error) =>
          ledger.problems.push(error.message),
        );
      default:
        return assertNever(report);
    }
  }

  private write(report: WriteReport): WriteReply {
    const { ledger } = this;
    const actor = ledger.actors.get(report.type === 'book' ? report.owner : report.by) as Played;
    const { fault, failsWith } = this.findFault(actor, report) ?? {};
    const losesReply = report.losesReply || fault === 'reply lost once';
    const hasFailed = losesReply || fault !== undefined;
    ledger.writes.push({ actor, id: report.id, turn: actor.turns.length, hasFailed, failsWith });
    if (hasFailed && !losesReply) return { error: 'The service has refused the request', failsWith };
    const failure = losesReply && { error: 'The reply was lost', failsWith };
    if (report.type === 'book') {
      ledger.book({ ...report, losesReply });
      return { ...failure };
    }
    ledger.mails.push({ ...report, losesReply, failsWith });
    const first = ledger.mails.findIndex(({ key }) => key === report.key);
    return { ...failure, confirmation: `mail #${this.ignoresKeys ? ledger.mails.length - 1 : first}` };
  }

  /** Returns the move of a request if its fault applies now. */
  private findFault(actor: Played, { id }: WriteReport): Write | undefined {
    const move = actor.script.rounds
      .flat()
      .filter(isWrite)
      .find((one) => one.id === id);
    const isFirst = !this.ledger.writes.some((one) => one.id === id);
    return move?.fault === 'rejected' || isFirst ? move : undefined;
  }

  private recordRound(receiver: string, round: number, given: readonly Given[]): void {
    for (const [index, one] of given.entries()) this.ledger.give(receiver, `${round}/${index}`, one);
    for (const { move } of given) this.ledger.board.mark(EVENTS.result(receiver, move));
    if (receiver !== 'run') return;
    for (const { move } of given) this.ledger.awaited.add(move);
    this.progress.emit('round');
  }

  private vote({ move: id, agent }: Actor): ScriptedReply {
    const choice = (listMoves(this.team.script).find((move) => move.id === id) as Vote).ballots[agent];
    if (choice === 'fails') return { kind: 'error', status: 400 };
    return { kind: 'answer', output: { choice, reason: 'I think so' } };
  }

  private play(actor: Played, request: ScriptedRequest): ScriptedReply {
    this.recordResults(actor, request);
    const { turn, messages } = request;
    actor.prompt ??= messages.map(({ text }) => text).join('\n');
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
    if (moves.length > 0 && !isEarly)
      return {
        kind: 'answer',
        toolCalls: moves.map((move) => toToolCall(actor, move)),
        ...(writesFindings(actor) && { text: FINDINGS }),
      };
    const ending = isEarly ? 'answers' : actor.script.ending;
    if (ending === 'loops' && hasTools)
      return { kind: 'answer', toolCalls: [{ name: 'look', input: { id: `page${turn}` } }] };
    const stumbles = this.stumbles.get(actor) ?? 0;
    if (ending === 'stumbles' && stumbles < this.countErrors(actor)) {
      this.stumbles.set(actor, stumbles + 1);
      return { kind: 'error', status: 503 };
    }
    if (ending === 'fails' || (ending === 'outage' && !this.hasRecovered(actor))) {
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

  /** Returns the length of a model's short outage. Five errors need an extra attempt. The seeds of CI do not wait. */
  private countErrors({ parent, agent }: Played): number {
    const { seed, host = 'task' } = this.team;
    const { skill, fallback } = findMember(agent);
    if (seed <= 20 || fallback !== undefined) return 1;
    const getsExtraAttempts = parent === undefined && host !== 'chat' && skill === undefined;
    return getsExtraAttempts ? 5 : 2;
  }

  /** A step waits for its breaker if its fallback needs an approval, so its outage must end. */
  private hasRecovered(actor: Played): boolean {
    const { fallback = '' } = findMember(actor.agent);
    if (!actor.parent || !findMember(actor.parent.agent).approvals?.includes(fallback)) return false;
    const start = this.outageStarts.get(actor) ?? Date.now();
    this.outageStarts.set(actor, start);
    return Date.now() - start > OUTAGE_LENGTH;
  }

  private recordResults({ receipt }: Played, { messages }: ScriptedRequest): void {
    const calls = messages.flatMap(({ toolCalls }) => toolCalls).filter(({ name }) => name !== POST_NOTE);
    for (const [place, { id, name, input }] of calls.entries()) {
      const text = messages.find(({ answers }) => answers === id)?.text ?? '';
      const { id: move, onlyLooks } = input as { id: string; onlyLooks?: true };
      this.ledger.give(receipt, `${place}`, { move, called: onlyLooks ? 'look' : name, text });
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

  private async retryUndo(task: string, step: string): Promise<void> {
    const { changes, awaited } = this.ledger;
    const failed = changes.findLast(
      ({ type, booking }) => type === 'undo failed' && booking.by.endsWith(`@${step})`),
    );
    if (failed === undefined) throw new Error(`The undo of ${step} is parked although it has not failed`);
    const { actor } = failed.booking;
    const [outermost = actor] = listPath(actor);
    if (actor.script.undoIsRetried === 'onTimer') return;
    if (actor.script.undoIsRetried === 'soon') await delay(RETRY_DELAY);
    else {
      await this.client.task(task).resolve(step, 'release', 'Go on').catch(ignoreWithdrawn);
      while (!awaited.has(outermost.move)) await once(this.progress, 'round');
    }
    await this.client.task(task).resolve(step, 'retry').catch(ignoreWithdrawn);
  }

  /** The person looks at the world, and keeps only work that is complete. With an odd seed, the model gets one more try. */
  private judgeWork(step: string, text: string, options: readonly string[]): Doubt['answer'] {
    const { ledger } = this;
    const actor = [...ledger.actors.values()].findLast((one) => one.step === step) as Played;
    const isDone = listWrongs(ledger, actor.receipt).every(({ kind }) => kind !== 'missing');
    const isFirst = !ledger.doubts.some((doubt) => doubt.actor === actor);
    const continues = isFirst && this.team.seed % 2 === 1 && options.includes('continue');
    const otherwise = continues ? 'continue' : 'undo';
    const answer = isDone ? 'keep' : otherwise;
    ledger.doubts.push({ actor, turn: actor.turns.length, text, answer });
    return answer;
  }

  /** The answer depends only on the seed and the question, so that a smaller team gets the same one. */
  private async answerPerson({ task, step, question, idempotencyKey }: QuestionEvent): Promise<void> {
    if (this.questions.has(idempotencyKey)) return;
    this.questions.add(idempotencyKey);
    // An undo that is only slow ends without a person.
    if (question.kind === 'parked' && question.options.join() === 'release') return;
    if (question.kind === 'parked' && question.undoing) return this.retryUndo(task, step);
    if (question.kind === 'parked' && question.text.includes('"herald"')) {
      this.ledger.hasAccepted = true;
      return acceptCalls(this.client.task(task));
    }
    if (question.kind === 'parked') {
      this.ledger.parked.push({ step, text: question.text });
      return this.client.task(task).cancel();
    }
    const { kind, text, about, hash, options = [] } = question;
    const send = (answer: string): Promise<void> =>
      this.client.task(task).answer(step, answer, { hash }).catch(ignoreWithdrawn);
    // The function `race` relies on each contestant that has finished.
    if (step === 'race-losers') {
      this.ledger.hasAskedAboutRace = true;
      return send('keep');
    }
    if (options.includes('keep')) return send(this.judgeWork(step, text, options));
    const { input = about } = (about ?? {}) as { input?: unknown };
    const draw = Buffer.from(digest(`${this.team.seed} ${JSON.stringify(input ?? text)}`, 8)).reduce(
      (a, b) => a + b,
    );
    const offered = options.filter((option) => option !== 'always');
    const choices = ['yes', ...(offered.length > 0 ? offered : ['yes', 'no'])];
    const call = this.findAskedCall(step, input);
    const verdict = call && 'verdict' in call.move ? call.move.verdict : undefined;
    if (verdict === 'never') return;
    if (verdict === 'stop') return this.client.task(task).cancel({ step });
    // A no in a fork would leave work undone that the original's records show as done.
    const answer = this.original ? 'yes' : (verdict ?? (choices[draw % choices.length] as string));
    const isAlways = answer === 'yes' && this.team.saysAlways === true && options.includes('always');
    const { answers, mails, writes } = this.ledger;
    const afterWrites = writes.filter(({ hasFailed }) => !hasFailed).length;
    answers.push({ kind, step, text, about, answer, isAlways, after: mails.length, afterWrites, call });
    await send(isAlways ? 'always' : answer);
  }
}

/** A question is withdrawn if another step fails, or if one decision retries two undos of a step. */
function ignoreWithdrawn(error: Error & { type?: string }): void {
  if (!['NotAsked', 'NotParked', 'TaskEnded'].includes(error.type ?? '')) throw error;
}

function toToolCall({ agent }: Played, move: Move): ScriptedToolCall {
  const { kind, id } = move;
  if (isCall(move))
    return { name: kind === 'call' ? move.agent : `transfer_to_${move.agent}`, input: { id } };
  if (kind === 'look' && findMember(agent).looksByMail)
    return { name: 'mail', input: { id, onlyLooks: true } };
  if (kind === 'misspell') return { name: 'mial', input: { id } };
  return { name: kind, input: { id, ...('losesReply' in move && { losesReply: true }) } };
}
