// Prevents line breaks within names such as `web-ip` or `--force`, in every view. A browser breaks a line after a
// hyphen and other punctuation, and no style prevents only that. So a hook in Preact wraps each such word in a box, a
// <span> that breaks only if it is wider than a line.

import { type ComponentChildren, Fragment, options } from "preact";

/** The elements in which text wraps. Others, such as `option` and those of SVG, cannot contain a box. */
const TEXT_ELEMENT = /^(?:a|bdi|code|dd|div|dt|h\d|label|legend|li|p|pre|span|strong|summary|td|th)$/;
/** A word with a sign at which it could break. Captures, so `split` returns these words at the odd positions. */
const BREAKABLE = /(?<!\S)([\p{L}\p{N}._':]*[^\s\p{L}\p{N}._':]\S+)/u;

/** Call once, before the first rendering. */
export function keepWordsWhole(): void {
  const next = options.vnode;
  options.vnode = (vnode) => {
    const { type, props } = vnode;
    const holdsText = type === Fragment || (typeof type === "string" && TEXT_ELEMENT.test(type));
    if (holdsText && !("data-words" in props)) props.children = withBoxes(props.children);
    next?.(vnode);
  };
}

function withBoxes(children: ComponentChildren): ComponentChildren {
  if (typeof children === "string") return boxed(children);
  if (!Array.isArray(children)) return children;

  // Adjacent texts are joined, because they form one item of a flex container. The others keep their positions.
  const joined: ComponentChildren[] = [...children];
  for (let at = 1; at < joined.length; at += 1) {
    const [previous, child] = [joined[at - 1], joined[at]];
    if (isText(previous) && isText(child)) joined.splice(at - 1, 2, null, `${previous}${child}`);
  }
  return joined.map(withBoxes);
}

function isText(child: ComponentChildren): child is string | number {
  return typeof child === "string" || typeof child === "number";
}

function boxed(text: string): ComponentChildren {
  if (!BREAKABLE.test(text)) return text;

  const parts = text.split(BREAKABLE).map((part, index) =>
    index % 2 === 0 ? (
      part
    ) : (
      <span key={index} data-words="one">
        {part}
      </span>
    ),
  );
  return <span data-words="many">{parts}</span>;
}
