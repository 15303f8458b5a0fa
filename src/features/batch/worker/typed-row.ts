import type { Decimals } from '../core/batch';
import { isRecord } from '../../../core/values/json';
import type { DateOrders } from '../../../core/text/typed-date';
import type { Task } from '../../../activities/tasks/define-task';
import type { TableFormat } from '../client/given-rows';
import { refuseMisspeltField } from './check-fields';
import { cellValue, isDate, isNumeric } from './cell-value';
import { type Field, TaskFields } from './task-fields';

/** The reader's name for a column without a header. It must not make a strict schema refuse the row. */
const UNNAMED = /^column \d+$/;

/** Returns the input that the task gets from a row. Throws InputInvalid. */
export function readRowInput(
  task: Task,
  row: unknown,
  { fromTable, decimals, dateOrders }: TableFormat,
): unknown {
  if (fromTable) return typedRow(task, row, decimals, dateOrders);
  refuseMisspeltField(task, row);
  return row;
}

/**
 * Converts a row of a table to the field names and types of the task's input. Throws InputInvalid if a cell
 * does not have the type of its field, or has two meanings. `read` converts one cell.
 */
export function typedRow(
  task: Task,
  row: unknown,
  decimals: Decimals = {},
  dateOrders: DateOrders = {},
  read = cellValue,
): unknown {
  if (!isRecord(row)) return row;
  const taskFields = TaskFields.of(task);
  const fields = taskFields.match(Object.keys(row));
  return Object.fromEntries(
    Object.entries(row).flatMap(([name, cell]) => {
      const field = fields.get(name);
      if (field === undefined) return UNNAMED.test(name) && !taskFields.isOpen ? [] : [[name, cell]];
      if (typeof cell !== 'string') return [[field.name, cell]];
      const value = read(cell, {
        name,
        field,
        decimal: () => styleOf(name, decimals, fields, isNumeric),
        dateOrder: () => styleOf(name, dateOrders, fields, isDate),
      });
      return value === undefined ? [] : [[field.name, value]];
    }),
  );
}

/** Returns the cells that the task receives, with their types. Invalid cells stay texts. */
export function usedCells(
  task: Task,
  row: unknown,
  decimals?: Decimals,
  dateOrders?: DateOrders,
): { cells: Record<string, unknown>; isValid: boolean } {
  const { all, isOpen } = TaskFields.of(task);
  let isValid = true;
  const typed = typedRow(task, row, decimals, dateOrders, (cell, column) => {
    try {
      return cellValue(cell, column);
    } catch {
      isValid = false;
      return cell;
    }
  });
  const used = Object.entries(typed ?? {}).filter(([key]) => isOpen || all.some(({ name }) => name === key));
  return { cells: Object.fromEntries(used), isValid };
}

/** Returns the style of a column. If its cells show none, the other columns of its type decide. */
function styleOf<Style>(
  column: string,
  styles: Readonly<Record<string, Style>>,
  fields: ReadonlyMap<string, Field>,
  hasType: (field: Field) => boolean,
): Style | 'both' | undefined {
  if (Object.hasOwn(styles, column)) return styles[column];
  const others = [...fields].filter(([name, field]) => hasType(field) && Object.hasOwn(styles, name));
  const [style, second] = new Set(others.map(([name]) => styles[name]));
  return second === undefined ? style : 'both';
}
