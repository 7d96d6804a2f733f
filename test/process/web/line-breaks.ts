// Finds the words of a page that the browser has laid out on more than one line.

import type { Page } from "playwright-core";

/** A word may break if it needs more than this part of its card. Labels, icons and padding take the rest. */
const WIDEST_WORD_SHARE = 0.6;

export interface BrokenWord {
  /** With "|" at the first break. */
  readonly word: string;
  readonly place: string;
}

export function brokenWords(page: Page): Promise<BrokenWord[]> {
  return page.evaluate<BrokenWord[]>(`(() => {
    const found = [];
    const range = document.createRange();
    const boxesOf = (node, start, end) => {
      range.setStart(node, start);
      range.setEnd(node, end);
      return [...range.getClientRects()].filter(({ width }) => width > 0);
    };
    const isBroken = (boxes) => boxes.some(({ top }) => top >= boxes[0].top + boxes[0].height / 2);

    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    for (let node = texts.nextNode(); node !== null; node = texts.nextNode()) {
      const parent = node.parentElement;
      if (parent.closest(".visually-hidden") || !parent.checkVisibility()) continue;

      const room = (parent.closest(".card, dialog, main") ?? document.body).clientWidth * ${WIDEST_WORD_SHARE};
      for (const { 0: word, index } of node.data.matchAll(/\\S+/g)) {
        const boxes = boxesOf(node, index, index + word.length);
        if (!isBroken(boxes) || boxes.reduce((sum, { width }) => sum + width, 0) > room) continue;

        let kept = 1;
        while (!isBroken(boxesOf(node, index, index + kept + 1))) kept += 1;
        const place = parent.closest("[class]").className + " " + parent.localName;
        found.push({ word: word.slice(0, kept) + "|" + word.slice(kept), place });
      }
    }
    return found;
  })()`);
}
