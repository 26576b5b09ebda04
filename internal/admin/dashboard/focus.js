// Keeps the place of a keyboard user, whose focus would otherwise go back to the top of the page.

/** @param {Element} parent */
function controlsOf(parent) {
  const controls = /** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll("a, button"));
  return [...controls].filter(control => control.offsetParent !== null); // the others are hidden
}

/**
 * Returns a function that gives the focus back to the element that has it now. If that element is gone by then, as
 * "Unban" is once it has worked, the nearest link or button gets the focus.
 * @returns {() => void}
 */
export function rememberFocus() {
  const focused = document.activeElement;
  /** @type {{parent: Element, before: Element | null}[]} */
  const places = []; // from the inside out
  for (let child = focused; child?.parentElement; child = child.parentElement) {
    places.push({parent: child.parentElement, before: child.previousElementSibling});
  }

  function successor() {
    for (const {parent, before} of places) {
      const controls = controlsOf(parent);
      const passed = before?.isConnected ? controls.findLastIndex(control => before.contains(control)) : -1;
      if (controls.length > 0) return controls.at(passed + 1) ?? controls.at(-1);
    }
    return undefined;
  }

  return () => {
    if (focused === document.activeElement) return;
    const target = focused?.isConnected ? focused : successor();
    if (target instanceof HTMLElement) target.focus({preventScroll: true});
  };
}
