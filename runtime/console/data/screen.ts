// Tells whether the screen is narrow, for views that then reorder their parts. Reordering them by CSS alone would not
// change the order of the keyboard focus.

import { signal } from "@preact/signals";

/** The width at which the style sheets change to one column. */
const narrow = matchMedia("(max-width: 820px)");

export const isNarrow = signal(narrow.matches);
narrow.addEventListener("change", ({ matches }) => {
  isNarrow.value = matches;
});
