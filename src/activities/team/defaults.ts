/** Resolves which defaults a worker or a test helper runs with, and warns of the deprecated ones. */
import { readBuiltIn } from '../definition/built-in-mark';
import type { AnyAgent } from '../define-agent';
import type { Task } from '../tasks/define-task';
import { needsElection } from './default-leadership';
import { hasKnowledgeRule } from './define-team';
import { hasTeamDefaults } from './team-mark';

/** Each field is `deprecated` if a default of 0.1.0 applies, and `defineTeam` would choose another one. */
export type Defaults = Readonly<Record<'trust' | 'knowledge' | 'leadership', 'current' | 'deprecated'>>;

interface RunningTeam {
  readonly agents: readonly AnyAgent[];
  readonly tasks?: readonly Task[];
  readonly lease?: number;
}

/** `electsByDefault`: true if a worker holds an election although no option names its leadership. */
export function resolveDefaults(team: RunningTeam, electsByDefault = false): Defaults {
  const { agents, tasks = [] } = team;
  return {
    trust: agents.every((agent) => hasTeamDefaults(agent) || isEmbedded(agent)) ? 'current' : 'deprecated',
    knowledge: tasks.every(hasKnowledgeRule) ? 'current' : 'deprecated',
    leadership: electsByDefault && !needsElection(team) ? 'deprecated' : 'current',
  };
}

/** These agents have no write tools, and also run without a configuration. */
function isEmbedded(agent: AnyAgent): boolean {
  const kind = readBuiltIn(agent)?.kind ?? '';
  return kind === 'person' || kind.startsWith('research/');
}

const EFFECTS = [
  ['trust', 'a write tool is refused after untrusted content, instead of asking a person'],
  ['knowledge', 'the steps of a task do not share knowledge'],
  ['leadership', 'workers elect a leader, which Temporal Cloud bills'],
] as const;

const FIXES = {
  worker:
    'Export defineTeam({ ... }) from the configuration, or spread its result into the options of CadreWorker.create',
  config: 'Use the result of defineTeam({ ... }) as the configuration',
  callAgent: 'Pass callAgent one of the `agents` that defineTeam({ ... }) returns',
  TestCadre: 'Pass the result of defineTeam({ ... }) to TestCadre.create',
} as const;

type Warn = (message: string, details: { readonly code: string }) => void;

let hasWarned = false;

/** Warns once per process if one of `defaults` is deprecated. */
export function warnOfDeprecated(
  defaults: Defaults,
  entryPoint: keyof typeof FIXES,
  warn: Warn = (message, details) => process.emitWarning(message, details),
): void {
  const effects = EFFECTS.filter(([field]) => defaults[field] === 'deprecated').map(([, effect]) => effect);
  if (hasWarned || effects.length === 0) return;
  hasWarned = true;
  warn(
    `Deprecated defaults of Cadre apply: ${effects.join('; ')}. ${FIXES[entryPoint]}. See docs/reference/define-config.md`,
    { code: 'CADRE_DEPRECATED_DEFAULTS' },
  );
}
