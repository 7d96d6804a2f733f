// The ClusterLabs fence agents that our devices can replace.

import type { AgentAdapter } from "../adapter.ts";
import { apcSnmp } from "./apc-snmp.ts";
import { ipmilan } from "./ipmilan.ts";
import { redfish } from "./redfish.ts";

export const ADAPTERS: readonly AgentAdapter[] = [ipmilan, apcSnmp, redfish];
