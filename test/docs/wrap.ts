// Wraps the prose of a Markdown page at the width of the source. Headings, tables, comments and code stay as they are.

export const PROSE_COLUMNS = 120;

const FENCE = /^\s*```/;
const NOT_PROSE = /^\s*(#+ |\||<|!\[|$)/;
/** The indentation of a paragraph's first line, with the marker of a list item or quotation. */
const PREFIX = /^\s*(?:[-*] |\d+\. |> )?/;
const LIST_ITEM = /^\s*(?:[-*]|\d+\.) /;
/** Code spans and links are never split, so that a search finds them. */
const WORD = /(?:``.+?``|`[^`]+`|\[[^\]]*\]\([^)\s]*\)|\S)+/g;
/** At the start of a line, such a word would begin another kind of block. */
const BLOCK_MARKER = /^(?:[-*+]$|\d+[.)]$|#+$|[>|<]|!\[|=+$)/;

function wordsOf(text: string): string[] {
  const words: string[] = [];
  for (const word of text.match(WORD) ?? [])
    words.push(words.length > 0 && BLOCK_MARKER.test(word) ? `${words.pop()} ${word}` : word);
  return words;
}

/** A paragraph keeps its line breaks unless a line is too long. */
function wrapParagraph(lines: readonly string[]): readonly string[] {
  if (lines.every((line) => line.length <= PROSE_COLUMNS)) return lines;

  const prefix = PREFIX.exec(lines[0] ?? "")?.[0] ?? "";
  const indentation = prefix.endsWith("> ") ? prefix : " ".repeat(prefix.length);
  const [first = "", ...rest] = wordsOf(lines.map((line) => line.replace(PREFIX, "")).join(" "));

  const wrapped = [prefix + first];
  for (const word of rest) {
    const fits = `${wrapped.at(-1)} ${word}`.length <= PROSE_COLUMNS;
    wrapped.push(fits ? `${wrapped.pop()} ${word}` : indentation + word);
  }
  return wrapped;
}

export function wrapProse(page: string): string {
  const output: string[] = [];
  const paragraph: string[] = [];
  const endParagraph = () => output.push(...wrapParagraph(paragraph.splice(0)));
  let isInCode = false;

  for (const line of page.split("\n")) {
    const isFence = FENCE.test(line);
    const isProse = !isInCode && !isFence && !NOT_PROSE.test(line);
    if (isFence) isInCode = !isInCode;

    if (!isProse || LIST_ITEM.test(line)) endParagraph();
    (isProse ? paragraph : output).push(line);
  }

  endParagraph();
  return output.join("\n");
}
