/** English words that do not help to find an answer. */
const STOP_WORDS = new Set(
  `a able about above after again against all allow allowed allows almost also although always am an and another any anybody anyone anything
  are as at away back be became because become been before being below between both but by came can cannot come could
  did do does doing done down during each either else ever every everyone everything few for from further get gets
  getting give given go goes going got had happen happening happens has have having he her here hers him himself his
  how however i if in into is it its itself just know let like long made make makes making many may maybe me might mine
  more most much must my myself need needed needing needs neither never no nobody none nor not nothing now of off
  often on once one only or other others ought our ours ourselves out over own per permit permitted permits please possible put quite rather really s
  say says see seem seems shall she should show since so some somebody someone something soon still such take taken
  takes tell than that the their theirs them themselves then there these they thing things this those though through
  thus to together too toward under unless until up upon us use used useful uses using very via want wants was way
  ways we well were what whatever when whenever where whether which while who whoever whom whose why will with within
  without would yes yet you your yours yourself`
    .split(/\s+/)
    .filter((word) => word !== ''),
);

/** Particles and question words of Chinese, Japanese and Thai. The segmenter may return several as one word. */
const PARTICLES = `的 了 是 在 有 和 与 與 或 吗 嗎 呢 吧 我 你 们 們 这 這 那 个 個 由 要 能 会 會 可以 需要 应该 應該 请问 請問
  什么 什麼 为什么 為什麼 时候 時候 怎么 怎麼 怎样 怎樣 如何 是否 谁 誰 哪 哪里 哪裡 哪儿 哪些 几 幾 几点 幾點 多 多少 多久 多长 多長 何 何时 何時
  いくら いくつ ください ついて について どのくらい くらい ぐらい ません でしょう なければ できる
  อะไร ใคร ไหน ไหม เมื่อไร เมื่อไหร่ เมื่อ ไร ไหร่ เท่า อย่าง ทำไม กี่ ที่ ของ คือ เป็น และ หรือ มี ได้ จะ ต้อง ใน การ ครับ คะ`;
/** One or two hiragana are nearly always a particle or an inflection. */
const UNSPACED_STOP_WORD = new RegExp(
  `^(?:(?:${PARTICLES.split(/\s+/).join('|')}){1,3}|[誰何]?\\p{Script=Hiragana}{1,2})$`,
  'u',
);

/** Returns true for a stop word. `word` must be in lower case. */
export function isStopWord(word: string): boolean {
  return STOP_WORDS.has(word) || UNSPACED_STOP_WORD.test(word);
}
