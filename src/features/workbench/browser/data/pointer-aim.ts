/**
 * Remembers the button at which the person has aimed the pointer. Lists change by themselves, so a click may hit another
 * button, whose text the person has not read. Only the pointer's events decide, so a slow machine changes nothing.
 */

/** A button's `data-subject`, or the button itself if it has none. */
type Target = string | HTMLButtonElement | undefined;

/** Distances in px up to which a pointer counts as resting. */
const MOUSE_TOLERANCE = 4;
const FINGER_TOLERANCE = 24;

/** The place to which the pointer has last moved, and the button that was there at that moment. */
let aim: { readonly x: number; readonly y: number; readonly target: Target } | undefined;

export function watchPointer(): void {
  // A finger reports no movement before it touches the screen.
  for (const type of ['pointermove', 'pointerdown'] as const) addEventListener(type, updateAim, true);
  // A person who scrolls brings the button to the pointer on purpose.
  addEventListener('wheel', () => (aim = undefined), { capture: true, passive: true });
}

/**
 * Classifies a click on a button. `moved`: the button came to a resting pointer, and its next click counts.
 * `repeated`: a further click of a double click.
 */
export function checkClick(event: MouseEvent, button: HTMLButtonElement): 'aimed' | 'moved' | 'repeated' {
  // Clicks by the keyboard have no count.
  if (event.detail === 0) return 'aimed';
  const target = readTarget(button);
  if (aim !== undefined && aim.target !== target) {
    aim = { ...aim, target };
    return 'moved';
  }
  return event.detail > 1 ? 'repeated' : 'aimed';
}

function updateAim({ clientX: x, clientY: y, pointerType }: PointerEvent): void {
  const tolerance = pointerType === 'touch' ? FINGER_TOLERANCE : MOUSE_TOLERANCE;
  if (aim !== undefined && Math.hypot(x - aim.x, y - aim.y) <= tolerance) return;
  aim = { x, y, target: readTarget(document.elementFromPoint(x, y)?.closest('button') ?? undefined) };
}

function readTarget(button: HTMLButtonElement | undefined): Target {
  return button?.dataset['subject'] ?? button;
}
