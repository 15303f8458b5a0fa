/** Adds the pictures of an MCP tool's result to its text. */
import { Buffer } from 'node:buffer';
import type { CallToolResult, ContentBlock } from '@modelcontextprotocol/client';
import { imageHeader } from '../file-tokens/image-header';
import { FILES_MAXIMUM_LENGTH } from '../pictures/choose-delivery';
import { PICTURES_MAXIMUM } from '../pictures/picture-room';
import { FROM_MCP } from '../pictures/result-files';
import { reportsFailure } from '../tools/mark-failure';
import type { RecordedOutput } from '../tools/tool-types';
import { formatResult } from './result-text';

interface Picture {
  readonly type: 'image-data';
  readonly mediaType: string;
  readonly data: string;
  readonly providerOptions: typeof FROM_MCP;
}

/** Returns the record of a result. `clean` removes secrets from a text, and limits its size. */
export function convertResult(result: CallToolResult, clean: (text: string) => string): RecordedOutput {
  const output = clean(formatResult(result));
  if (result.isError === true) return { error: output };
  const pictures = findPictures(result.content);
  const record: RecordedOutput = reportsFailure(result.structuredContent)
    ? { output, isReported: true }
    : { output };
  if (pictures.size === 0) return record;
  const text = clean(formatResult(result, [...pictures.keys()]));
  return {
    ...record,
    modelOutput: { type: 'content', value: [{ type: 'text', text }, ...pictures.values()] },
  };
}

/** Returns the pictures to record, by their blocks. Leaves out those that no request could have. */
function findPictures(content: readonly ContentBlock[]): Map<ContentBlock, Picture> {
  const pictures = new Map<ContentBlock, Picture>();
  let room = FILES_MAXIMUM_LENGTH;
  for (const block of content) {
    const picture = pictures.size < PICTURES_MAXIMUM ? readPicture(block) : undefined;
    if (picture === undefined || picture.data.length > room) continue;
    room -= picture.data.length;
    pictures.set(block, picture);
  }
  return pictures;
}

/** The content decides the type. Its base64 is written again, because providers refuse line breaks in it. */
function readPicture(block: ContentBlock): Picture | undefined {
  const bytes = Buffer.from(readBase64(block), 'base64');
  const mediaType = imageHeader(bytes)?.mediaType;
  if (mediaType === undefined) return undefined;
  return { type: 'image-data', mediaType, data: bytes.toString('base64'), providerOptions: FROM_MCP };
}

function readBase64(block: ContentBlock): string {
  if (block.type === 'image') return block.data;
  return block.type === 'resource' && 'blob' in block.resource ? block.resource.blob : '';
}
