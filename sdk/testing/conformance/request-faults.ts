// Faults to inject into a request that are failures in every protocol. Statuses such as 404 or 409 are left out,
// because a protocol may use them as an answer.

import { AgentError } from "../../errors.ts";
import { type CapabilityCall, channelOf } from "./capability-call.ts";
import { COMMAND_FAULT, type Fault } from "./recorded-context.ts";

/** `did` completes "the request ...". */
export type DescribedFault = readonly [did: string, fault: Fault];

export function timeoutFault(): DescribedFault {
  return ["timed out", { error: new AgentError("generic", "The request timed out.", { systemCode: "ETIMEDOUT" }) }];
}

export function statusFault(code: number): DescribedFault {
  return [`answered with status ${code}`, { reply: { code, text: '{"error":"The request has failed."}' } }];
}

export function requestFaults(request: CapabilityCall): DescribedFault[] {
  if (channelOf(request) === "http") return [...[401, 429, 500, 503].map(statusFault), timeoutFault()];
  return channelOf(request) === "command" ? [["failed", COMMAND_FAULT], timeoutFault()] : [timeoutFault()];
}
