// Recognises the parameters that hold a command line or an environment. A password in one may have nothing that marks
// it, as in `-p x` or `DB_PW=x`, so read-only users do not see these values at all.

/** The last two groups are the hooks of notify scripts, and the names that common OCF agents use. */
const NAME =
  /^(?:arguments|environment|command|\w+Command|run-command|options|on(?:Master|Backup|Fault|Stop|Change)|cmdline_options|run_opts|run_cmd)$/;

export function isCommandLineName(name: string): boolean {
  return NAME.test(name);
}

export function isCommandLine(name: string, value: string): boolean {
  // The options of a container can set variables. Those of a mount have no dashes.
  return name === "options" ? value.trimStart().startsWith("-") : value !== "" && isCommandLineName(name);
}
