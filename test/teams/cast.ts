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
  readonly calls?: Readonly<Record<string, number | Partial<Range>>>;
  /** Present if its `check` is {@link findProblem}. */
  readonly checks?: true;
  /** The tools and delegates that need an approval. */
  readonly approvals?: readonly string[];
  /** The delegates that remember their earlier calls. */
  readonly remembers?: readonly string[];
  /** Only a model: it answers in a thread. */
  readonly chats?: true;
  /** Only a model: it has `board: true`. */
  readonly board?: true;
  /** Only a model: its mails ask after untrusted text. */
  readonly guardsMail?: true;
  /** Only a model: it looks things up with its tool `mail`, whose `effect` is a function. */
  readonly looksByMail?: true;
}

export interface Range {
  readonly min: number;
  readonly max: number;
}

/** A loop of the default length only costs more time. */
export const MAX_STEPS = 8;

/** A rule that `calls` cannot express. */
export function findProblem(
  { book = 0, mail = 0 }: Readonly<Record<string, number>>,
  isCutOff: boolean,
): string | undefined {
  if (isCutOff) return 'the work was cut off';
  return mail < book ? 'each booking needs a mail' : undefined;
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
const HELPERS = { poster: 'return', clerk: 'return', booker: 'return' } as const;
const TRIP = { book: 2, mail: 1 };

/** Each agent comes after its delegates and its fallback. */
export const CAST: Readonly<Record<string, Member>> = {
  north: { kind: 'code', output: 'strict', skill: 'book', books: true },
  south: { kind: 'code', output: 'loose', skill: 'book', books: true },
  express: { kind: 'code', output: 'strict', fallback: 'south', books: true },
  poster: { kind: 'code', output: 'strict', skill: 'post' },
  courier: { kind: 'code', output: 'loose', skill: 'post' },
  clerk: { kind: 'model', board: true, skill: 'file' },
  temp: { kind: 'model', board: true, skill: 'file' },
  intern: { kind: 'model', skill: 'file' },
  legal: { kind: 'model', board: true, output: 'strict', skill: 'review' },
  editor: { kind: 'model', output: 'loose', skill: 'review' },
  broker: { kind: 'code', output: 'strict', skill: 'deal', books: true, delegates: CAREFUL },
  dealer: { kind: 'code', output: 'loose', skill: 'deal', books: true, delegates: CAREFUL },
  manager: { kind: 'model', board: true, skill: 'manage', delegates: CAREFUL },
  acting: { kind: 'model', board: true, skill: 'manage', delegates: STRICT },
  veteran: { kind: 'model', skill: 'lead', delegates: { ...STRICT, ...LEADS } },
  deputy: { kind: 'model', board: true, skill: 'lead', delegates: { ...CAREFUL, ...LEADS } },
  lead: { kind: 'model', board: true, fallback: 'deputy', delegates: { ...CAREFUL, ...LEADS } },
  billing: { kind: 'model', board: true, delegates: STRICT, handoffs: ['desk'] },
  desk: { kind: 'model', board: true, delegates: CAREFUL, handoffs: ['billing', 'clerk'] },
  booker: { kind: 'model', board: true, skill: 'trip', calls: TRIP },
  standin: { kind: 'model', skill: 'trip' },
  guide: { kind: 'model', fallback: 'standin', calls: TRIP },
  payer: {
    kind: 'model',
    skill: 'pay',
    calls: { mail: { min: 1, max: 2 }, book: { max: 1 } },
    approvals: ['mail', 'book'],
  },
  cashier: { kind: 'model', skill: 'pay' },
  buyer: {
    kind: 'model',
    skill: 'buy',
    delegates: { north: 'return' },
    calls: { north: 1 },
    approvals: ['north', 'mail'],
  },
  shopper: { kind: 'model', skill: 'buy', delegates: { express: 'return' }, calls: { express: 1 } },
  planner: {
    kind: 'model',
    skill: 'plan',
    delegates: HELPERS,
    calls: { clerk: { min: 1, max: 2 }, poster: { max: 1 } },
  },
  organizer: { kind: 'model', skill: 'plan', delegates: HELPERS },
  auditor: { kind: 'model', board: true, output: 'strict', calls: { book: { min: 1 } }, checks: true },
  support: { kind: 'model', handoffs: ['sales'], calls: { mail: { max: 1 } } },
  sales: { kind: 'model', board: true, handoffs: ['support'], calls: { book: 1, mail: { max: 2 } } },
  expert: { kind: 'model', board: true, looksByMail: true },
  mentor: {
    kind: 'model',
    delegates: { expert: 'return', clerk: 'return', north: 'return' },
    remembers: ['expert', 'clerk'],
  },
  mailer: { kind: 'model', delegates: { poster: 'return', expert: 'return' } },
  concierge: { kind: 'model', board: true, delegates: { poster: 'return', expert: 'return' }, chats: true },
  senior: { kind: 'model', skill: 'refund' },
  junior: { kind: 'model', skill: 'refund' },
  rookie: { kind: 'model', fallback: 'senior' },
  chief: {
    kind: 'model',
    delegates: { junior: 'return', rookie: 'return', senior: 'return' },
    approvals: ['senior'],
  },
  traveller: {
    kind: 'model',
    delegates: { expert: 'fail', north: 'fail', mailer: 'return' },
    handoffs: ['host'],
  },
  host: { kind: 'model', delegates: { expert: 'fail' }, handoffs: ['traveller'] },
  treasurer: { kind: 'model', approvals: ['mail', 'book'] },
  scout: { kind: 'model', board: true, guardsMail: true },
};

export function findMember(name: string): Member {
  const member = CAST[name];
  if (member === undefined) throw new Error(`Expected an agent of the cast, got ${name}`);
  return member;
}

/** Returns the rule of `calls` for the agent `name`, in a step that was meant for `called`. */
export function listRanges(name: string, called: string): (Range & { readonly name: string })[] {
  const { calls, delegates = {} } = findMember(name);
  return Object.entries({ ...calls, ...findMember(called).calls })
    .filter(([one]) => !(one in CAST) || one in delegates)
    .map(([one, rule]) => ({
      name: one,
      ...(typeof rule === 'number' ? { min: rule, max: rule } : { min: 0, max: Infinity, ...rule }),
    }));
}

/** Returns the agents that can take over a step of `name`. */
export function listReplacements(name: string): string[] {
  const { skill, fallback } = findMember(name);
  if (fallback !== undefined) return [fallback, ...listReplacements(fallback)];
  return Object.keys(CAST).filter((other) => other !== name && skill && findMember(other).skill === skill);
}
