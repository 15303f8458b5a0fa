/** Maps the names of models on Bedrock, Vertex, Azure, OpenRouter and the AI Gateway to the names that their makers use. */

export interface BaseModel {
  /** `provider/model` at the maker of the model. */
  readonly name: string;
  /** Price at the host divided by the maker's price. */
  readonly markup: number;
}

const CLOUDS = ['azure', 'bedrock', 'vertex'] as const;
export type Cloud = (typeof CLOUDS)[number];

/** First parts of the provider ids in the AI SDK packages of these hosts. */
const HOSTED =
  /^(amazon-bedrock|bedrock|bedrock-mantle|vertex|googleVertex|google-vertex|azure|openrouter|gateway)\/(.+)$/;
/** A model on Bedrock: an optional ARN and region, the maker, the model and an optional version. */
const BEDROCK = /^(?:arn:.*\/)?(?:([a-z-]+)\.)?(?:anthropic|openai)\.(.+?)(?:-v\d+(?::\d+)?)?$/;

const MAKERS: readonly (readonly [maker: string, models: RegExp])[] = [
  ['anthropic', /^claude-/],
  ['google', /^gemini-/],
  ['openai', /^(?:gpt-(?!oss)|o\d|text-embedding-(?:3|ada))/],
];

/** Returns the model behind `name` (`provider/model`). Returns `name` itself if it is not a known hosted model. */
export function baseModel(name: string): BaseModel {
  const [, host = '', id = ''] = HOSTED.exec(name) ?? [];
  const [, region, onBedrock] = (host.includes('bedrock') ? BEDROCK.exec(id) : null) ?? [];
  const model = (onBedrock ?? id.replace(/^(?:anthropic|google|openai)\//, '')).replace(/@.*/, '');
  const [maker] = MAKERS.find(([, models]) => models.test(model)) ?? [];
  if (maker === undefined) return { name, markup: 1 };
  // OpenRouter and the gateway write `claude-sonnet-4.5` for `claude-sonnet-4-5`.
  const spelled = maker === 'anthropic' ? model.replaceAll('.', '-') : model;
  return { name: `${maker}/${spelled}`, markup: markupOf(host, region, maker) };
}

/** Returns the cloud that serves `name` (`provider/model`), or undefined for any other provider. */
export function cloudOf(name: string): Cloud | undefined {
  const [, host = ''] = HOSTED.exec(name) ?? [];
  return CLOUDS.find((cloud) => host.toLowerCase().includes(cloud));
}

/** Returns the surcharge of Bedrock for requests that stay in one geographic area. */
function markupOf(host: string, region: string | undefined, maker: string): number {
  if (region === 'us-gov') return maker === 'openai' ? 1.35 : 1.2;
  const isRegional = region === undefined ? host === 'bedrock-mantle' : region !== 'global';
  return isRegional ? 1.1 : 1;
}
