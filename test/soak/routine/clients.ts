// Continuous clients: one fetches a page over a new connection each time, and one writes to the database over a
// persistent connection.

import { Client } from "../../lab/client.ts";
import type { Cluster } from "../../lab/cluster.ts";
import { Session } from "../../lab/session.ts";
import { POSTGRESQL, VIRTUAL_IP } from "../databases/database.ts";
import { DATABASE_SERVICES, PAGE, WEB_IP, WEB_SERVICES } from "./stack.ts";

/** A request that takes longer counts as failed. A busy machine stalls for seconds. */
const TIMEOUT_MS = 15_000;
const PAUSE_MS = 50;

/** Prints one line for each URL on its input. */
const HTTP_CLIENT = `readline.createInterface(process.stdin).on("line", (url) =>
  http.get(url, { agent: false }, (response) => require("node:stream/consumers").text(response).then((body) => body.trim().split("\\n")[0], String).then(console.log))
    .on("error", (error) => console.log(error.code)))`;

export interface Workload {
  /** What it sends, in the plural. */
  readonly name: string;
  /** The services whose interruption it may notice, in the order of their starts. */
  readonly needs: readonly string[];
  readonly writer: Client;
  readonly session: Session;
}

export function startClients(cluster: Cluster): { readonly http: Workload; readonly sql: Workload } {
  const start = (command: readonly string[], request: typeof POSTGRESQL.write) => {
    const session = new Session([...cluster.enter("client"), ...command], TIMEOUT_MS);
    return { session, writer: new Client([session.channel(request)], { pauseMs: PAUSE_MS }) };
  };
  const fetchPage = async (session: Session) =>
    (await session.ask(`http://${WEB_IP}/page`, /./)) === PAGE ? PAGE : undefined;

  const http = start([process.execPath, "-e", HTTP_CLIENT], fetchPage);
  const sql = start(POSTGRESQL.client(VIRTUAL_IP, "application"), POSTGRESQL.write);
  return {
    http: { name: "HTTP requests", needs: WEB_SERVICES, ...http },
    sql: { name: "SQL writes", needs: DATABASE_SERVICES, ...sql },
  };
}
