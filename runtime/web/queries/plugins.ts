// The queries of the plugins.

import * as Type from "typebox";
import { pluginInventory } from "../../client/plugins/inventory.ts";
import { defineQuery } from "./query.ts";

const none = Type.Object({}, { additionalProperties: false });

export const plugins = defineQuery(none, (cluster) => pluginInventory(cluster.connection));

/** Of the plugins in the lock. The node reads and evaluates each bundle again. */
export const pluginVerification = defineQuery(none, (cluster) => cluster.plugins.verify());
