// Parses a file of variables in /etc/default or /etc/sysconfig. Source of the syntax: systemd.exec(5), EnvironmentFile.

const ASSIGNMENT = /^\s*(?:export\s+)?([A-Za-z_]\w*)\s*=\s*/;
/**
 * A single-quoted part, a double-quoted part, an escaped character, or a plain one. A quote that does not end takes the
 * rest of the line.
 */
const PART = /'([^']*)'?|"((?:[^"\\]|\\.)*)"?|\\(.?)|(.)/gs;

function unquote(written: string): string {
  let value = "";
  // Blanks count only before a further part.
  let blanks = "";
  for (const [, single, double, escaped, plain] of written.matchAll(PART)) {
    if (plain === "#" && blanks !== "") break;
    if (plain !== undefined && /\s/.test(plain)) {
      blanks += plain;
      continue;
    }
    value += blanks + (single ?? double?.replace(/\\(["\\$`])/g, "$1") ?? escaped ?? plain ?? "");
    blanks = "";
  }
  return value;
}

/** The last assignment of a name wins. Other lines are ignored, and nothing is expanded. */
export function parseSysconfig(text: string): ReadonlyMap<string, string> {
  const lines = text
    .replace(/^[ \t]*[#;].*$/gm, "")
    .replace(/\\\r?\n/g, "")
    .split(/\r?\n/);

  const variables = new Map<string, string>();
  for (const line of lines) {
    const [start, name] = ASSIGNMENT.exec(line) ?? [];
    if (start !== undefined && name !== undefined) variables.set(name, unquote(line.slice(start.length)));
  }
  return variables;
}
