// Connection settings of a PDU, and error messages for SNMP failures.

import { AgentError } from "systole/sdk";
import type { User } from "./security.ts";

export interface Access {
  readonly address: string;
  readonly port: number;
  /** For the first attempt; each retry waits longer. */
  readonly timeoutMs: number;
  /** The login: a user of SNMP version 3, or a community. */
  readonly as: User | { readonly version: "1" | "2c"; readonly community: string };
}

const at = ({ address, port }: Access): string => `The power switch at ${address} port ${port}`;

export function timeoutError(access: Access): AgentError {
  const login = "name" in access.as ? "its user and passwords" : "the community (a wrong one gets no response)";
  return new AgentError(
    "generic",
    `${at(access)} does not answer. Check its address, that SNMP is on there, and ${login}.`,
  );
}

/** Errors by usmStats counter: RFC 3414, 5. */
export function loginFault(access: Access, counter: number): AgentError {
  const name = "name" in access.as ? access.as.name : "";
  const misconfigurations: Readonly<Record<number, string>> = {
    1: `rejected the SNMP security level of "${name}". Set password and privacyPassword to match that user.`,
    3: `has no SNMP user "${name}". Correct the parameter username.`,
    5: `refuses the password of "${name}". Correct password or authProtocol.`,
    6: `cannot decrypt the requests of "${name}". Correct privacyPassword or privacyProtocol.`,
  };

  const problem = misconfigurations[counter];
  if (problem !== undefined) return new AgentError("not-configured", `${at(access)} ${problem}`);
  return new AgentError("generic", `${at(access)} refuses the message (usmStats ${counter}).`);
}

/** Error codes for missing write access: RFC 3416, 3. */
const MAY_NOT_WRITE: ReadonlySet<number> = new Set([2, 4, 6, 16, 17]);

export function refusal(access: Access, error: number, outlet: string): AgentError {
  if (!MAY_NOT_WRITE.has(error))
    return new AgentError("generic", `${at(access)} did not switch outlet ${outlet} (SNMP error ${error}).`);
  const who = "name" in access.as ? `the user "${access.as.name}"` : "the community";
  return new AgentError(
    "not-configured",
    `${at(access)} refuses to switch outlet ${outlet}. Give ${who} write access there.`,
  );
}
