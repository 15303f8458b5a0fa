/** A model object that sends texts and files in Google's format. The project does not depend on Google's package. */
exports.googleModel = {
  specificationVersion: 'v3',
  provider: 'google.generative-ai',
  modelId: 'gemini-2.5-flash',
  supportedUrls: {},
  doStream: () => Promise.reject(new Error('This model does not stream')),
  async doGenerate({ prompt }) {
    const parts = prompt
      .at(-1)
      .content.map(({ text, mediaType, data }) =>
        text === undefined ? { inlineData: { mimeType: mediaType, data } } : { text },
      );
    const response = await fetch(`${process.env.CADRE_MODEL_URL}/models/gemini-2.5-flash:generateContent`, {
      method: 'POST',
      body: JSON.stringify({ contents: [{ role: 'user', parts }] }),
    });
    const { candidates } = await response.json();
    return {
      content: [{ type: 'text', text: candidates[0].content.parts[0].text }],
      finishReason: { unified: 'stop', raw: 'STOP' },
      usage: { inputTokens: { total: 10 }, outputTokens: { total: 2 } },
      warnings: [],
    };
  },
};
