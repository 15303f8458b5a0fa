/**
 * Asks for the results of calls that run in the browser.
 *
 * 1. A step has one open question. So neighbouring calls that only read and need no approval share a question.
 * 2. All results of a question are stored before any call is recorded. A retry therefore asks the same question, or none.
 */
import type { AgentContext } from '../../activities/agent-context';
import { parseJson } from '../../core/values/json';
import { type AskedCall, RESULTS_STORED, makeBrowserQuestion } from '../../core/thread/browser-calls';
import { type BrowserResult, BrowserResults } from '../../storage/browser-results';
import { ownerOfAction } from '../../storage/owner-folder';

export class BrowserQuestion {
  private readonly calls = new Map<number, AskedCall>();
  private readonly writes = new Set<string>();
  private results: Promise<Map<string, BrowserResult>> | undefined;

  constructor(private readonly context: AgentContext) {}

  add(position: number, call: AskedCall, isWrite: boolean): void {
    this.calls.set(position, call);
    if (isWrite) this.writes.add(call.key);
  }

  /** Ends the attempt unless all calls have results. Add all calls first. */
  async readResult(key: string): Promise<BrowserResult> {
    return (await (this.results ??= this.ask())).get(key) as BrowserResult;
  }

  private async ask(): Promise<Map<string, BrowserResult>> {
    const { artifacts, idempotencyKey, signal, ask } = this.context;
    const calls = [...this.calls].toSorted(([one], [other]) => one - other).map(([, call]) => call);
    const store = new BrowserResults(artifacts, ownerOfAction(idempotencyKey));
    let results = await Promise.all(calls.map(({ key }) => store.read(key)));
    if (results.includes(undefined)) {
      signal.throwIfAborted();
      for (const key of this.writes) await store.markWrite(key);
      const { answer } = await ask(makeBrowserQuestion(Math.min(...this.calls.keys()), calls));
      results = await Promise.all(
        calls.map(({ key }, index) => store.write(key, parseAnswer(answer, index, calls.length))),
      );
    }
    return new Map(calls.map(({ key }, index) => [key, results[index] as BrowserResult]));
  }
}

/** Returns the result of one of `count` calls from the answer of a person. */
function parseAnswer(answer: string, index: number, count: number): BrowserResult {
  if (answer === RESULTS_STORED) return { error: "The output from the browser is not in the worker's store" };
  const value = parseJson(answer, answer);
  if (count === 1) return { output: value };
  if (Array.isArray(value) && value.length === count) return { output: value[index] };
  return { error: `Expected a person to answer with a JSON array of ${count} outputs, got: ${answer}` };
}
