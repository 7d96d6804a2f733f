// Compiles a command that needs a shell into a script. Values become shell variables, so the shell never parses one as
// syntax.

import { type Fragment, frame, invalidCommand, refuseBeforeValue, VALUE } from "./parse.ts";

/** The start of a here-document: its operator and its delimiter, which may be quoted. */
const HERE_DOCUMENT = /^<<(-?)[ \t]*((?:'[^']*'|"[^"]*"|\\.|[^\s;&|<>()])+)/;

/** Registers the next value, and returns the name of its variable. */
type NextVariable = () => string;

/** A reference to a variable that expands to exactly one field, whether it stands inside double quotes or not. */
function expand(variable: string): string {
  return `\${${variable}+"$${variable}"}`;
}

/** Rewrites source text from left to right. It tracks quoting only to choose the form of each variable reference. */
class Rewriter {
  #rest: string;
  #written = "";
  readonly #next: NextVariable;
  /** The closing characters of the constructs that are open, innermost last. */
  readonly #open: string[] = [];
  #hereDocuments: { readonly delimiter: string; readonly stripTabs: boolean }[] = [];

  constructor(source: string, next: NextVariable) {
    this.#rest = source;
    this.#next = next;
  }

  rewrite(): string {
    while (this.#rest !== "") this.#step();
    return this.#written;
  }

  /** Copies `text` from the source, with each value as `refer` writes it. */
  #copy(text: string, refer: (variable: string) => string = expand): void {
    this.#rest = this.#rest.slice(text.length);
    this.#written += text.replaceAll(VALUE, () => refer(this.#next()));
  }

  /** Copies text in which `\` and `$` are active. */
  #copyActive(text: string): void {
    for (const [pair] of text.matchAll(/\\[\s\S]|\$[$\0]/g)) if (pair[1] === VALUE) refuseBeforeValue(pair.charAt(0));
    this.#copy(text);
  }

  /**
   * Copies one token, and tracks the constructs that it opens or closes. `((` is pushed as two entries, one for each
   * `)`. The entry `))` marks arithmetic, in which `<<` is a shift and begins no here-document.
   */
  #step(): void {
    const innermost = this.#open.at(-1);
    const quoted = innermost === '"';
    if (!quoted && this.#copyLiteral()) return;

    const [token = ""] = /^(?:\\[\s\S]|\$[$\0]|\$?\(\(|\$\(|<<<|[\s\S])/.exec(this.#rest) ?? [];
    if (token === innermost) this.#open.pop();
    else if (token === '"' || token === "`") this.#open.push(token);
    else if (token === "$((" || (token === "((" && !quoted)) this.#open.push(")", "))");
    else if (token === ")" && innermost === "))") this.#open.pop();
    else if (token === "$(" || (token === "(" && !quoted)) this.#open.push(")");

    this.#copyActive(token);
    if (token === "\n" && !quoted) this.#copyHereDocuments();
  }

  /** Copies a string in single quotes, a comment or the start of a here-document. False if none begins here. */
  #copyLiteral(): boolean {
    const [single] = /^'[^']*'/.exec(this.#rest) ?? [];
    const [ansi] = /^\$'(?:[^'\\]|\\[\s\S])*'/.exec(this.#rest) ?? [];
    const [comment] = (/(?:^|(?<!\\)[\s;&|(])$/.test(this.#written.slice(-2)) && /^#.*/.exec(this.#rest)) || [];
    const here = this.#open.includes("))") ? null : HERE_DOCUMENT.exec(this.#rest);

    if (single !== undefined) this.#copy(single, (variable) => `'"$${variable}"'`);
    else if (ansi !== undefined) {
      if (ansi.replaceAll("\\\\", "").includes(`\\${VALUE}`)) refuseBeforeValue("\\");
      this.#copy(ansi, (variable) => `'"$${variable}"$'`);
    } else if (comment !== undefined) this.#copy(comment);
    else if (here !== null) {
      const [start, dash, delimiter = ""] = here;
      if (delimiter.includes(VALUE)) throw invalidCommand("the delimiter of a here-document cannot be interpolated");
      this.#hereDocuments.push({ delimiter, stripTabs: dash === "-" });
      this.#copy(start);
    } else return false;
    return true;
  }

  #copyHereDocuments(): void {
    for (const { delimiter, stripTabs } of this.#hereDocuments) {
      const end = delimiter.replace(/['"\\]/g, "");
      const lines = this.#rest.split("\n");
      const last = lines.findIndex((line) => (stripTabs ? line.replace(/^\t+/, "") : line) === end);
      const body =
        last === -1 ? this.#rest : `${lines.slice(0, last + 1).join("\n")}${last + 1 < lines.length ? "\n" : ""}`;
      if (end !== delimiter && body.includes(VALUE))
        throw invalidCommand("a here-document with a quoted delimiter cannot contain a value. Use the option `input`");
      this.#copyActive(body);
    }
    this.#hereDocuments = [];
  }
}

/** The script for a command, in the syntax common to bash and sh. */
export function toScript(fragments: readonly Fragment[]): string {
  const { source, values } = frame(fragments);
  const name = (index: number): string => `__value${index + 1}`;
  let used = 0;
  const body = new Rewriter(source, () => name(used++)).rewrite();
  return values.map((value, index) => `${name(index)}='${value.replaceAll("'", "'\\''")}'; `).join("") + body;
}
