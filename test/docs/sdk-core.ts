// The core of `systole/sdk`: the only names that the templates and the authors' pages use, each with its line in the
// reference.

export const CORE_NAMES: Readonly<Record<string, string>> = {
  defineDaemon: "Defines a resource agent from the command and the health check of a daemon.",
  defineResourceAgent: "Defines a resource agent from `monitor`, `start` and `stop`.",
  defineFenceDevice: "Defines a fence driver from `power` and `setPower`.",
  defineAlertSink: "Defines a recipient of alerts from `deliver`, `notify` or both.",
  defineArbiter: "Defines a tie-breaker for quorum from `read` and `replace`.",
  defineTransport: "Defines a network backend from `open`.",
  Type: "Builds the schema of the parameters.",
  Secret: "A parameter that is redacted everywhere.",
  Duration: "A parameter such as `20s`, which the plugin gets in milliseconds.",
  Words: "A parameter that is a list.",
  Static: "The type of a schema's values: `Static<typeof parameters>`.",
  Context: "The type of `ctx`, for a helper function: `Context<Static<typeof parameters>, typeof permissions>`.",
  AgentError: "An error whose code tells the cluster where to retry.",
  pollUntil: "Repeats a check until it is true.",
  checkTimeMs: "The timeout for a check that must end before the call does.",
  checkFile: "Checks in `preflight` that a file exists.",
  systemCalls: "Makes the system calls of `ctx.fs`, such as `freeBytes`, as a given user.",
  FailoverReport: "The replicas that could take over from a primary.",
  Power: 'A reading of a fence driver: "on", "off" or "unknown".',
  powerOfAll: "Combines the readings of a machine's outlets.",
  Connection: "A connection of `ctx.tcp` or `ctx.unix`.",
  Listener: "A listening socket of `ctx.tcp`.",
  Log: "The type of `ctx.log`.",
};
