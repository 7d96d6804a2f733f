// Continuous clients: one fetches a page over a new connection each time, and one writes to the database over a persistent connection.

import type { RecipeCluster } from "../../interop/recipe.ts";
import { POSTGRESQL, VIRTUAL_IP } from "../databases/kinds.ts";
import { Session } from "../databases/session.ts";
import { Writer } from "../databases/writer.ts";
import { DATABASE_SERVICES, PAGE, WEB_IP, WEB_SERVICES } from "./stack.ts";

/** A request that takes longer counts as failed. A busy machine stalls for seconds. */
const TIMEOUT_MS = 15_000;
const PAUSE_MS = 50;

/** Prints one line for each URL on its input. */
const HTTP_CLIENT = `readline.createInterface(process.stdin).on("line", (url) =>
  http.get(url, { agent: false }, (response) => require("node:stream/consumers").text(response).then((body) => body.trim().split("\\n")[0], String).then(console.log))
    .on("error", (error) => console.log(error.code)))`;

export interface Client {
  /** What it sends, in the plural. */
  readonly name: string;
  /** The services whose interruption it may notice. */
  readonly needs: readonly string[];
  readonly writer: Writer;
}

export function startClients({ enter }: RecipeCluster): { readonly http: Client; readonly sql: Client } {
  const session = (args: readonly string[]) => [new Session([...enter("client"), ...args], TIMEOUT_MS)];
  const write = async (one: Session) => (await one.ask(`http://${WEB_IP}/page`, /./)) === PAGE;
  const http = new Writer({ write }, session([process.execPath, "-e", HTTP_CLIENT]), PAUSE_MS);
  const sql = new Writer(POSTGRESQL, session(POSTGRESQL.client(VIRTUAL_IP, "application")), PAUSE_MS);
  return {
    http: { name: "HTTP requests", needs: WEB_SERVICES, writer: http },
    sql: { name: "SQL writes", needs: DATABASE_SERVICES, writer: sql },
  };
}
