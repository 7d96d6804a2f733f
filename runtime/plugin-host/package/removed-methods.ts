// Finds a call of a method that the SDK no longer has. The bundler checks no types, so such a call would fail only when
// it runs: perhaps in a stop, which gets the node fenced.

/** By the export that gives the object: each removed method, and its replacement. */
const REMOVED_METHODS = {
  SystemdUnit: {
    prepareStart: "start",
    prepareStop: "stop",
    prepareReload: "reload",
    release: "handBack",
    hasProcesses: "state",
    describeFailure: "state",
  },
  connectUdp: { ask: "request", tell: "send" },
};

/** Whether the code may mean a method of its own: it has the name in another place than a call. */
function mayDefine(code: string, method: string): boolean {
  // The argument of the removed `ask` has a member of the same name.
  if (method === "ask") return code.includes(".request(") || !/[{,]read[:(,}]/.test(code);
  return new RegExp(`(?<!\\.)\\b${method}\\b|\\.${method}=`).test(code);
}

/** A sentence on the first such call. `code` is the package's own code, without the SDK, comments and blanks. */
export function describeRemovedCall(code: string): string | undefined {
  for (const [owner, methods] of Object.entries(REMOVED_METHODS)) {
    if (!code.includes(owner)) continue;

    for (const [method, replacement] of Object.entries(methods)) {
      if (code.includes(`.${method}(`) && !mayDefine(code, method))
        return `it calls \`${method}\` of \`${owner}\`, which the SDK no longer has. Use \`${replacement}\`, and check the plugin's types with tsc.`;
    }
  }
  return undefined;
}
