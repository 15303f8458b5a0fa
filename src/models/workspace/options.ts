/** The option `workspace` of a model agent. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Duration } from '@temporalio/common';
import { ANYTHING, invalid } from '../../activities/definition/agent-fields';
import { jsonSchemaOf } from '../../activities/schemas/json-schema';
import { durationMs, refuseUnknown } from '../../activities/definition/policy-fields';
import { isRecord } from '../../core/values/json';
import { type StoredFolder, type WithWorkspace, isWithWorkspace } from '../../core/values/stored-folder';
import { EXPECTED_ENCODING, isEncoding } from '../../util/files/decode-text';
import type { PromptFunction } from '../prompts/prompt-functions';
import { checkRights } from '../tools/model-tools';
import type { ToolRights } from '../tools/tool-types';
import { FILE_TOOLS } from './file-tools';
import type { Sandbox } from './sandboxes/sandbox';
import { markBuiltIn } from '../../activities/definition/built-in-mark';

export interface WorkspaceOptions<Input = unknown> {
  /**
   * Returns the version with which the agent starts, or undefined for an empty folder. It runs in every attempt, unless
   * the agent gets the workspace of its caller, or that of the turn before. Default: an empty folder.
   */
  readonly from?: PromptFunction<Input, StoredFolder | undefined>;
  /**
   * Runs the commands. Default: the package `just-bash`, which simulates a shell and starts no programs.
   *
   * With `just-bash`, `sort`, `tr`, `$(cat FILE)` and pipes cannot change files that are not UTF-8, and `read` cannot
   * change text outside ASCII. Cadre drops the changes of such a command.
   */
  readonly sandbox?: Sandbox;
  /**
   * Command that builds the ignored files, such as `npm ci`. It runs in each new sandbox, on the uploaded version, and
   * never on a model's changes. Default: none.
   */
  readonly setup?: string;
  /**
   * `'setup'`: only `setup` can reach the network. True: the model's commands can, too. `bash` is then a write tool,
   * and what it does outside the workspace is not undone. Needs `sandbox`. Default false.
   */
  readonly network?: boolean | 'setup';
  /** Rights of the tool `bash`. Default: with `network: true`, it asks a person after untrusted text, such as its own output. */
  readonly rights?: Pick<ToolRights<{ command: string }>, 'approval' | 'allowWritesAfterUntrusted'>;
  /** Time after which a command is stopped, up to one hour. It also applies to `setup`. Default 2 minutes. */
  readonly timeLimit?: Duration;
  /** Encoding of the files that are not UTF-8, such as `windows-1252`. Default: the file tools refuse such files. */
  readonly encoding?: string;
}

/** True is short for `{}`, and a function for `{ from }`. */
export type WorkspaceOption<Input> =
  true | NonNullable<WorkspaceOptions<Input>['from']> | WorkspaceOptions<Input>;

export interface WorkspaceSettings {
  readonly from: WorkspaceOptions['from'];
  /** Absent for the default. */
  readonly sandbox: Sandbox | undefined;
  readonly setup: string | undefined;
  readonly network: boolean | 'setup';
  readonly rights: ToolRights;
  readonly timeLimit: number;
  readonly encoding: string | undefined;
}

export const SHELL_TOOL = 'bash';
export const WORKSPACE_TOOLS: readonly string[] = [...Object.keys(FILE_TOOLS), SHELL_TOOL];

const FIELDS = [
  'from',
  'sandbox',
  'setup',
  'network',
  'rights',
  'timeLimit',
  'encoding',
] satisfies (keyof WorkspaceOptions)[];
const MINUTE = 60_000;

/** The default approval rule of a shell with network. */
export const NEVER_ASK = (): boolean => false;

/** Throws ConfigInvalid, and PolicyInvalid for an unknown field. `tools`: the names of the agent's other tools. */
export function readWorkspace(agent: string, given: unknown, tools: readonly string[]): WorkspaceSettings {
  const options: unknown = given === true ? {} : typeof given === 'function' ? { from: given } : given;
  if (!isRecord(options))
    throw invalid(agent, 'workspace', 'true, a function of the input, or an object', given);
  refuseUnknown(agent, 'workspace', options, FIELDS);
  const {
    from,
    sandbox,
    setup,
    network = false,
    rights = {},
    timeLimit = 2 * MINUTE,
    encoding,
  } = options as WorkspaceOptions;
  const check = (field: string, holds: boolean, expected: string): void => {
    if (!holds) throw invalid(agent, `workspace.${field}`, expected, options[field]);
  };
  const limit = durationMs(timeLimit);
  check('from', from === undefined || typeof from === 'function', 'a function of the input');
  check('sandbox', sandbox === undefined || typeof sandbox === 'function', 'a sandbox, such as bubblewrap()');
  check('setup', setup === undefined || (typeof setup === 'string' && setup.trim() !== ''), 'a command');
  check('network', [true, false, 'setup'].includes(network), "true, false or 'setup'");
  check(
    'network',
    network === false || sandbox !== undefined,
    'false, because the default sandbox has no network',
  );
  check('network', network !== 'setup' || setup !== undefined, 'false, because there is no `setup`');
  check('timeLimit', limit > 0 && limit <= 60 * MINUTE, "a duration of up to one hour, such as '5m'");
  check('encoding', encoding === undefined || isEncoding(encoding), EXPECTED_ENCODING);
  check('rights', isRecord(rights), 'an object');
  const known = network === true ? ['approval', 'allowWritesAfterUntrusted'] : ['approval'];
  refuseUnknown(agent, 'workspace.rights', rights, known);
  checkRights(agent, 'workspace.rights', rights);
  const taken = tools.find((tool) => WORKSPACE_TOOLS.includes(tool));
  if (taken !== undefined)
    throw invalid(
      agent,
      'tools',
      `without the names of the workspace's tools (${WORKSPACE_TOOLS.join(', ')})`,
      taken,
    );
  // A rule makes the tool ask after untrusted text. Without one, it would be refused after its own first result.
  const own: ToolRights =
    network === true ? { effect: 'write', repeatable: true, approval: NEVER_ASK } : { effect: 'read' };
  return {
    from,
    sandbox,
    setup,
    network,
    rights: { ...own, ...(rights as ToolRights) },
    timeLimit: limit,
    encoding,
  };
}

/** Returns the time in ms that one call of `bash` may take: a restore, `setup` and the command. */
export function callLimitOf({ timeLimit }: WorkspaceSettings): number {
  return Math.max(5 * MINUTE, 2 * timeLimit + MINUTE);
}

/** Returns the schema of `{ result, workspace }`. */
export function withWorkspaceSchema(
  result: StandardSchemaV1 = ANYTHING,
): StandardSchemaV1<unknown, WithWorkspace<unknown>> {
  const toJson = (): object => {
    const { $schema: _draft, ...inner } = jsonSchemaOf(result) ?? {};
    const workspace = { type: 'object', description: 'A stored folder' };
    return { type: 'object', properties: { result: inner, workspace }, required: ['result', 'workspace'] };
  };
  const validate = async (value: unknown): Promise<StandardSchemaV1.Result<WithWorkspace<unknown>>> => {
    if (!isWithWorkspace(value)) return { issues: [{ message: 'Expected { result, workspace }' }] };
    const parsed = await result['~standard'].validate(value.result);
    return parsed.issues === undefined
      ? { value: { result: parsed.value, workspace: value.workspace } }
      : parsed;
  };
  const standard = {
    version: 1,
    vendor: 'cadre-workspace',
    validate,
    jsonSchema: { input: toJson, output: toJson },
  } as const;
  return markBuiltIn({ '~standard': standard }, 'withWorkspace', { result });
}
