// The metadata of `ocf:pacemaker:remote`. The node implements this agent itself, so it needs no file, and ignores one
// of that name.

import type { AgentMetadata, AgentParameter } from "../../formats/agent-metadata.ts";
import { DEFAULT_REMOTE_PORT } from "../../model/cib/remote-nodes.ts";

const optional = { required: false, unique: false, reloadable: false, secret: false };

const PARAMETERS: readonly AgentParameter[] = [
  { ...optional, name: "server", type: "string", summary: "Address or host name of the machine; by default the id" },
  { ...optional, name: "addr", type: "string", summary: "Another name for server" },
  { ...optional, name: "port", type: "integer", default: `${DEFAULT_REMOTE_PORT}`, summary: "TCP port of its daemon" },
  {
    ...optional,
    name: "reconnect_interval",
    type: "time",
    default: "0",
    summary: "After the connection is lost, wait this long before each new attempt",
  },
];

export const REMOTE_METADATA: AgentMetadata = {
  summary: "The connection to a remote node, which has the name of this resource",
  standard: "1.1",
  parameters: PARAMETERS,
  actions: ["start", "stop", "monitor", "migrate_to", "migrate_from"].map((name) => ({
    name,
    timeout: name === "monitor" ? "5s" : "60s",
  })),
};
