import { analysisSchema } from '../../../../../src/features/research/worker/agents/schemas';
import { removeTemporaryFolders, temporaryFolder } from '../documents/temporary-folder';
import { answer } from './answer';

afterAll(removeTemporaryFolders);

async function findings(question: string, files: Record<string, string>): Promise<string[]> {
  return (await answer(question, temporaryFolder(files))).analysis.findings.map(({ text }) => text);
}

describe('a label with its value', () => {
  it.each([
    ['receipt.txt', 'SUBTOTAL 84.00\nTOTAL    105.00\nReturns within 30 days', 'TOTAL 105.00'],
    ['receipt.txt', 'Rope 105.00\n\nTOTAL 105.00\n', 'TOTAL 105.00'],
    ['receipt.md', '**Customer:** Ada Berg\n**Total:** 105 euros\n', 'Total: 105 euros'],
    ['receipt.html', '<table><tr><td>Total<td>105.00<tr><td>VAT<td>21.00</table>', 'Total | 105.00'],
  ])('is quoted alone from %s: %j', async (file, text, expected) => {
    expect(await findings('What is the total of the receipt?', { [file]: text })).toEqual([expected]);
  });
});

describe('a question without spaces', () => {
  const files = {
    'zh.md': '渡轮每天早上七点出发。泊位的费用为每晚二十欧元。备份保留三十天。',
    'ja.md': 'フェリーは毎朝七時に出発します。切り替えには責任者の承認が必要です。',
    'th.md': 'เรือออกเวลาเจ็ดโมงเช้า\n\nอาหารกลางวันเริ่มตอนเที่ยง',
  };

  it.each([
    ['渡轮什么时候出发？', ['七点']],
    ['备份要保留多长时间？', ['三十天']],
    ['渡轮几点出发，泊位的费用是多少？', ['七点', '二十欧元']],
    ['フェリーはいつ出発しますか？', ['七時']],
    ['誰が切り替えを承認するのですか。', ['責任者']],
    ['เรือออกเมื่อไหร่', ['เจ็ดโมง']],
  ])('%s is answered', async (question, expected) => {
    expect(await findings(question, files)).toEqual(
      expected.map((text): unknown => expect.stringContaining(text)),
    );
  });
});

describe('a word that no document contains', () => {
  const files = { 'marina.md': '# Marina\n\nThe fee for a guest berth is 20 euros a night.' };

  it('is named with the closest passages, which are not findings', async () => {
    const { report, analysis } = await answer('What is the price of a guest berth?', temporaryFolder(files));
    expect(report).toContain(
      'no source mentions “price”. The closest passages:\n  - The fee for a guest berth',
    );
    expect(analysis.findings).toEqual([]);
    expect(analysisSchema.parse(analysis)).toEqual(analysis);
  });

  it('is also named if the other words give an answer', async () => {
    const docs = temporaryFolder({ ...files, 'lunch.md': 'Lunch is served at noon.' });
    const { report } = await answer('What is the winter fee for a guest berth?', docs);
    expect(report).toContain('`marina.md#L3`\n\nNo source mentions “winter”.');
  });

  it('gives no passages if most words are missing', async () => {
    expect((await answer('Which wine does a guest drink?', temporaryFolder(files))).cited).toEqual([]);
  });
});

describe('a document about the rare word of a question', () => {
  it.each([1, 8])('wins over documents with only the common words, with %d sections', async (sections) => {
    const files: Record<string, string> = {
      'a.md': '## Rules\n\nA sabbatical lasts up to six months after five years.\n\n'.repeat(sections),
    };
    for (const name of ['travel', 'laptops', 'training']) {
      files[`${name}.md`] =
        `# Company policy\n\nThe company policy covers requests for ${name}.\n\n# Other\n\nAsk at the front desk first.`;
    }
    const [first] = await findings('What is the company policy on sabbatical requests?', files);
    expect(first).toContain('A sabbatical lasts');
  });
});
