import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Duration } from '@temporalio/common';
import { researchTeam } from '../features/research/worker/research-team';
import { resolveAgents } from '../activities/team/define-team';
import { checkNames } from '../activities/team/check-names';
import type * as persons from '../activities/questions/person';
import { checkBreakers } from '../activities/breaker/breakers';
import type { AnyAgent } from '../activities/define-agent';
import type { CadreConfig, Leadership } from '../activities/team/cadre-config';
import type { Task } from '../activities/tasks/define-task';
import { isTask, tasksByName } from '../activities/tasks/tasks-by-name';
import { durationMs } from '../activities/definition/policy-fields';
import { type DailyBudget, budgetProblems } from '../core/budget/budget';
import { isLease } from '../core/election/election';
import { CadreError } from '../core/errors/failures';
import { isRecord } from '../core/values/json';
import { DEFAULT_CADRE, validName } from '../core/naming/names';
import { builtFunction } from '../util/built-function';
import type { CadreWorkerOptions } from '../workers/worker-options';
import { importModule, requireModule } from '../workers/compile/load-module';
import { omitUndefined } from '../core/values/omit-undefined';
import { loadEnvFile, withEnvFileHint } from '../util/env/env-file';
import type { TenantBudget } from '../activities/budget/tenant-budget';
import type { Hooks } from '../activities/hooks/hooks';
import { EXTENSION_FIELDS, type TemporalExtensions, extensionsIn } from '../storage/temporal-extensions';
import { configExtensions } from '../workers/extensions/config-extensions';
import { CONFIG_FILES } from './config-files';
import { readSharedNames } from '../core/crdt/tenant-knowledge';

export interface LoadedConfig extends Hooks, TemporalExtensions {
  readonly cadre: string;
  /**
   * Loaded on first access. Without a configuration file, throws ModelUnknown if CADRE_MODEL is not a known
   * model.
   */
  readonly agents: readonly AnyAgent[];
  /** Tasks of `defineTask`. Absent if there are none. */
  readonly tasks?: readonly Task[];
  readonly workflowsPath?: string;
  readonly activities?: object;
  /** Budget per day for all agents together. */
  readonly budget?: DailyBudget;
  readonly tenantBudget?: TenantBudget;
  readonly sharedKnowledge?: readonly string[];
  /** The configuration file. Absent if there is none. */
  readonly file?: string;
  readonly leadership?: Leadership;
  /** In ms. */
  readonly lease?: number;
}

/**
 * Loads the configuration file `path`. Without `path`, loads the one in `folder`, or the research team if
 * there is none. Throws ConfigInvalid with the file, the field and the expected value.
 */
export async function importConfig(path?: string, folder: string = process.cwd()): Promise<LoadedConfig> {
  const file = configFile(path, folder);
  loadEnvFile(file === undefined ? folder : dirname(file));
  if (file === undefined) return makeDefaultTeam();
  const { exports } = await importModule(file).catch((error: unknown) => {
    throw cannotLoad(file, error);
  });
  checkExports(exports, file);
  return resolveConfig(exports, dirname(file), file);
}

/** Like {@link importConfig}, for a configuration without top-level `await`. */
export function loadConfig(path?: string, folder: string = process.cwd()): LoadedConfig {
  const file = configFile(path, folder);
  loadEnvFile(file === undefined ? folder : dirname(file));
  if (file === undefined) return makeDefaultTeam();
  let loaded: unknown;
  try {
    loaded = requireModule(file);
  } catch (error) {
    throw cannotLoad(file, error);
  }
  checkExports(loaded, file);
  return resolveConfig(loaded, dirname(file), file);
}

/**
 * Returns the file that {@link importConfig} loads, or undefined if there is none. Throws ConfigInvalid if
 * `path` does not exist.
 */
export function configFile(path: string | undefined, folder: string): string | undefined {
  if (path === undefined) return CONFIG_FILES.map((name) => join(folder, name)).find(existsSync);
  const file = resolve(folder, path);
  if (!existsSync(file)) throw new CadreError('ConfigInvalid', `There is no configuration file ${file}`);
  return file;
}

/**
 * Returns the team of a run without a configuration. Its agents are loaded on first access, because most commands do not need them.
 */
function makeDefaultTeam(): LoadedConfig {
  let team: readonly AnyAgent[] | undefined;
  return {
    cadre: DEFAULT_CADRE,
    get agents() {
      return (team ??= researchTeam());
    },
  };
}

/** Returns `agents` and those of `others` that have different names. */
function addMissing(agents: readonly AnyAgent[], others: readonly AnyAgent[]): readonly AnyAgent[] {
  const taken = new Set(agents.map(({ name }) => name));
  return [...agents, ...others.filter(({ name }) => !taken.has(name))];
}

/** Every team has the agent `person`, so any plan can ask a person. */
function personAgent(): readonly AnyAgent[] {
  return [(require('../activities/questions/person') as typeof persons).person];
}

/**
 * Validates the exports of a configuration file. Its paths are relative to `folder`, and error messages
 * contain `file`. Throws ConfigInvalid.
 */
export function resolveConfig(loaded: unknown, folder: string, file?: string): LoadedConfig {
  const config = defaultOf(defaultOf(loaded));
  const invalid = (expected: string): CadreError =>
    new CadreError('ConfigInvalid', `Expected ${file ?? 'the configuration'} to export ${expected}`);
  if (!isRecord(config) || typeof config['then'] === 'function')
    throw invalid('a configuration as its default export');
  const given: CadreConfig = config;
  const {
    cadre = DEFAULT_CADRE,
    agents = [],
    tasks = [],
    workflows,
    activities,
    budget,
    tenantBudget,
    sharedKnowledge,
    leadership,
    lease,
    onQuestion,
    onEnd,
    onTurnEnd,
    ...rest
  } = given;
  const unknown = Object.keys(rest).filter((field) => !Object.hasOwn(EXTENSION_FIELDS, field));
  if (unknown.length > 0)
    throw invalid(
      `only cadre, agents, tasks, budget, tenantBudget, sharedKnowledge, leadership, lease, onQuestion, onEnd, onTurnEnd, dataConverter, interceptors, plugins, encryptionKeys, workflows and activities, not ${unknown.join(', ')}`,
    );
  if (!Array.isArray(agents)) throw invalid('`agents` as a list');
  if (leadership !== undefined && leadership !== 'elected' && leadership !== 'server')
    throw invalid(`\`leadership\` as 'elected' or 'server', not ${JSON.stringify(leadership)}`);
  for (const [field, hook] of Object.entries({ onQuestion, onEnd, onTurnEnd })) {
    if (hook !== undefined && typeof hook !== 'function') throw invalid(`\`${field}\` as a function`);
  }
  const leaseMs = lease === undefined ? undefined : leaseOf(lease);
  if (Number.isNaN(leaseMs))
    throw invalid(`\`lease\` as a duration from '1.5 s' to '10 minutes', not ${JSON.stringify(lease)}`);
  const fixed = { budget, tenantBudget: typeof tenantBudget === 'function' ? undefined : tenantBudget };
  for (const [field, daily] of Object.entries(fixed)) {
    const [problem] = daily === undefined ? [] : budgetProblems(daily, true);
    if (problem !== undefined) throw invalid(`\`${[field, ...problem[0]].join('.')}\` as ${problem[1]}`);
  }
  const workflowsPath = workflows === undefined ? undefined : findModule(workflows, folder);
  if (workflows !== undefined && workflowsPath === undefined)
    throw invalid(`\`workflows\` as the path of a module, not ${JSON.stringify(workflows)}`);
  if (activities !== undefined && !isRecord(activities))
    throw invalid('`activities` as an object of functions');
  for (const [index, agent] of (agents as AnyAgent[]).entries()) {
    if (agent?.resolvedPolicy === undefined)
      throw invalid(`agents[${index}] as the result of defineAgent({...})`);
  }
  if (!Array.isArray(tasks) || !tasks.every(isTask))
    throw invalid('`tasks` as a list of results of defineTask({...})');
  const workflow = tasks.find((task) => task.workflow !== undefined);
  if (workflow !== undefined && workflowsPath === undefined)
    throw invalid(`\`workflows\`, the module with the workflow of the task "${workflow.name}"`);
  const team = resolveAgents(agents as readonly AnyAgent[]);
  checkNames(team);
  checkBreakers(team);
  let all: readonly AnyAgent[] | undefined;
  return {
    cadre: validName('cadre', cadre),
    // Loaded on first access, because most commands do not need the agents.
    get agents() {
      return (all ??= addMissing(team, personAgent()));
    },
    ...(tasksByName(tasks).size === 0 ? {} : { tasks }),
    ...omitUndefined({ workflowsPath, activities, budget, tenantBudget, leadership, lease: leaseMs, file }),
    ...omitUndefined({ onQuestion, onEnd, onTurnEnd }),
    ...(sharedKnowledge !== undefined && { sharedKnowledge: readSharedNames(sharedKnowledge) }),
    ...configExtensions(rest, (path) => findModule(path, folder)),
  };
}

/** Returns the options for `CadreWorker.create` that a configuration sets. */
export function workerOptions(
  config: LoadedConfig,
): Pick<
  CadreWorkerOptions,
  | 'cadre'
  | 'agents'
  | 'tasks'
  | 'workflowsPath'
  | 'activities'
  | 'budget'
  | 'tenantBudget'
  | 'sharedKnowledge'
  | 'leadership'
  | 'lease'
  | keyof Hooks
  | keyof TemporalExtensions
> {
  const { cadre, agents, tasks, workflowsPath, activities, budget, tenantBudget, leadership, lease } = config;
  return {
    cadre,
    agents,
    ...omitUndefined({ tasks, workflowsPath, activities, budget, tenantBudget, leadership, lease }),
    ...omitUndefined({ onQuestion: config.onQuestion, onEnd: config.onEnd, onTurnEnd: config.onTurnEnd }),
    ...omitUndefined({ sharedKnowledge: config.sharedKnowledge }),
    ...extensionsIn(config),
  };
}

/** Returns the lease in ms, or NaN if it is not valid. */
function leaseOf(lease: Duration): number {
  const duration = durationMs(lease);
  return isLease(duration) ? duration : Number.NaN;
}

/**
 * Returns the file of a module that is named as in an import, relative to `folder`. Returns undefined if
 * there is none.
 */
function findModule(path: unknown, folder: string): string | undefined {
  if (typeof path !== 'string') return undefined;
  // The module is in the function's bundle.
  if (builtFunction !== undefined) return path;
  const base = resolve(folder, path);
  const candidates = [base, `${base}.ts`, `${base}.js`, join(base, 'index.ts'), join(base, 'index.js')];
  return candidates.find((candidate) => statSync(candidate, { throwIfNoEntry: false })?.isFile());
}

/**
 * Throws ConfigInvalid if a configuration file has no exports. Otherwise it would count as
 * `module.exports = {}`, which selects all defaults.
 */
export function checkExports(exports: unknown, file: string): void {
  if (!isRecord(exports) || exports instanceof Promise || Object.keys(exports).length > 0) return;
  if (/\bexports?\b/.test(readFileSync(file, 'utf8'))) return;
  throw new CadreError(
    'ConfigInvalid',
    `${file} exports nothing: write \`export default defineTeam({ ... })\``,
  );
}

export function cannotLoad(file: string, cause: unknown): CadreError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new CadreError('ConfigInvalid', `Cannot load ${file}: ${withEnvFileHint(reason)}`, { cause });
}

/** Returns a module's default export. Compilers may wrap it twice. */
export function defaultOf(loaded: unknown): unknown {
  return typeof loaded === 'object' && loaded !== null && 'default' in loaded ? loaded.default : loaded;
}
