import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { strToU8, zipSync } from 'fflate';
import { officeParts } from '../../../../src/util/files/office/office-parts';
import { encode } from 'iconv-lite';
import { rowsOfFile } from '../../../../src/features/batch/client/rows';
import type { ReadOptions } from '../../../../src/features/batch/client/rows/source';
import { makeWorkbook } from './make-workbook';
import { sourceOf, storeGiven } from '../../../../src/features/batch/client/given-rows';
import { batchId } from '../../../../src/features/batch/core/batch';
import { NO_STORE } from '../../../../src/storage/store-file';
import { TemporaryFolder } from '../../../support/temporary-folder';
import { legacyRowsOfFile } from '../../../../src/features/batch/client/earlier-ids/legacy-rows';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

async function rowsOf(name: string, content: string | Uint8Array, encoding?: string): Promise<unknown[]> {
  const path = join(folder.path, name);
  writeFileSync(path, content);
  const rows: unknown[] = [];
  for await (const row of (await rowsOfFile(path, { encoding })).rows) rows.push(row);
  return rows;
}

const ROWS = [
  { id: '1', name: 'Jürgen', note: 'a, b' },
  { id: '2', name: 'Zoë', note: '' },
];

test.each([
  ['commas', 'id,name,note\n1,Jürgen,"a, b"\n2,Zoë,\n'],
  ['semicolons and CRLF', 'id;name;note\r\n1;Jürgen;a, b\r\n2;Zoë;\r\n'],
  ['tabs', 'id\tname\tnote\n1\tJürgen\ta, b\n2\tZoë\t'],
  ['a byte-order mark', '\uFEFFid,name,note\n1,Jürgen,"a, b"\n2,Zoë,'],
  ['a title and empty rows', 'Customers,,\n,,\nid,name,note\n\n1,Jürgen,"a, b"\n,,\n2,Zoë,\n'],
  ['a Markdown fence', '```csv\nid,name,note\n1,Jürgen,"a, b"\n2,Zoë,\n```'],
  ['an empty column at the end', 'id,name,note,\n1,Jürgen,"a, b",\n2,Zoë,,\n'],
])('a table with %s gives the same rows', async (_what, text) => {
  expect(await rowsOf('rows.csv', text)).toEqual(ROWS);
});

test('a table in Windows-1252 or UTF-16 gives the same rows', async () => {
  const text = 'id;name;note\r\n1;Jürgen;a, b\r\n2;Zoë;\r\n';
  expect(await rowsOf('latin.csv', Buffer.from(text, 'latin1'), 'windows-1252')).toEqual(ROWS);
  expect(await rowsOf('wide.csv', Buffer.from(`\uFEFF${text}`, 'utf16le'))).toEqual(ROWS);
});

test.each([
  ['JSON Lines', 'rows.jsonl', `${ROWS.map((row) => JSON.stringify(row)).join('\n\n')}\n`],
  ['JSON Lines with CRLF', 'rows.ndjson', ROWS.map((row) => JSON.stringify(row)).join('\r\n')],
  ['a list', 'rows.json', JSON.stringify(ROWS, null, 2)],
])('%s gives the same rows', async (_what, name, text) => {
  expect(await rowsOf(name, text)).toEqual(ROWS);
});

test('each text file of a folder is a row', async () => {
  const path = join(folder.path, 'contracts');
  mkdirSync(join(path, 'old'), { recursive: true });
  writeFileSync(join(path, 'a.txt'), 'first');
  writeFileSync(join(path, 'old', 'b.md'), Buffer.from('zweiter für Jürgen', 'latin1'));
  const rows: unknown[] = [];
  for await (const row of (await rowsOfFile(path, { encoding: 'windows-1252' })).rows) rows.push(row);
  expect(rows).toEqual([
    { id: 'a.txt', text: 'first' },
    { id: 'old/b.md', text: 'zweiter für Jürgen' },
  ]);
});

test('a wrong line, a missing file and an unknown kind are refused with the reason', async () => {
  await expect(rowsOf('wrong.jsonl', '{"a":1}\n{"a":')).rejects.toThrow(
    /^Line 2 of .*wrong\.jsonl is not JSON/,
  );
  await expect(rowsOfFile(join(folder.path, 'none.csv'))).rejects.toThrow(
    /^Cannot read .*none\.csv: ENOENT$/,
  );
  await expect(rowsOf('rows.ods', 'PK')).rejects.toThrow(
    /Expected .* a file in JSON Lines .*got "rows\.ods"/,
  );
});

async function read(path: string, options: ReadOptions = {}) {
  const file = await rowsOfFile(path, options);
  const rows: unknown[] = [];
  for await (const row of file.rows) rows.push(row);
  return { ...file, rows, warnings: file.warnings?.().join('\n') };
}

const WORKBOOK = join(__dirname, 'fixtures', 'orders.xlsx');
const SHOWN_ROW = [' hidden="1"', ''] as const;
const EMPTY_CELL = ['<f>B4*2</f><v />', ''] as const;
const PADDED = ['formatCode="yyyy-mm-dd"', 'formatCode="000000"'] as const;

/** Returns the workbook with these replacements in its XML. It has a hidden row and a formula without a value. */
function editWorkbook(...edits: (readonly [string | RegExp, string])[]): Uint8Array {
  const parts = [...officeParts(readFileSync(WORKBOOK), 'orders.xlsx')].map(([path, xml]) => [
    path,
    strToU8(edits.reduce((text, [from, to]) => text.replace(from, to), xml)),
  ]);
  return zipSync(Object.fromEntries(parts));
}

function mergeCells(...ranges: string[]): readonly [string, string] {
  const cells = ranges.map((range) => `<mergeCell ref="${range}"/>`).join('');
  return ['</sheetData>', `</sheetData><mergeCells>${cells}</mergeCells>`];
}

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

test.each([
  ['a.tsv', 'id\ttext\n1\t"Express" took a week\n2\t5" nail', ['"Express" took a week', '5" nail']],
  ['a.csv', 'text\nLamp\nHello, you\nLate', ['Lamp', 'Hello, you', 'Late']],
  ['a.csv', 'text\nHello, you\nHi, there', ['Hello, you', 'Hi, there']],
  ['a.csv', 'text\n12,5\n13,5', ['12,5', '13,5']],
  ['a.tsv', 'text\na,b\nc,d', ['a,b', 'c,d']],
  ['a.csv', 'id,text\r\n1,"a\r\nb\nc\r""d"""\n2,e\r3,f', ['a\r\nb\nc\r"d"', 'e', 'f']],
  ['a.csv', 'id, text\n1, "a, b"\n2, c', ['a, b', 'c']],
  ['a.csv', 'sep=;\nid;text\n1;a,b,c', ['a,b,c']],
  ['a.csv', 'id;text\n1;a,b,c\n2;d,e,f', ['a,b,c', 'd,e,f']],
  ['a.csv', ',text\n0,Lamp\n1,Desk', ['Lamp', 'Desk']],
  ['a.csv', ',,text\na,b,Lamp\na,c,Desk', ['Lamp', 'Desk']],
  ['a.csv', 'id,text,,\n1,Lamp,,\n2,Desk,,', ['Lamp', 'Desk']],
  ['a.csv', 'text,amount\nTotal,1\nDesk,2', ['Total', 'Desk']],
  ['a.csv', 'text,amount\nTotal,1', ['Total']],
  ['a.csv', 'text,amount\na,40\nb,40\nc,80', ['a', 'b', 'c']],
  ['a.csv', 'text,amount\na,1\nb,2\nc,3\nd,6\ne,7', ['a', 'b', 'c', 'd', 'e']],
  ['a.csv', 'text,amount\na,1\nb,2\nc,-3\nd,0', ['a', 'b', 'c', 'd']],
  ['a.csv', 'text,amount\na,1\nTotal Wine,2\nSuma,4', ['a', 'Total Wine', 'Suma']],
  ['a.csv', 'text,amount\na,5\nTotal Wine,5', ['a', 'Total Wine']],
  ['a.csv', 'text,amount\nColgate,2\nColgate Total,3', ['Colgate', 'Colgate Total']],
  ['a.csv', 'text,kind,amount\na,total,1\nb,total,2\nc,total,4', ['a', 'b', 'c']],
  ['a.csv', ',text,urgent\n0,a,1\n1,b,0\n2,c,0\n3,d,1', ['a', 'b', 'c', 'd']],
  ['a.csv', 'id,text\n1,a\n2,sum\n3,c\n6,d', ['a', 'sum', 'c', 'd']],
  ['a.csv', 'text\na\ntotal\nb', ['a', 'total', 'b']],
  ['a.csv', 'text,note\na\nb', ['a', 'b']],
  ['a.csv', 'text,note\na,\nb,x\nc,', ['a', 'b', 'c']],
  ['a.csv', 'text,note\na,x\nb\n', ['a', 'b']],
  ['a.csv', 'id,text\n1,a,\n2,b,', ['a', 'b']],
  ['a.csv', 'Report\nExported:,2026-01-02\n\nid,text\n1,a\n2,b', ['a', 'b']],
  ['a.csv', 'id,text\n1,caf\uFFFD\n2,Jürgen', ['caf\uFFFD', 'Jürgen']],
  ['a.json', '[{"text":"],\\"{"},\n{"text":"b"}]', ['],"{', 'b']],
])('%s with %j keeps every text', async (name, content, texts) => {
  expect(await rowsOf(name, content)).toMatchObject(texts.map((text) => ({ text })));
});

test.each([
  ['a.csv', 'id,text\n1,a\n2,"Never\n3,b\n', /quote in line 3, column 2 .* never closed/],
  ['a.csv', 'id,text\n1,"Never\n2,b\n3,"c, d"\n', /quote in line 2, column 2 .* in line 4/],
  ['a.csv', 'id,text\n1,"a\nb"\n2,Thanks, but no\n', /Line 4 .* too many cells.* Column 3 is "but no"/],
  ['a.csv', 'id,text\n1,a,b\n2,c,d\n3,e,f', /Line 2 .* too many cells/],
  ['a.csv', 'id,text,note\n1,a,\n2,Thanks, but no,\n', /Line 3 .* too many cells/],
  ['a.csv', 'name,dollars,\nAda,40,\nBob,1,500', /Line 3 .* "500" in column 3, which has no name/],
  ['a.csv', 'name,dollars\nAda,40\nTotal,40', /Line 3 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,40\nTotal (USD),40', /Line 3 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,40\nTotal,40\n\nPrinted on Monday,', /Line 3 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,40\nTotal,', /Line 3 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,40\nGesamt:,41', /Line 3 .* label "Gesamt:".* --accept-line 3/],
  ['a.csv', 'name,dollars\nAda,4\nSubtotal,4\nBob,5\nSum,9\nCy,1', /Line 3 .* Other such lines: 5$/],
  ['a.csv', 'dollars,name\n40,Ada\n40,Total\n5,Bob', /Line 3 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,4\nBob,5\nMarch Total,9\nCy,1', /Line 4 .* label "March Total"/],
  ['a.csv', 'name,dollars\nAda,4\nTotal due,4', /Line 3 .* label "Total due"/],
  ['a.csv', 'name,euros\nA,3.33\nB,3.33\nC,3.33\nTOTAL EUR,10.00', /Line 5 .* label "TOTAL EUR"/],
  ['a.csv', 'ref,name,dollars\nR1,Ada,5\nR2,Bob,7\nMarch,Total,12', /Line 4 .* label "Total"/],
  ['a.csv', 'name,dollars\nAda,5\nAda Total,5\nBob,1\nBob,2\nBob Total,3', /Line 3 .* such lines: 6$/],
  ['a.csv', 'name,dollars\nTotal,9\nAda,4\nBob,5', /Line 2 .* looks like a total/],
  ['a.csv', 'name,dollars\nAda,0.1\nBob,0.2\nCy,0.4\n,0.7', /Line 5 .* sum of the column "dollars"/],
  ['a.csv', 'name;euros\nA;1.000 €\nB;2,50 €\nC;(1)\nAll;1.001,50 €\nPrinted;today', /Line 5 .* sum of/],
  ['a.csv', 'name,amount,currency\nAda,1,JPY\nBob,30', /Line 3 .* may be cut off/],
  ['a.csv', 'name,currency\nAda,JPY\nBob,JPY\nCy,', /Line 4 .* may be cut off/],
  ['a.csv', 'id,text, text\n1,a,b', /"text" occurs twice in line 1 .* columns 2 and 3/],
  ['a.json', '[{"a":1},\n{"a":2}', /Line 2 .* bracket is missing/],
  ['a.jsonl', '[1]\n[2]', /Line 2 .* follows the end/],
  ['a.xlsx', 'id,text', /Cannot read .* as a workbook/],
])('%s with %j is refused with the place', async (name, content, message) => {
  await expect(rowsOf(name, content)).rejects.toThrow(message);
});

test.each([
  ['Orders\nid,text\n1,a', /Line 1 \("Orders"\) .* above the header/],
  ['id,text\n1,a\nb\n2,c', /Line 3 .* fewer cells/],
  ['id,text\n1,a\nid,text\n2,c', /Line 3 .* repeated header/],
  ['id,text\n1,"Never\n2,b\n3,size 5"', /join the lines 2 to 4/],
  ['id,text,n\n1,"Never,1\n2,short\n3,size 5",2', /join the lines 2 to 4/],
  ['1,a\n2,b', /Line 1 .* read as the header/],
  ['id,text\n1,"a\nb"', /^$/],
])('the warnings for %j match %s', async (content, warning) => {
  writeFileSync(join(folder.path, 'a.csv'), content);
  expect((await read(join(folder.path, 'a.csv'))).warnings).toMatch(warning);
});

test('a legacy encoding must be stated, also late in a file, and mixed encodings are refused', async () => {
  const filler = `1,${'x'.repeat(999)}\r\n`.repeat(1200);
  const last = latin1('2,Jürgen Müller');
  const file = (header: string) => Buffer.concat([Buffer.from(header + filler), last]);
  await expect(rowsOf('a.csv', file('id,text\n'))).rejects.toThrow(
    /a\.csv is not valid UTF-8 in line 1202: .*--encoding windows-1252/,
  );
  expect((await rowsOf('a.csv', file('id,text\n'), 'windows-1252')).at(-1)).toEqual({
    id: '2',
    text: 'Jürgen Müller',
  });
  await expect(rowsOf('a.csv', file('id,größe\n'), 'windows-1252')).rejects.toThrow(
    /a\.csv is UTF-8 in line 1, not windows-1252: save all text as UTF-8/,
  );
});

test('an encoding is refused if the rows get whole files', async () => {
  const options = { rows: folder.path, fileField: 'scan', encoding: 'windows-1252' };
  await expect(sourceOf(options, NO_STORE)).rejects.toThrow('"scan" gets the files unchanged');
});

// 0.7.0 detected these encodings, and computed these ids.
test.each([
  ['Windows-1252', 'Jürgen zahlt 5 € für „Käse“', 'pay-65f1834a6ced'],
  ['Windows-1251', 'Кафе открывается в семь часов утра.', 'pay-8c52ad0aeb8d'],
  ['Shift-JIS', 'カフェは朝七時に開きます。', 'pay-b80c41c35776'],
  ['GBK', '起重机每六个月由外部工程师检查一次。', 'pay-06a6f613e8d7'],
  ['UTF-16LE', 'Jürgen zahlt 5 €', 'pay-560c75b5f40b'],
])('a batch of 0.7.0 in %s keeps its id with the option, and as UTF-8', async (encoding, text, id) => {
  const rows = join(folder.path, 'old.csv');
  for (const options of [{ encoding }, {}] as { encoding?: string }[]) {
    writeFileSync(rows, encode(`id;text\r\n1;${text}\r\n2;"a\r\nb"\r\n`, options.encoding ?? 'utf-8'));
    const given = await storeGiven(NO_STORE, await sourceOf({ rows, ...options }, NO_STORE));
    expect(batchId({ ...options, task: 'pay', ranges: given.rows.ranges })).toBe(id);
  }
});

test.each([
  [
    'quote.csv',
    () => `id,text\n0,"oops\n${`1,${'x'.repeat(99)}\n`.repeat(20_000)}`,
    /line 2, column 2 .* 1 MB/,
  ],
  ['line.jsonl', () => `{}\n{"a":"${'x '.repeat(4e6)}"}`, /Line 2 .* 1 MB/],
  ['deep.jsonl', () => `{}\n{"a":${'['.repeat(1e5)}${']'.repeat(1e5)}}`, /line 2 .* 500 levels/],
])('oversized %s is refused with the line and the limit', async (name, content, message) => {
  await expect(rowsOf(name, content())).rejects.toThrow(message);
});

test('a workbook keeps its values and errors, and unread parts are named', async () => {
  const path = join(folder.path, 'orders.xlsx');
  // The first row of the other sheet is hidden, which does not matter.
  writeFileSync(
    path,
    editWorkbook(SHOWN_ROW, EMPTY_CELL, [/<row r="1">(?!.*Orders)/, '<row r="1" hidden="1">']),
  );
  const { rows, warnings, decimals, place } = await read(path);
  expect(rows).toEqual([
    { text: 'Lamp\n red ', amount: '1.234', urgent: 'true', due: '2026-03-04' },
    { text: '007', amount: '#N/A', urgent: 'false', due: '2026-03-04T09:10:00' },
    { text: 'Sofa', amount: '', urgent: '', due: '09:30:00' },
  ]);
  expect([decimals?.(), place?.(1)]).toEqual([{ amount: '.' }, 'line 4']);
  expect(warnings).toMatch(/not "Lists"/);
});

test.each([
  ['hidden or filtered rows (5)', [EMPTY_CELL]],
  ['formulas without a value (B6)', [SHOWN_ROW]],
  ['merged cells B5:B6', [SHOWN_ROW, EMPTY_CELL, mergeCells('A1:D2', 'B5:B6')]],
  ['numbers whose leading zeros are only a format (D4)', [SHOWN_ROW, EMPTY_CELL, PADDED]],
])('a workbook with %s is refused', async (problem, edits) => {
  await expect(rowsOf('misread.xlsx', editWorkbook(...edits))).rejects.toThrow(problem);
});

test('an accepted line runs although it looks like a total', async () => {
  const path = folder.write('accepted.csv', 'name,dollars\nAda,1\nSum,2\nCy,3\nDi,6\n');
  await expect(read(path, { acceptLines: [3] })).rejects.toThrow('--accept-line 5');
  expect((await read(path, { acceptLines: [3, 5] })).rows).toHaveLength(4);
});

test('sheets with the same header are refused, unless one is selected', async () => {
  const path = join(folder.path, 'months.xlsx');
  const sheets = {
    May: [
      ['name', 'dollars'],
      ['Ada', '1'],
    ],
    Notes: [['Read this first']],
    Template: [['name', 'dollars']],
  };
  writeFileSync(path, makeWorkbook(sheets));
  expect((await read(path)).warnings).toMatch('not "Notes", "Template"');
  writeFileSync(
    path,
    makeWorkbook({ ...sheets, June: [['Payments'], [], ['Dollars', 'Name'], ['2', 'Bob']] }),
  );
  await expect(read(path)).rejects.toThrow(/sheets "May", "June" .* same header.* --sheet NAME/);
  expect(await read(path, { sheet: 'June' })).toMatchObject({ rows: [{ Name: 'Bob', Dollars: '2' }] });
  await expect(read(path, { sheet: 'July' })).rejects.toThrow(/"May", "Notes", "Template", "June".*July/);
  await expect(read(folder.write('a.csv', 'a'), { sheet: 'May' })).rejects.toThrow('in a workbook');
});

test.each([
  ['false', 14, 46_462, '2027-03-16'],
  ['1', 14, 45_000, '2027-03-16'],
  ['true', 14, 45_000, '2027-03-16'],
  ['true', 20, 0.5, '12:00:00'],
  ['false', '[h]:mm', 1.5625, '37:30:00'],
  ['true', '[hh]:mm;[Red]-[hh]:mm', -1.5625, '-37:30:00'],
  ['false', 46, 400, '9600:00:00'],
  ['false', '[mm]:ss', 0.0625, '01:30:00'],
  ['false', 'h:mm AM/PM', 1.5625, '37:30:00'],
  ['false', 'h:mm', 46_462.5, '2027-03-16T12:00:00'],
  ['false', 'yyyy-mm-dd h:mm', 100.5, '1900-04-09T12:00:00'],
  ['false', '0.0 &quot;hours&quot;', 1.5, '1.5'],
])('with date1904="%s", the format %s shows %d as %s', async (date1904, format, value, text) => {
  const workbook = makeWorkbook({ Times: [['value'], [value]] }, { date1904, format });
  expect(await rowsOf('times.xlsx', workbook)).toEqual([{ value: text }]);
});

test('merged titles, and merged cells without a value, lose nothing', async () => {
  const title = ['<row r="3">', '<row r="2"><c r="B2" t="str"><v>Draft</v></c></row><row r="3">'] as const;
  const emptyCell = ['<c r="C5" t="b"><v>0</v></c>', ''] as const;
  const workbook = editWorkbook(SHOWN_ROW, EMPTY_CELL, title, emptyCell, mergeCells('A1:A2', 'C5:C6'));
  expect(await rowsOf('titles.xlsx', workbook)).toHaveLength(3);
});

test('hidden folders and system files are not rows', async () => {
  const path = join(folder.path, 'vault');
  mkdirSync(join(path, '.obsidian'), { recursive: true });
  for (const name of ['.obsidian/app.json', 'Thumbs.db', '~$a.docx', 'a.md'])
    writeFileSync(join(path, name), 'a');
  expect((await read(path)).rows).toEqual([{ id: 'a.md', text: 'a' }]);
});

/** Reads twice in a child process, which has its own standard input and can load unpdf. */
function rowsInChild(path: string, input: string | Buffer = ''): unknown {
  const script = `(async () => {
    const { rowsOfFile } = require(process.argv[1]);
    for await (const row of (await rowsOfFile(process.argv[2])).rows) break;
    const rows = [];
    for await (const row of (await rowsOfFile(process.argv[2])).rows) rows.push(row);
    console.log(JSON.stringify(rows));
  })()`;
  const reader = join(__dirname, '..', '..', '..', '..', 'dist', 'features', 'batch', 'client', 'rows');
  return JSON.parse(
    execFileSync(process.execPath, ['-e', script, reader, path], { input, encoding: 'utf8' }),
  );
}

test('the format of standard input is detected', () => {
  expect(rowsInChild('-', '{"text":"piped"}\n')).toEqual([{ text: 'piped' }]);
  expect(rowsInChild('-', 'id;text\n1;piped\n')).toEqual([{ id: '1', text: 'piped' }]);
  expect(rowsInChild('-', Buffer.from(editWorkbook(SHOWN_ROW, EMPTY_CELL)))).toHaveLength(3);
});

test('PDF and DOCX files in a folder give their text', () => {
  const path = join(folder.path, 'leases');
  mkdirSync(path);
  for (const name of ['lease.docx', 'lease.pdf'])
    copyFileSync(join(__dirname, 'fixtures', name), join(path, name));
  expect(rowsInChild(path)).toEqual([
    { id: 'lease.docx', text: 'The rent is 900 a month.' },
    { id: 'lease.pdf', text: 'The lease ends in May.' },
  ]);
});

test('the legacy reader keeps the faults that the ids of old batches depend on', async () => {
  const path = join(folder.path, 'old.csv');
  writeFileSync(path, 'id,text\r\n1,"a\r\nb"\r\n2,Thanks, but no\r\n');
  const rows: unknown[] = [];
  for await (const row of (await legacyRowsOfFile(path))?.rows ?? []) rows.push(row);
  expect(rows).toEqual([
    { id: '1', text: 'a\nb' },
    { id: '2', text: 'Thanks' },
  ]);
});

test.each([
  ['windows-1252', 'Jürgen'],
  [undefined, 'J\ufffdrgen'],
])('the legacy reader with the encoding %s reads %s', async (encoding, text) => {
  const path = join(folder.path, 'old.csv');
  writeFileSync(path, latin1('id,text\r\n1,Jürgen\r\n'));
  const rows: unknown[] = [];
  for await (const row of (await legacyRowsOfFile(path, encoding))?.rows ?? []) rows.push(row);
  expect(rows).toEqual([{ id: '1', text }]);
});
