/** The agents from which each seed draws its team. They are fixed, so that all seeds can share one worker. */
import { z } from 'zod';

export interface Member {
  readonly kind: 'code' | 'model';
  /** Absent: a model that returns text. */
  readonly output?: keyof typeof OUTPUTS;
  readonly skill?: string;
  readonly fallback?: string;
  /** Only code: it makes one booking, and has a compensation. Other code sends mail with `once`. */
  readonly books?: true;
  /** The value is the `onFailure` of a model's entry. Code decides for each call. */
  readonly delegates?: Readonly<Record<string, 'fail' | 'return'>>;
  readonly handoffs?: readonly string[];
}

/** A receipt in a list fits only the loose schema, which the replacements have. */
export const OUTPUTS = {
  strict: z.object({ receipt: z.string() }),
  loose: z.object({ receipt: z.union([z.string(), z.array(z.string())]) }),
};

export const VOTERS = ['ann', 'ben', 'cem'];
export const CHOICES = ['ship', 'wait'];

const CAREFUL = {
  north: 'return',
  express: 'return',
  poster: 'return',
  clerk: 'return',
  legal: 'fail',
} as const;
const STRICT = {
  north: 'fail',
  express: 'return',
  poster: 'fail',
  clerk: 'return',
  legal: 'return',
} as const;
const LEADS = { manager: 'return', broker: 'return' } as const;

/** Each agent comes after its delegates and its fallback. */
export const CAST: Readonly<Record<string, Member>> = {
  north: { kind: 'code', output: 'strict', skill: 'book', books: true },
  south: { kind: 'code', output: 'loose', skill: 'book', books: true },
  express: { kind: 'code', output: 'strict', fallback: 'south', books: true },
  poster: { kind: 'code', output: 'strict', skill: 'post' },
  courier: { kind: 'code', output: 'loose', skill: 'post' },
  clerk: { kind: 'model', skill: 'file' },
  temp: { kind: 'model', skill: 'file' },
  intern: { kind: 'model', skill: 'file' },
  legal: { kind: 'model', output: 'strict', skill: 'review' },
  editor: { kind: 'model', output: 'loose', skill: 'review' },
  broker: { kind: 'code', output: 'strict', skill: 'deal', books: true, delegates: CAREFUL },
  dealer: { kind: 'code', output: 'loose', skill: 'deal', books: true, delegates: CAREFUL },
  manager: { kind: 'model', skill: 'manage', delegates: CAREFUL },
  acting: { kind: 'model', skill: 'manage', delegates: STRICT },
  veteran: { kind: 'model', skill: 'lead', delegates: { ...STRICT, ...LEADS } },
  deputy: { kind: 'model', skill: 'lead', delegates: { ...CAREFUL, ...LEADS } },
  lead: { kind: 'model', fallback: 'deputy', delegates: { ...CAREFUL, ...LEADS } },
  billing: { kind: 'model', delegates: STRICT, handoffs: ['desk'] },
  desk: { kind: 'model', delegates: CAREFUL, handoffs: ['billing', 'clerk'] },
};

export function findMember(name: string): Member {
  const member = CAST[name];
  if (member === undefined) throw new Error(`Expected an agent of the cast, got ${name}`);
  return member;
}

/** Returns the agents that can take over a step of `name`. */
export function listReplacements(name: string): string[] {
  const { skill, fallback } = findMember(name);
  if (fallback !== undefined) return [fallback, ...listReplacements(fallback)];
  return Object.keys(CAST).filter((other) => other !== name && skill && findMember(other).skill === skill);
}
