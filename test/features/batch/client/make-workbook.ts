import { strToU8, zipSync } from 'fflate';

const RELATIONSHIPS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';

type Rows = readonly (readonly (string | number)[])[];

/** Returns an XLSX file. Its numbers have `format`, which is a code or the id of a built-in format. */
export function makeWorkbook(
  sheets: Readonly<Record<string, Rows>>,
  { date1904 = 'false', format = 0 }: { date1904?: string; format?: string | number } = {},
): Uint8Array {
  const names = Object.keys(sheets);
  const tags = names.map((name, at) => `<sheet name="${name}" sheetId="${at + 1}" r:id="s${at}"/>`);
  const links = names.map((_, at) => formatLink(`s${at}`, 'worksheet', `worksheets/${at}.xml`));
  const codes = typeof format === 'string' ? `<numFmt numFmtId="164" formatCode="${format}"/>` : '';
  const styles = `<xf numFmtId="0"/><xf numFmtId="${codes === '' ? format : 164}"/>`;
  const parts = [
    [
      'xl/workbook.xml',
      `<workbook xmlns:r="${RELATIONSHIPS}"><workbookPr date1904="${date1904}"/><sheets>${tags.join('')}</sheets></workbook>`,
    ],
    [
      'xl/_rels/workbook.xml.rels',
      `<Relationships>${links.join('')}${formatLink('styles', 'styles', 'styles.xml')}</Relationships>`,
    ],
    ['xl/styles.xml', `<styleSheet><numFmts>${codes}</numFmts><cellXfs>${styles}</cellXfs></styleSheet>`],
    ...Object.values(sheets).map((rows, at) => [`xl/worksheets/${at}.xml`, formatSheet(rows)]),
  ];
  return zipSync(Object.fromEntries(parts.map(([path = '', xml = '']) => [path, strToU8(xml)])));
}

function formatLink(id: string, type: string, target: string): string {
  return `<Relationship Id="${id}" Type="${RELATIONSHIPS}/${type}" Target="${target}"/>`;
}

function formatSheet(rows: Rows): string {
  const lines = rows.map((values, row) => {
    const cells = values.map((value, column) => {
      const type = typeof value === 'number' ? 's="1" t="n"' : 't="str"';
      return `<c r="${String.fromCodePoint(65 + column)}${row + 1}" ${type}><v>${value}</v></c>`;
    });
    return `<row r="${row + 1}">${cells.join('')}</row>`;
  });
  return `<worksheet><sheetData>${lines.join('')}</sheetData></worksheet>`;
}
