// A fake node with fixed responses, for make-caches.ts. The sample commands connect to it, so that V8's code cache also
// covers the code that checks and prints responses.

import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { createInterface } from "node:readline";

const HELLO = { push: "hello", api: 1, cluster: "sample", node: "n1", pid: 1, startedEpochMs: 0, version: "0.1.0" };
const version = { adminEpoch: 0, epoch: 1, numUpdates: 0 };

const node = {
  id: "1",
  name: "n1",
  kind: "member",
  state: "online",
  version: "0.1.0",
  running: 1,
  attributes: {},
  standby: false,
  maintenance: false,
  coordinator: true,
  local: true,
};

const resource = {
  id: "web",
  kind: "primitive",
  agent: "ocf:systole:dummy",
  members: [],
  disabled: false,
  managed: true,
  maintenance: false,
  orphan: false,
  failed: false,
  activities: [{ node: "n1", role: "Started", failed: false, blocked: false }],
};

function element(name: string, attributes: object, ...children: readonly object[]): object {
  return { name, attributes, children };
}

/**
 * The response to each method of the control API. The samples stay valid, because the API only adds optional members.
 */
export const SAMPLE_RESULTS: Readonly<Record<string, object>> = {
  subscribe: { events: [{ epochMs: 0, kind: "operation", code: "start", text: "web runs on n1", severity: "info" }] },
  overview: {
    cluster: "sample",
    epochMs: 0,
    localNode: "n1",
    coordinator: "n1",
    version,
    maintenance: false,
    quorum: {
      quorate: true,
      primary: true,
      established: true,
      votes: 1,
      expectedVotes: 1,
      reason: "",
      acceptsLoss: false,
    },
    fencing: { enabled: false, devices: 0 },
    nodes: [node],
    resources: [resource],
    plugins: { confinement: "sandboxed", held: "", used: [{ plugin: "ocf:systole:dummy", state: "running" }] },
    failures: [],
    failedOperations: [],
    fencingHistory: [],
    events: [],
    inFlight: [],
    leftBehind: [],
    problems: [],
  },
  "cib-query": {
    version,
    element: element(
      "cib",
      {},
      element("configuration", {}, element("resources", {}, element("primitive", { id: "web" }))),
    ),
  },
};

const REFUSAL = { code: "not-found", message: "This is only a sample." };

export async function startSampleNode(socketPath: string): Promise<Server> {
  const server = createServer((socket) => {
    const send = (message: object): void => void socket.write(`${JSON.stringify(message)}\n`);
    send(HELLO);
    createInterface({ input: socket })
      .on("line", (line) => {
        const { id, method }: { readonly id: number; readonly method: string } = JSON.parse(line);
        const result = SAMPLE_RESULTS[method];
        send(result === undefined ? { id, error: REFUSAL } : { id, result });
      })
      .on("error", () => socket.destroy());
  });
  await once(server.listen(socketPath), "listening");
  return server;
}
