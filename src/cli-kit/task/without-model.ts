/** Collects what the embedded agents did without a model, and why. This is reported at the end of a task. */
import { REFUSAL_WORDS } from '../../core/breaker/refusal';
import { FELL_BACK } from '../../core/event-log/decision';
import { oneLine } from '../../core/text/one-line';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { isStandIn } from '../../format/event';
import type { Output } from '../output';

const NAMES_MAXIMUM = 8;
const WHY_MAXIMUM_LENGTH = 160;

export class WithoutModel {
  /** Last failure by step. */
  private readonly failures = new Map<string, string>();
  /** Names of the steps, or `the plan`, by reason. */
  private readonly done = new Map<string, Set<string>>();

  /** Must be called with the events of a task in order. */
  add(event: LoggedTaskEvent): void {
    if (event.type === 'stepFailed') this.failures.set(event.step, event.failure.message);
    if (event.type === 'planned' && isStandIn(event.by)) this.note('the plan', reasonOf(event));
    if (event.type === 'assigned' && isStandIn(event.agent)) {
      this.note(event.step, this.failures.get(event.step) ?? event.reason);
    }
    if (event.type === 'stepFellBack' && isStandIn(event.agent)) {
      this.note(event.step, `Of the breaker ${event.breaker}, ${REFUSAL_WORDS[event.why]}`);
    }
  }

  /** Writes one line per reason. Writes nothing if the model did all the work. */
  write(output: Output): void {
    for (const [why, what] of this.done) {
      const names = [...what].slice(0, NAMES_MAXIMUM).join(', ');
      const more = what.size > NAMES_MAXIMUM ? `, and ${what.size - NAMES_MAXIMUM} more` : '';
      output.warn(`Without the model: ${names}${more}. ${oneLine(why, WHY_MAXIMUM_LENGTH)}`);
    }
    if (this.done.size > 0)
      output.line('  → `cadre doctor` sends the model a short request, and shows what is wrong.');
  }

  private note(what: string, why: string): void {
    const same = this.done.get(why) ?? new Set();
    this.done.set(why, same.add(what));
  }
}

/** Returns why another agent made the plan. Decisions in the artifact store are not read. */
function reasonOf({ by, decisions }: Extract<LoggedTaskEvent, { type: 'planned' }>): string {
  const made = decisions !== undefined && 'value' in decisions ? decisions.value : [];
  const told = made.find(({ type }) => type === FELL_BACK)?.rationale ?? `${by} made the plan`;
  return told.replace(/^\S+ instead of \S+: /, '');
}
