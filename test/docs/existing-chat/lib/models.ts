export const MODELS = ['gpt-6-luna', 'gpt-6-sol'];

/** Returns the model that the browser has asked for, if the app offers it. */
export const pickModel = (asked: unknown) => MODELS.find((model) => model === asked) ?? MODELS[0];
