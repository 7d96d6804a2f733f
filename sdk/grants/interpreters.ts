// Recognises permissions that allow any command, for the text of an approval. It is a warning, not a proof: other programs can start commands too.

/** Programs that run the code or the command in their arguments or their input. */
const INTERPRETER =
  /^((ba|da|a|k|mk|z|c|tc|fi)?sh|busybox|(python|perl|ruby|php|lua|tclsh)[\d.]*|node(js)?|deno|bun|pwsh|expect|[gmn]?awk|env|xargs|sudo|doas|su|runuser|setpriv|nsenter|unshare|chroot|systemd-run|nohup|setsid|nice|ionice|timeout|flock)$/;

/** Whether an entry of `permissions` lets a plugin run code of its own choice. */
export function canRunAnything(kind: string, pattern: string): boolean {
  if (kind === "shell") return true;
  if (kind !== "run" && kind !== "daemon") return false;
  const [program = "", ...args] = pattern.trim().split(/\s+/);
  const name = program.split("/").at(-1) ?? "";
  // A star alone, or one in a directory of general programs.
  if (/^((\/usr)?(\/local)?\/s?bin\/)?\*+$/.test(program)) return true;
  if (!INTERPRETER.test(name)) return false;
  // The first word after the options says what is run: a fixed script, or whatever the plugin passes or writes to its input.
  const subject = args.find((word) => !word.startsWith("-") && !/^\d+[a-z]?$/.test(word));
  return (
    subject === undefined ||
    subject === "..." ||
    subject.startsWith("*") ||
    canRunAnything(kind, args.slice(args.indexOf(subject)).join(" "))
  );
}
