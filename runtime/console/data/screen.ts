// The size of the screen, for views that order their parts by it. CSS alone would leave the order of the keyboard
// behind.

import { signal } from "@preact/signals";

/** The width at which the style sheets change to one column. */
const narrow = matchMedia("(max-width: 820px)");

export const isNarrow = signal(narrow.matches);
narrow.addEventListener("change", ({ matches }) => {
  isNarrow.value = matches;
});
