// Opens the control socket to booth's user as soon as the configuration uses tickets. booth is the ticket manager of
// multi-site clusters. It ignores a failed crm_ticket, so a refusal would go unnoticed.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import { configSection } from "../model/cib/sections.ts";
import type { NodeHost } from "../node/node-host.ts";
import { errorText } from "../os/errors.ts";
import { findUser, type User } from "../os/system-names.ts";
import type { ApiParams } from "../protocol/control/schema.ts";
import type { Caller } from "./access.ts";
import type { ApiServer } from "./server.ts";

/** booth's default `site-user`. */
const BOOTH_USER = "hacluster";

/**
 * booth's user, if the configuration uses tickets. It is looked up before the socket opens, so that a restarted node
 * never refuses booth.
 */
export async function boothAtStart(cib: Element): Promise<User | undefined> {
  return usesTickets(cib) ? await findUser(BOOTH_USER) : undefined;
}

/**
 * Admits booth once the configuration uses tickets. Its user is looked up at each change of the configuration, until it
 * exists. Returns a function that ends the watch.
 */
export function watchForBooth(
  host: Pick<NodeHost, "cib" | "events">,
  server: Pick<ApiServer, "admitBooth">,
  warn: (text: string) => void,
): () => void {
  let checked: Element | undefined;
  let isWatching = true;

  const admit = async (): Promise<void> => {
    const user = await findUser(BOOTH_USER);
    if (user === undefined || !isWatching) return;

    server.admitBooth(user);
    isWatching = false;
  };
  const changed = (): void => {
    const configuration = childNamed(host.cib, "configuration");
    if (!isWatching || configuration === checked) return;
    checked = configuration;
    if (!usesTickets(host.cib)) return;

    admit().catch((error: unknown) =>
      warn(
        `booth cannot change tickets as ${BOOTH_USER}: ${errorText(error)}. Set site-user=root in its configuration.`,
      ),
    );
  };

  const stopListening = host.events.listen({ changed });
  changed();
  return () => {
    isWatching = false;
    stopListening();
  };
}

/**
 * Marks a call by booth as that of an agent, by giving it a `resource`. Only then does its change run within the node.
 * From a separate process, its read-only user could not make it. booth is the only caller without the role `change`
 * that gets this far (access.ts).
 */
export function withBoothAsAgent(call: ApiParams<"cluster-tool">, { role }: Caller): ApiParams<"cluster-tool"> {
  return role === "change" ? call : { resource: Buffer.from("booth").toString("hex"), ...call };
}

function usesTickets(cib: Element): boolean {
  const hasBooth = (parent: Element | undefined): boolean =>
    parent?.children.some((child) =>
      child.name === "group" ? hasBooth(child) : child.attributes["type"] === "booth-site",
    ) === true;
  return (
    childNamed(configSection(cib, "constraints"), "rsc_ticket") !== undefined ||
    hasBooth(configSection(cib, "resources"))
  );
}
