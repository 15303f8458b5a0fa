/**
 * Lists, shows and answers the questions of a team for one person.
 *
 * 1. `mayDecide` is the only rule of access. Every function applies it to the history of each task that it reads.
 * 2. A task that the person may not see is reported like one that does not exist.
 */
import { answerCard, readAllCards } from '../../../assembly/answer-card';
import type { CadreClient } from '../../../assembly/cadre-client';
import { readEachTask } from '../../../client/listing/unreadable-task';
import { readCards } from '../../../client/task/cards/card-reader';
import { type TaskWaits, readTaskWaits } from '../../../client/task/cards/task-waits';
import { TASKS_AT_ONCE, readBlockingItem } from '../../../client/task/inbox';
import { listWaitingPage } from '../../../client/task/list-waiting';
import type { QuestionCard } from '../../../core/cards/card';
import { explainClosedWait } from '../../../core/cards/wait-ending';
import { CadreError } from '../../../core/errors/failures';
import { isOpen } from '../../../core/event-log/state';
import { taskQueue } from '../../../core/naming/names';
import { mapConcurrently } from '../../../util/map-concurrently';
import { listBlockingTasks } from '../../queue/client/holders';
import type { AnswerRequest, CardsRequest, InboxApi, InboxPage, TaskCards } from './inbox-api';

/** A person who uses an inbox, and the tasks that they may see and decide. */
export interface InboxAccess {
  /** The name that signs their answers in the log, and that the `from` of a question must list. 1 to 200 characters. */
  readonly name: string;
  /** The tenants of those tasks. */
  readonly tenants: readonly string[] | 'all';
  /** True: also the tasks that have no tenant. Default false, also with `'all'`. */
  readonly withoutTenant?: boolean;
}

/** Number of tasks whose histories one page reads. */
const PAGE_TASKS = 20;

export class TeamInbox implements InboxApi {
  /** `staff`: absent in the workbench, whose token allows everything. Staff get no advice for developers, and no blocked queues. */
  constructor(
    private readonly client: CadreClient,
    private readonly staff?: InboxAccess,
  ) {}

  async inbox({ cursor }: Parameters<InboxApi['inbox']>[0]): Promise<InboxPage> {
    const { client } = this;
    const { ids, next } = await listWaitingPage(
      client.temporal,
      client.cadre,
      cursor ?? {},
      PAGE_TASKS,
      (tenant) => this.maySeeTenant(tenant),
    );
    const tasks = ids.map((id) => ({ id }));
    const { values, unreadable, error } = await readEachTask(tasks, TASKS_AT_ONCE, async ({ id }) => {
      const task = await readTaskWaits(client.temporal, id);
      return task !== undefined && this.mayDecide(task) ? readCards(client, task) : [];
    });
    const cards = [...values.flat(), ...(cursor === undefined ? await this.readBlocking() : [])];
    if (error !== undefined && cards.length === 0 && next === undefined) throw error;
    const sorted = this.show(cards).sort((a, b) => a.since - b.since);
    return { cards: sorted, ...(next && { next }), unreadable: unreadable.length };
  }

  async cards({ id, step, hash }: CardsRequest): Promise<TaskCards> {
    const task = await this.readTask(id);
    const ofStep = await (this.staff === undefined ? readAllCards : readCards)(this.client, task, step);
    const cards = this.show(ofStep.filter((card) => card.hash === (hash ?? card.hash)));
    if (step === undefined || cards.length > 0) return { cards };
    return { cards, closed: explainClosedWait({ ...task, asksAgain: ofStep.length > 0 }, step) };
  }

  async answer({ answer, note, by: typed, ...card }: AnswerRequest): Promise<void> {
    const task = await this.readTask(card.task);
    const { staff } = this;
    if (staff !== undefined && !isOpen(task.state.phase))
      throw new CadreError(
        'NotAsked',
        explainClosedWait({ ...task, asksAgain: false }, card.step, card.since),
      );
    const by = staff?.name ?? typed;
    await answerCard(this.client, task, card, answer, { note, ...(by !== '' && { by }) });
  }

  private async readTask(id: string): Promise<TaskWaits> {
    const task = await readTaskWaits(this.client.temporal, id);
    if (task !== undefined && this.mayDecide(task)) return task;
    throw new CadreError('TaskNotFound', 'There is no such task, or you have no access to it');
  }

  /** Other teams may share the namespace, and may have tenants of the same names. */
  private mayDecide({ cadre, state }: TaskWaits): boolean {
    if (this.staff === undefined) return true;
    return cadre === taskQueue(this.client.cadre) && this.maySeeTenant(state.tenant);
  }

  private maySeeTenant(tenant: string | undefined): boolean {
    const { staff } = this;
    if (staff === undefined) return true;
    if (tenant === undefined) return staff.withoutTenant === true;
    return staff.tenants === 'all' || staff.tenants.includes(tenant);
  }

  private show(cards: readonly QuestionCard[]): QuestionCard[] {
    return cards.map((card) => (this.staff === undefined ? card : { ...card, advice: [] }));
  }

  private async readBlocking(): Promise<QuestionCard[]> {
    const { client, staff } = this;
    const tasks = staff === undefined ? await listBlockingTasks(client.temporal, client.cadre) : [];
    const items = await mapConcurrently(tasks, TASKS_AT_ONCE, (task) => readBlockingItem(client, task));
    return items.map(({ card }) => card);
  }
}
