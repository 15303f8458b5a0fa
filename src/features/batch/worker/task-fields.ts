import { CadreError } from '../../../core/errors/failures';
import { fileFieldOf } from '../../../core/values/file-field';
import { folded } from '../../../core/text/folded';
import { isRecord } from '../../../core/values/json';
import type { JsonSchema } from '../../../activities/schemas/json-schema';
import type { Task } from '../../../activities/tasks/define-task';
import { inputSchemaOf } from '../../../activities/tasks/input-schema';

/** A field of a task's input, with all alternatives of its schema. */
export interface Field {
  readonly name: string;
  /** JSON types. Empty if the field accepts any value. */
  readonly types: readonly string[];
  readonly formats: readonly unknown[];
  readonly choices: readonly string[];
  /** Values of `x-zod`: see {@link inputSchemaOf}. */
  readonly marks: readonly unknown[];
  /** True if the field accepts texts without a format or a list of choices. */
  readonly isText: boolean;
  /** True if the field takes one file or a list of files. */
  readonly isFile: boolean;
  readonly isRequired: boolean;
  readonly hasDefault: boolean;
}

const known = new WeakMap<Task, TaskFields>();

/** The fields of a task's input, and the columns that fill them. */
export class TaskFields {
  readonly all: readonly Field[];
  /** True if the task also receives columns that match no field. */
  readonly isOpen: boolean;
  /** True if the schema transforms a row first, so it may expect other names than those of its fields. */
  readonly isPreprocessed: boolean;
  private last: { readonly header: string; readonly fields: ReadonlyMap<string, Field> } | undefined;

  private constructor(root: JsonSchema) {
    const parts = partsOf(root, root);
    const objects = parts.filter(({ properties }) => isRecord(properties));
    const properties = objects.flatMap((one) => Object.entries(one['properties'] as JsonSchema));
    this.all = [...new Set(properties.map(([name]) => name))].map((name) => {
      const schemas = properties.flatMap(([other, schema]) => (other === name ? partsOf(schema, root) : []));
      const requires = ({ required }: JsonSchema): boolean =>
        Array.isArray(required) && required.includes(name);
      return fieldOf(name, schemas, 'allOf' in root ? objects.some(requires) : objects.every(requires));
    });
    this.isPreprocessed = root['x-zod'] === 'preprocess';
    this.isOpen =
      this.isPreprocessed || objects.length === 0 || objects.some((one) => one['additionalProperties']);
  }

  static of(task: Task): TaskFields {
    return known.getOrInsertComputed(task, () => new TaskFields(inputSchemaOf(task)));
  }

  /** Returns the fields by column. An exact name wins. Throws InputInvalid if two columns fit equally well. */
  match(columns: readonly string[]): ReadonlyMap<string, Field> {
    const header = JSON.stringify(columns);
    if (this.last?.header === header) return this.last.fields;
    const fields = new Map(
      this.all.filter(({ name }) => columns.includes(name)).map((field) => [field.name, field]),
    );
    for (const field of this.isPreprocessed ? [] : this.all) {
      if (columns.includes(field.name)) continue;
      const [column, other] = columns.filter((one) => !fields.has(one) && folded(one) === folded(field.name));
      if (other !== undefined) {
        throw new CadreError(
          'InputInvalid',
          `The two columns "${column}" and "${other}" both match the field "${field.name}": rename one of them`,
        );
      }
      if (column !== undefined) fields.set(column, field);
    }
    this.last = { header, fields };
    return fields;
  }
}

function fieldOf(name: string, schemas: readonly JsonSchema[], isRequired: boolean): Field {
  const values = (keyword: string): unknown[] => schemas.flatMap((schema) => schema[keyword] ?? []);
  const hasDefault = schemas.some((schema) => 'default' in schema);
  return {
    name,
    types: [
      ...values('type').map(String),
      ...values('enum').map((one) => (one === null ? 'null' : typeof one)),
    ],
    formats: values('format'),
    choices: [...values('enum'), ...values('const')].filter((one) => typeof one === 'string'),
    marks: values('x-zod'),
    isText: schemas.some(
      (one) =>
        [one['type']].flat().includes('string') && !('format' in one || 'enum' in one || 'const' in one),
    ),
    isFile: schemas.some((one) => fileFieldOf(one) !== undefined),
    isRequired: isRequired && !hasDefault,
    hasDefault,
  };
}

/** Returns a schema with those that it combines or refers to. */
function partsOf(schema: unknown, root: JsonSchema, seen = new Set<unknown>()): JsonSchema[] {
  if (!isRecord(schema) || seen.has(schema)) return [];
  seen.add(schema);
  const { $ref, anyOf, oneOf, allOf } = schema;
  const target =
    typeof $ref === 'string' &&
    $ref
      .split('/')
      .slice(1)
      .reduce<unknown>((at, key) => isRecord(at) && at[key], root);
  return [schema, ...[target, anyOf, oneOf, allOf].flat().flatMap((part) => partsOf(part, root, seen))];
}
