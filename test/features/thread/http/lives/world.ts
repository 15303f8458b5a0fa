/** The outside world of one life. It records the reports of the model and the tools, and makes slow work wait. */

/** `name` is the name of the user's message, and starts with the number of its life. */
export type Report = { readonly name: string } & (
  | { readonly type: 'prompt'; readonly texts: readonly string[] }
  | { readonly type: 'notice' }
  | { readonly type: 'recall'; readonly earlier: readonly string[] }
  | { readonly type: 'effect'; readonly call: string; readonly key: string; readonly task: string }
  | { readonly type: 'undo'; readonly call: string }
  | { readonly type: 'wait'; readonly task: string }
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

  receive(report: Report, reply: () => void): void {
    if (report.type === 'wait') return void this.waiting.set(report.task, reply);
    if (report.type === 'prompt') {
      this.prompts.set(report.name, report.texts);
      this.modelCalls.push(report.name);
    }
    if (report.type === 'recall') this.recalls.set(report.name, report.earlier);
    if (report.type === 'notice') this.modelCalls.push('notice');
    if (report.type === 'effect') {
      this.effects.set(report.key, report.call);
      this.names.set(report.call, report.name);
      this.messages.set(report.task, report.name);
    }
    if (report.type === 'undo') this.undone.add(report.call);
    reply();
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
