import { chooseDelivery } from '../../../src/models/pictures/choose-delivery';
import { png } from './png';

const MB = 1024 * 1024;
const FILES = {
  'a PNG': ['image/png', png()],
  'a PNG named JPEG': ['image/jpeg', png()],
  'a PNG of 4 MB': ['image/png', png('a', 4 * MB)],
  'a PNG of 8 MB': ['image/png', png('a', 8 * MB)],
  'a PNG of 13 MB': ['image/png', png('a', 13 * MB)],
  'a long page': ['image/png', png('a', 600, 1280, 8001)],
  'a poster': ['image/png', png('a', 600, 7000, 7000)],
  'a damaged PNG': ['image/png', 'AAAA'],
  'a GIF': ['image/gif', Buffer.from('47494638396141017b00', 'hex').toString('base64')],
  'an SVG': ['image/svg+xml', btoa('<svg/>')],
  'a HEIC': ['image/heic', 'AAAA'],
  'a PDF': ['application/pdf', btoa('%PDF-1.7')],
  'a sound': ['audio/wav', 'AAAA'],
} as const;
const CLAUDE = 'anthropic/claude-haiku-5-5';
const BEDROCK = 'amazon-bedrock/us.anthropic.claude-sonnet-4-6';
const GPT = 'openai/gpt-6-luna';
const GEMINI = 'google/gemini-3.5-flash';

/** The model, its provider, the file, and its delivery from an MCP tool and from another tool, if that differs. */
const TABLE: [string, string, keyof typeof FILES, string, string?][] = [
  [CLAUDE, 'anthropic.messages', 'a PNG', 'inResult image/png'],
  [BEDROCK, 'amazon-bedrock', 'a PNG', 'inResult image/png'],
  [GPT, 'openai.responses', 'a PNG', 'inResult image/png'],
  [GEMINI, 'google.generative-ai', 'a PNG', 'inResult image/png'],
  [GEMINI, 'google.vertex.chat', 'a PNG', 'inResult image/png'],
  ['gateway/openai/gpt-6-luna', 'gateway', 'a PNG', 'inResult image/png'],
  // Results that are only text
  [GPT, 'openai.chat', 'a PNG', 'inMessage image/png'],
  [GEMINI, 'google.chat', 'a PNG', 'inMessage image/png'],
  ['openrouter/anthropic/claude-sonnet-4.6', 'openrouter', 'a PNG', 'inMessage image/png'],
  [GPT, 'openai.chat', 'a PDF', 'inMessage application/pdf'],
  [GEMINI, 'google.chat', 'a sound', 'unreadable'],
  [CLAUDE, 'anthropic.messages', 'a PDF', 'inResult application/pdf'],
  // Models that are not known to read pictures
  ['openai/o3-mini', 'openai.responses', 'a PNG', 'unreadable'],
  ['compatible/local', 'compatible.chat', 'a PNG', 'unreadable'],
  ['compatible/local', 'compatible.chat', 'a PDF', 'unreadable'],
  ['ollama/llava', 'ollama.responses', 'a PNG', 'unreadable'],
  ['mistral/mistral-large', 'mistral.chat', 'a PNG', 'unreadable'],
  ['anthropic/claude-next', 'anthropic.messages', 'a PNG', 'unreadable', 'inResult image/png'],
  ['azure/our-deployment', 'azure.responses', 'a PNG', 'unreadable', 'inResult image/png'],
  // Formats
  [CLAUDE, 'anthropic.messages', 'a PNG named JPEG', 'inResult image/png'],
  [CLAUDE, 'anthropic.messages', 'a damaged PNG', 'damaged'],
  [CLAUDE, 'anthropic.messages', 'an SVG', 'unreadable'],
  [CLAUDE, 'anthropic.messages', 'a HEIC', 'damaged'],
  [GEMINI, 'google.generative-ai', 'a HEIC', 'inResult image/heic'],
  [CLAUDE, 'anthropic.messages', 'a GIF', 'inResult image/gif'],
  [GEMINI, 'google.chat', 'a GIF', 'unreadable'],
  // Limits
  [CLAUDE, 'anthropic.messages', 'a PNG of 4 MB', 'inResult image/png'],
  [BEDROCK, 'amazon-bedrock', 'a PNG of 4 MB', 'tooLarge'],
  [CLAUDE, 'anthropic.messages', 'a PNG of 8 MB', 'tooLarge'],
  [GPT, 'openai.responses', 'a PNG of 8 MB', 'inResult image/png'],
  [GPT, 'openai.responses', 'a PNG of 13 MB', 'tooLarge'],
  [CLAUDE, 'anthropic.messages', 'a long page', 'tooLarge'],
  [GPT, 'openai.responses', 'a long page', 'inResult image/png'],
  [GPT, 'openai.responses', 'a poster', 'tooLarge'],
];

test.each(
  TABLE.map(
    ([name, provider, file, ofMcp, ofOther = ofMcp]) => [name, provider, file, ofMcp, ofOther] as const,
  ),
)('%s at %s gets %s as: %s', (name, provider, file, ...expected) => {
  const [mediaType, data] = FILES[file];
  const deliveries = [true, false].map((isFromMcp) => {
    const delivery = chooseDelivery({ name, provider }, { mediaType, data, isFromMcp });
    return delivery.kind === 'note' ? delivery.omission : `${delivery.kind} ${delivery.mediaType}`;
  });
  expect(deliveries).toEqual(expected);
});
