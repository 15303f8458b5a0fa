/**
 * The texts that `task.say` has sent to one step. Records are written once, and the first write wins.
 *
 * 1. A text is either delivered or withdrawn. The agent and the sender write the same record, so both agree.
 * 2. The position of a text in a conversation is durable before the model is called with it.
 */
import type { ArtifactStore } from './artifact-store';
import { hashJson } from '../util/hash-json';
import { RecordList, fromRecord, toRecord } from './records/record-list';

export interface SaidText {
  readonly id: string;
  readonly text: string;
}

export type Delivery = 'delivered' | 'withdrawn';

/** Returns the name of the record that assigns the text with this id to a step. */
export function nameSaidIdRecord(root: string, id: string): string {
  return `steering/ids/${hashJson([root, id])}`;
}

export class StepInbox {
  readonly texts: RecordList<SaidText>;
  readonly folder: string;

  /** `action`: idempotency key of the step. */
  constructor(
    private readonly artifacts: ArtifactStore,
    action: string,
  ) {
    this.folder = `steering/${hashJson(action)}`;
    this.texts = new RecordList(artifacts, `${this.folder}/texts`);
  }

  /** Returns undefined while the text at `index` is neither delivered nor withdrawn. */
  delivery(index: number): Promise<Delivery | undefined> {
    return this.recall(`delivery-${index}`);
  }

  /** Records `delivery` unless another one is recorded. Returns the recorded one. */
  settle(index: number, delivery: Delivery): Promise<Delivery> {
    return this.record(`delivery-${index}`, delivery);
  }

  /** Returns the position of a text in the conversation of `agent`. An agent that takes a step over has its own. */
  position(index: number, agent: string): Promise<number | undefined> {
    return this.recall(`position-${index}-${hashJson(agent)}`);
  }

  /** Records `position` unless another one is recorded. Returns the recorded one. */
  place(index: number, agent: string, position: number): Promise<number> {
    return this.record(`position-${index}-${hashJson(agent)}`, position);
  }

  private async recall<Value>(name: string): Promise<Value | undefined> {
    const content = await this.artifacts.recall(`${this.folder}/${name}`);
    return content && fromRecord<Value>(content);
  }

  private async record<Value>(name: string, value: Value): Promise<Value> {
    return fromRecord<Value>(await this.artifacts.record(`${this.folder}/${name}`, toRecord(value)));
  }
}
