/** The outside world of one life. It records the reports of the model and the tools, and makes slow work wait. */
import { assertNever } from '../../../../../src/core/values/json';

interface ToolCall {
  readonly name: string;
  readonly task: string;
  readonly tool: string;
  readonly call: string;
  readonly reusesId: boolean;
}

interface PicturePrompt {
  readonly texts: readonly string[];
  readonly pictures: number;
  /** True if the other model has refused a picture before. */
  readonly followsRefusal: boolean;
}

/** `name` is the name of the user's message, and starts with the number of its life. */
export type Report = { readonly name: string } /** `pictures` is absent if the model cannot read any. */ & (
  | { readonly type: 'prompt'; readonly texts: readonly string[]; readonly pictures?: number }
  | { readonly type: 'refusal'; readonly task: string; readonly hasOwnPicture: boolean }
  | ({ readonly type: 'call' } & ToolCall)
  | { readonly type: 'notice' }
  | { readonly type: 'secret'; readonly request: string }
  | { readonly type: 'recall'; readonly earlier: readonly string[] }
  | { readonly type: 'effect'; readonly call: string; readonly key: string; readonly task: string }
  | { readonly type: 'undo'; readonly call: string; readonly needsOperator?: true }
  | { readonly type: 'wait'; readonly task: string; readonly isModel?: true }
);

export class World {
  /** The model's last prompt for each message. */
  readonly prompts = new Map<string, readonly string[]>();
  /** The earlier messages that the delegate remembered at its last call for each message. */
  readonly recalls = new Map<string, readonly string[]>();
  /** The name of the message for each model call, or `notice`. */
  readonly modelCalls: string[] = [];
  /** The name of the message for each call with an effect. */
  readonly names = new Map<string, string>();
  /** The name of the message for each task with an effect. */
  readonly messages = new Map<string, string>();
  /** The calls that have had an effect, by idempotency key. */
  readonly effects = new Map<string, string>();
  readonly undone = new Set<string>();
  /** The turns and jobs that wait, each with the function that lets it continue. */
  readonly waiting = new Map<string, () => void>();
  /** The turns whose model has waited in a call. */
  readonly slowAnswers = new Set<string>();
  /** The requests with a text that `prompt` or `prepareStep` removes. */
  readonly leaks: string[] = [];
  readonly toolCalls: ToolCall[] = [];
  /** All prompts of the model that reads pictures. */
  readonly picturePrompts: PicturePrompt[] = [];
  /** The turns whose model has refused a picture in the new message. */
  readonly unreadable = new Set<string>();
  /** The calls whose compensation has failed. */
  readonly failedUndos = new Set<string>();
  /** True if an operator has arranged that rentals can be cancelled. */
  cancelsRentals = false;
  isRateLimited = false;
  private hasRefusedPicture = false;

  receive(report: Report, reply: (text: 'done' | 'refused') => void): void {
    switch (report.type) {
      case 'wait':
        if (report.isModel) this.slowAnswers.add(report.task);
        return void this.waiting.set(report.task, () => reply('done'));
      case 'prompt': {
        if (this.isRateLimited) return reply('refused');
        const { name, texts, pictures } = report;
        this.prompts.set(name, texts);
        this.modelCalls.push(name);
        if (pictures !== undefined)
          this.picturePrompts.push({ texts, pictures, followsRefusal: this.hasRefusedPicture });
        break;
      }
      case 'refusal':
        this.hasRefusedPicture = true;
        if (report.hasOwnPicture) this.unreadable.add(report.task);
        break;
      case 'call':
        this.toolCalls.push(report);
        break;
      case 'recall':
        this.recalls.set(report.name, report.earlier);
        break;
      case 'secret':
        this.leaks.push(report.request);
        break;
      case 'notice':
        this.modelCalls.push('notice');
        break;
      case 'effect':
        this.effects.set(report.key, report.call);
        this.names.set(report.call, report.name);
        this.messages.set(report.task, report.name);
        break;
      case 'undo':
        if (report.needsOperator && !this.cancelsRentals) {
          this.failedUndos.add(report.call);
          return reply('refused');
        }
        this.undone.add(report.call);
        break;
      default:
        assertNever(report);
    }
    reply('done');
  }

  finishWork(): void {
    for (const reply of this.waiting.values()) reply();
    this.waiting.clear();
  }

  /** Returns the calls whose effects remain. */
  listEffects(): string[] {
    return [...this.effects.values()].filter((call) => !this.undone.has(call));
  }
}
