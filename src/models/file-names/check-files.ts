/** Turns an unresolved name, or a hash that the store lacks, into a tool error. The check precedes any approval. */
import type { ToolSet } from 'ai';
import { canonicalJson, shownJson } from '../../core/values/json';
import type { StoredFile } from '../../core/values/stored-file';
import { unlessMissing } from '../../storage/copies/find-copy';
import { aiSdk } from '../ai-sdk';
import type { Conversing } from '../loop/transcript';
import type { AiTool } from '../tools/tool-types';
import { type FileValue, listFileValues, readFileSchema } from './file-fields';
import { isFileReference, matchName, nameFile } from './find-files';
import { markInputError } from '../tools/model-tools';

const NAMES_LISTED = 50;

/** `listShown` returns the files of the model's latest request. */
export async function withFileChecks(
  tools: ToolSet,
  conversation: Conversing<unknown>,
  listShown: () => readonly StoredFile[],
): Promise<ToolSet> {
  const checked = { ...tools };
  for (const [name, tool] of Object.entries(tools)) {
    const schema = await readFileSchema(tool);
    // Without a validation, as with an MCP server, the file may be in another store.
    if (schema?.validate === undefined) continue;
    const { validate } = schema;
    const json = await schema.jsonSchema;
    const inputSchema = aiSdk().jsonSchema(json, {
      validate: async (input) => {
        const result = await validate(input);
        if (hasBegun(conversation, name, input)) return result;
        const values = listFileValues(json, input);
        const problem = result.success
          ? await describeMissing(values, listShown(), conversation)
          : describeUnresolved(values, listShown());
        if (problem === undefined) return result;
        markInputError(problem, { outcome: 'unknownFile' });
        return { success: false, error: new Error(problem) };
      },
    });
    checked[name] = { ...tool, inputSchema } as AiTool;
  }
  return checked;
}

/** A call that an earlier attempt has begun must get its result, even if its file is gone. */
function hasBegun({ transcript, delegation }: Conversing<unknown>, tool: string, input: unknown): boolean {
  return (transcript.step?.requestedCalls ?? []).some(
    (requested) =>
      requested.call.toolName === tool &&
      canonicalJson(requested.sent) === canonicalJson(input) &&
      (requested.hasBegun || delegation?.makeResumed(requested) !== undefined),
  );
}

function describeUnresolved(values: readonly FileValue[], shown: readonly StoredFile[]): string | undefined {
  const name = values.find((one) => one.name !== undefined && !one.takesText)?.name;
  if (name === undefined) return undefined;
  const matches = matchName(shown, name);
  return matches.length > 1
    ? `Several files have the name ${shownJson(name)}. ${suggestNames(matches)}`
    : `The file ${shownJson(name)} was not found. ${suggestNames(shown)}`;
}

async function describeMissing(
  values: readonly FileValue[],
  shown: readonly StoredFile[],
  { context, tools }: Conversing<unknown>,
): Promise<string | undefined> {
  try {
    for (const file of values.map(({ value }) => value).filter(isFileReference)) {
      if ((await context.artifacts.get(file).catch(unlessMissing)) !== undefined) continue;
      const others = shown.filter(({ artifact }) => artifact !== file.artifact);
      return `No stored file has the hash ${file.artifact}. ${suggestNames(others)}`;
    }
    return undefined;
  } catch (error) {
    // An outage must end the attempt. The SDK would show it to the model as an invalid input.
    tools.end(error);
    throw error;
  }
}

function suggestNames(files: readonly StoredFile[]): string {
  const names = [...new Set(files.map(nameFile))].slice(-NAMES_LISTED);
  return names.length === 0 ? 'You have no file to pass.' : `Pass one of these names: ${names.join(', ')}`;
}
