// The queries of the plugins.

import { pluginInventory } from "../../client/plugins/inventory.ts";
import { closed } from "../../model/values/schema.ts";
import { defineQuery } from "./query.ts";

const none = closed({});

export const plugins = defineQuery(none, (cluster) => pluginInventory(cluster.connection));

/** Of the plugins in the lock. The node reads and evaluates each bundle again. */
export const pluginVerification = defineQuery(none, (cluster) => cluster.plugins.verify());
