// The verbs of `systole agent run`, by the kind of plugin that has them. `validate` only checks the parameters, of
// either kind.

export const AGENT_VERBS: readonly string[] = [
  ...["monitor", "start", "stop", "promote", "demote", "notify", "reload", "veto", "action", "preflight"],
  "paths",
  "validate",
];

export const DEVICE_VERBS: readonly string[] = ["power", "on", "off", "check", "list", "identity", "validate"];
