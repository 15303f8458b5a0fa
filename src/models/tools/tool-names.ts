/** Numbers the equal tool calls of a conversation. Idempotency keys and the names of `once` contain these numbers. */
import { canonicalJson, isRecord } from '../../core/values/json';
import type { ToolNames } from '../../storage/transcript/entries';
import { digest } from '../../util/digest';

/** Returns the next `HASH-NUMBER` for a value. `counts` has the last number of each hash. */
function nextName(counts: Map<string, number>, value: unknown): string {
  const hash = hashValue(value);
  const number = (counts.get(hash) ?? 0) + 1;
  counts.set(hash, number);
  return `${hash}-${number}`;
}

function hashValue(value: unknown): string {
  return digest(canonicalJson(value), 16);
}

export function splitName(name: string): [hash: string, number: number] {
  const [hash = '', number] = name.split('-');
  return [hash, Number(number)];
}

export class ToolNamer {
  private readonly alike = new Map<string, number>();
  /** Position of the first call with the same tool and input, by their hash. */
  private readonly firstPlaces = new Map<string, number>();

  /** `askers`: the counts for `asker`, which all conversations of an attempt share. */
  constructor(private readonly askers: Map<string, number>) {}

  /** `sent`: the input as the model sent it. The parsed input may contain defaults that differ in each attempt. */
  next(agent: string, name: string, input: unknown, sent: unknown, place: number): ToolNames {
    const id = nextName(this.alike, { name, input });
    const [hash] = splitName(id);
    const first = this.firstPlaces.get(hash) ?? place;
    this.firstPlaces.set(hash, first);
    return { id, first, asker: nextName(this.askers, { agent, tool: name, input: sent }) };
  }

  /** Returns the `id` that the next call with this tool and input gets. */
  peekId(name: string, input: unknown): string {
    const hash = hashValue({ name, input });
    return `${hash}-${(this.alike.get(hash) ?? 0) + 1}`;
  }

  /** Notes the names of a call of an earlier attempt. */
  restore({ id, first, asker }: ToolNames): void {
    for (const [counts, name] of [
      [this.alike, id],
      [this.askers, asker],
    ] as const) {
      const [hash, number] = splitName(name);
      counts.set(hash, Math.max(number, counts.get(hash) ?? 0));
    }
    this.firstPlaces.set(splitName(id)[0], first);
  }
}

/** Returns the `recorded` input of a call. Where it equals the `parsed` one, it keeps that one's types, such as Date. */
export function keepTypes(recorded: unknown, parsed: unknown): unknown {
  if (canonicalJson(recorded) === canonicalJson(parsed)) return parsed;
  if (Array.isArray(recorded) && Array.isArray(parsed))
    return recorded.map((one, at) => keepTypes(one, parsed[at]));
  if (!isRecord(recorded) || !isRecord(parsed)) return recorded;
  return Object.fromEntries(Object.entries(recorded).map(([key, one]) => [key, keepTypes(one, parsed[key])]));
}
