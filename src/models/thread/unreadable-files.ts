/** Finds the attached files that a model cannot read. */
import type { FailureInfo, FailureType } from '../../core/errors/failures';
import { oneLine } from '../../core/text/one-line';
import type { StoredFile } from '../../core/values/stored-file';
import type { ArtifactStore } from '../../storage/artifact-store';
import { readOfficeText } from '../../util/files/office/office-text';
import { decodeBytes } from '../../util/files/decode-text';
import { modelOf, namedModelOf } from '../agent-model';
import { type ModelFacts, modelFacts } from '../model-facts';
import { inputKindOf } from '../providers/text-files';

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

/** Returns undefined if the model reads all files. `marked`: a result of `withModel`. The message is for the user. */
export async function refuseUnreadable(
  marked: object,
  files: readonly StoredFile[],
  artifacts: ArtifactStore,
): Promise<FailureInfo | undefined> {
  const model = namedModelOf(marked) ?? process.env['CADRE_MODEL'] ?? '';
  if (modelOf(marked) === undefined && TAKES_MORE.test(model)) return undefined;
  const inputs = modelFacts(model)?.inputs ?? ALL_INPUTS;
  for (const file of files) {
    const content = Buffer.from(await artifacts.get(file));
    try {
      if ((await readOfficeText(content)) !== undefined) continue;
    } catch (error) {
      return refuseFile(file, `cannot be read. ${(error as Error).message}`);
    }
    const kind = inputKindOf(file.mediaType);
    // The model gets a note in place of a text in an unknown encoding.
    const isReadable =
      kind === undefined
        ? decodeBytes(content).kind !== 'binary'
        : inputs.includes(kind) && (kind !== 'image' || IMAGE_TYPES.test(file.mediaType));
    if (isReadable) continue;
    const expected = ['text', ...inputs.map((one) => NAMES[one]), 'XLSX', 'DOCX'].join(', ');
    return refuseFile(file, `cannot be read. Send one of these types: ${expected}`);
  }
  return undefined;
}

export function refuseFile({ name, mediaType }: StoredFile, problem: string): FailureInfo {
  const message = `The file "${oneLine(name, 100)}" (${oneLine(mediaType, 100)}) ${problem}`;
  return { type: 'InputInvalid' satisfies FailureType, message };
}
