/** Types of a team for workflow code, which cannot load the code of its agents. */

/** An agent's name and action, as `defineAgent` returns them. */
interface NamedAgent {
  readonly name: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- `act` is contravariant in its input: no narrower type holds every agent.
  readonly act: (input: any, context: any) => unknown;
}

/** The names of the agents in `Team`, such as `typeof import('./agents')`. */
export type AgentName<Team> = Extract<Team[keyof Team], NamedAgent>['name'];

type AgentNamed<Team, Name> = Extract<Team[keyof Team], NamedAgent & { readonly name: Name }>;

/** The input of the agent with this name. */
export type AgentInput<Team, Name> =
  AgentNamed<Team, Name> extends { readonly act: (input: infer Input, context: never) => unknown }
    ? Input
    : never;

/** The output of the agent with this name. */
export type AgentOutput<Team, Name> =
  AgentNamed<Team, Name> extends { readonly act: (input: never, context: never) => infer Output }
    ? Awaited<Output>
    : never;

/** A team without type information: any name, input and output is allowed. */
export type AnyTeam = Record<string, AnyAgent>;

interface AnyAgent {
  readonly name: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- stands for whatever an agent takes and puts out.
  readonly act: (input: any, context: any) => any;
}
