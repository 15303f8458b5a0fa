import { anthropic } from '@ai-sdk/anthropic';
import { openai } from '@ai-sdk/openai';
import { MODELS } from '../../../delegates/bill/workloads.js';

/** Returns the model of `anthropic` or `openai`. The providers read their addresses from the environment. */
export const createModel = (provider) => ({ anthropic, openai })[provider](MODELS[provider]);
