import { PageError } from './call';

/**
 * Throws InputInvalid and shows the field, if the dialog or `data-form` around `button` has a field that the browser cannot
 * read. The browser reports such a field as empty, for example a number field with `1-2`, or half a date.
 */
export function checkFields(button: HTMLButtonElement): void {
  const fields = button.closest('dialog, [data-form]')?.querySelectorAll('input') ?? [];
  const field = [...fields].find(({ validity }) => validity.badInput || validity.valueMissing);
  if (field === undefined) return;
  field.closest('details')?.setAttribute('open', '');
  field.reportValidity();
  const name = field.labels?.[0]?.firstChild?.textContent ?? '';
  const message = `The field "${name}" has no valid ${field.type}. Correct it, and try again.`;
  throw new PageError({ type: 'InputInvalid', message });
}
