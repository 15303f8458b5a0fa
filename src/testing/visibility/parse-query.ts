/** Parses a visibility query: comparisons of a workflow's standard attributes, joined by AND and OR. */
import { USE_REAL_SERVER } from '../../client/connection/lost-server';
import { CadreError } from '../../core/errors/failures';

/** The attributes of one execution. Times are in ms since 1970. */
export interface Attributes {
  readonly WorkflowId: string;
  readonly RunId: string;
  readonly WorkflowType: string;
  readonly TaskQueue: string;
  readonly ExecutionStatus: string;
  readonly StartTime: number;
  readonly CloseTime: number | undefined;
}

export type Filter = (attributes: Attributes) => boolean;
type Value = string | number;

const TEXTS = ['WorkflowId', 'RunId', 'WorkflowType', 'TaskQueue', 'ExecutionStatus'] as const;
const TIMES = ['StartTime', 'CloseTime'] as const;
const TOKEN = /"(?:[^"\\]|\\.)*"|'[^']*'|[!<>]=|\w+|\S/g;

const COMPARISONS: Readonly<Record<string, (own: Value, given: Value) => boolean>> = {
  '=': (own, given) => own === given,
  '!=': (own, given) => own !== given,
  '<': (own, given) => own < given,
  '<=': (own, given) => own <= given,
  '>': (own, given) => own > given,
  '>=': (own, given) => own >= given,
  STARTS_WITH: (own, given) => String(own).startsWith(String(given)),
};

/** Throws if the query has another attribute or operator. */
export function parseQuery(query: string): Filter {
  return query.trim() === '' ? () => true : new Parser(query).parse();
}

class Parser {
  private readonly tokens: string[];

  constructor(private readonly query: string) {
    this.tokens = query.match(TOKEN) ?? [];
  }

  parse(): Filter {
    const filter = this.parseAny();
    if (this.tokens.length > 0) throw this.refuse(this.tokens[0]);
    return filter;
  }

  private parseAny(): Filter {
    const filters = this.parseList('OR', () => this.parseAll());
    return (attributes) => filters.some((filter) => filter(attributes));
  }

  private parseAll(): Filter {
    const filters = this.parseList('AND', () => this.parseCondition());
    return (attributes) => filters.every((filter) => filter(attributes));
  }

  private parseList<Item>(separator: string, parseItem: () => Item): Item[] {
    const items = [parseItem()];
    while (this.accept(separator)) items.push(parseItem());
    return items;
  }

  private parseCondition(): Filter {
    if (this.accept('(')) {
      const filter = this.parseAny();
      this.expect(')');
      return filter;
    }
    const token = this.tokens.shift();
    const name = [...TEXTS, ...TIMES].find((one) => one === token);
    if (name === undefined) throw this.refuse(token);
    const isTime = TIMES.some((one) => one === name);
    const matches = this.parseComparison(() => this.parseValue(isTime));
    return ({ [name]: own }) => own !== undefined && matches(own);
  }

  private parseComparison(parseValue: () => Value): (own: Value) => boolean {
    if (this.accept('IN')) {
      this.expect('(');
      const values = this.parseList(',', parseValue);
      this.expect(')');
      return (own) => values.includes(own);
    }
    if (this.accept('BETWEEN')) {
      const first = parseValue();
      this.expect('AND');
      const last = parseValue();
      return (own) => own >= first && own <= last;
    }
    const operator = this.tokens.shift()?.toUpperCase() ?? '';
    const compare = COMPARISONS[operator];
    if (compare === undefined) throw this.refuse(operator);
    const given = parseValue();
    return (own) => compare(own, given);
  }

  private parseValue(isTime: boolean): Value {
    const token = this.tokens.shift() ?? '';
    if (!/^["']./.test(token)) throw this.refuse(token);
    const text = token.startsWith('"') ? (JSON.parse(token) as string) : token.slice(1, -1);
    if (!isTime) return text;
    const time = Date.parse(text);
    if (Number.isNaN(time)) throw this.refuse(token);
    return time;
  }

  private accept(word: string): boolean {
    const isNext = this.tokens[0]?.toUpperCase() === word;
    if (isNext) this.tokens.shift();
    return isNext;
  }

  private expect(word: string): void {
    if (!this.accept(word)) throw this.refuse(this.tokens[0]);
  }

  private refuse(token: string | undefined): Error {
    const problem = `The server cannot evaluate ${token || 'the end'} in the query ${this.query}`;
    return new CadreError('CallInvalid', `${problem}. ${USE_REAL_SERVER}`);
  }
}
