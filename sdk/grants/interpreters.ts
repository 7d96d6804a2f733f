// Detects permissions that allow arbitrary commands, for the approval prompt. This is a heuristic: other programs can
// start commands too.

/** Programs that execute code or commands from their arguments or input. */
const INTERPRETER =
  /^((ba|da|a|k|mk|z|c|tc|fi)?sh|busybox|(python|perl|ruby|php|lua|tclsh)[\d.]*|node(js)?|deno|bun|pwsh|expect|[gmn]?awk|env|xargs|sudo|doas|su|runuser|setpriv|nsenter|unshare|chroot|systemd-run|nohup|setsid|nice|ionice|timeout|flock)$/;

export function isInterpreter(name: string): boolean {
  return INTERPRETER.test(name);
}

/** Whether a permission of this kind, with this pattern, lets the plugin run arbitrary commands. */
export function canRunAnything(kind: string, pattern: string): boolean {
  if (kind === "shell") return true;
  if (kind !== "run" && kind !== "daemon") return false;
  const [program = "", ...args] = pattern.trim().split(/\s+/);
  const name = program.split("/").at(-1) ?? "";
  // The program is a bare wildcard, or a wildcard in a system bin directory.
  if (/^((\/usr)?(\/local)?\/s?bin\/)?\*+$/.test(program)) return true;
  if (!isInterpreter(name)) return false;
  // The first argument after the options and numbers says what the interpreter runs. The plugin controls it if it is
  // missing or a wildcard. Otherwise it is a fixed script or another command, as in `timeout 5 sh`, which is checked in
  // turn.
  const subject = args.find((word) => !word.startsWith("-") && !/^\d+[a-z]?$/.test(word));
  return (
    subject === undefined ||
    subject === "..." ||
    subject.startsWith("*") ||
    canRunAnything(kind, args.slice(args.indexOf(subject)).join(" "))
  );
}
