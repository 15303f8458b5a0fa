/** Refuses a message with a file that the agent's model cannot read. Other agents get every file that exists. */
import type { AnyAgent } from '../../../activities/define-agent';
import { isModelAgent } from '../../../activities/model-agent-mark';
import type { FailureInfo, FailureType } from '../../../core/failures';
import { oneLine } from '../../../core/one-line';
import type { StoredFile } from '../../../core/stored-file';
import { listModels, modelOf, namedModelOf } from '../../../models/agent-model';
import { type ModelFacts, modelFacts } from '../../../models/model-facts';
import { inputKindOf } from '../../../models/providers/text-files';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { readOfficeText } from '../../../storage/office/office-text';
import { decodeText } from '../../../storage/text-file';

type Inputs = NonNullable<ModelFacts['inputs']>;

const ALL_INPUTS: Inputs = ['image', 'pdf', 'audio', 'video'];
const IMAGE_TYPES = /^image\/(png|jpeg|gif|webp)$/;
/** Model objects of these providers also take office documents or further types of images. */
const TAKES_MORE = /^(amazon-bedrock|bedrock|google|vertex)\//;
const NAMES: Readonly<Record<Inputs[number], string>> = {
  image: 'PNG, JPEG, GIF, WebP',
  pdf: 'PDF',
  audio: 'audio',
  video: 'video',
};

/** Returns undefined if the agent accepts all files. The message is for the user. */
export async function refuseFiles(
  agent: AnyAgent | undefined,
  files: readonly StoredFile[],
  artifacts: ArtifactStore,
): Promise<FailureInfo | undefined> {
  for (const file of files)
    if ((await artifacts.get(file).catch(unlessMissing)) === undefined)
      return refusal(
        file,
        'is not in the store. It may have been deleted with its task. Send the file itself',
      );
  if (agent === undefined || !isModelAgent(agent)) return undefined;
  const [first = agent] = listModels(agent);
  const model = namedModelOf(first) ?? process.env['CADRE_MODEL'] ?? '';
  if (modelOf(first) === undefined && TAKES_MORE.test(model)) return undefined;
  const inputs = modelFacts(model)?.inputs ?? ALL_INPUTS;
  for (const file of files) {
    const content = Buffer.from(await artifacts.get(file));
    try {
      if ((await readOfficeText(content)) !== undefined) continue;
    } catch (error) {
      return refusal(file, `cannot be read. ${(error as Error).message}`);
    }
    const kind = inputKindOf(file.mediaType);
    const isReadable =
      kind === undefined
        ? decodeText(content).kind === 'text'
        : inputs.includes(kind) && (kind !== 'image' || IMAGE_TYPES.test(file.mediaType));
    if (isReadable) continue;
    const expected = ['text', ...inputs.map((one) => NAMES[one]), 'XLSX', 'DOCX'].join(', ');
    return refusal(file, `cannot be read. Send one of these types: ${expected}`);
  }
  return undefined;
}

function refusal({ name, mediaType }: StoredFile, problem: string): FailureInfo {
  const message = `The file "${oneLine(name, 100)}" (${oneLine(mediaType, 100)}) ${problem}`;
  return { type: 'InputInvalid' satisfies FailureType, message };
}
