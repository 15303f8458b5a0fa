/** The texts that `turn.say` has sent to the steps of a turn. */
import type { ArtifactStore } from '../artifact-store';
import { RecordList } from '../records/record-list';
import { type Delivery, type SaidText, StepInbox } from '../step-inbox';

export interface SaidInTurn extends SaidText {
  /** Idempotency key of the step that gets the text. */
  readonly action: string;
}

export class SaidTexts {
  private readonly list: RecordList<SaidInTurn>;

  constructor(
    private readonly artifacts: ArtifactStore,
    turn: string,
  ) {
    this.list = new RecordList(artifacts, `turns/${turn}/said`);
  }

  /** Call this before the text enters the step's inbox, so that every delivered text is in the list. */
  async add(said: SaidInTurn): Promise<void> {
    await this.list.add(said, ({ id }) => id === said.id);
  }

  /** Returns the texts that a model has read or may still read. */
  accepted(): Promise<SaidInTurn[]> {
    return this.filter((inbox, index) => inbox.delivery(index));
  }

  /** Returns the texts that a model has read, and withdraws the others. */
  close(): Promise<SaidInTurn[]> {
    return this.filter((inbox, index) => inbox.settle(index, 'withdrawn'));
  }

  private async filter(
    deliveryOf: (inbox: StepInbox, index: number) => Promise<Delivery | undefined>,
  ): Promise<SaidInTurn[]> {
    const inboxes = new Map<string, StepInbox>();
    const kept: SaidInTurn[] = [];
    for (const said of await this.list.read()) {
      const inbox = inboxes.get(said.action) ?? new StepInbox(this.artifacts, said.action);
      inboxes.set(said.action, inbox);
      const index = (await inbox.texts.read()).findIndex(({ id }) => id === said.id);
      if (index !== -1 && (await deliveryOf(inbox, index)) !== 'withdrawn') kept.push(said);
    }
    return kept;
  }
}
