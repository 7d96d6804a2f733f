// Error messages for IPMI failures.

import { AgentError } from "systole/sdk";
import type { Account } from "./account.ts";
import type { Command } from "./packet.ts";

const at = ({ address, port }: Account): string => `The BMC at ${address} port ${port}`;

export function timeoutError(account: Account, what?: string): AgentError {
  const next = "Check its address, the network, and that IPMI over LAN is enabled there.";
  return new AgentError(
    "generic",
    `${at(account)} ${what === undefined ? "does not answer" : `failed: ${what}`}. ${next}`,
  );
}

export function busyFault(account: Account, completion: number): AgentError {
  return new AgentError(
    "generic",
    `${at(account)} is busy or starting (code ${hex(completion)}). The request is retried later.`,
  );
}

function hex(code: number): string {
  return `0x${code.toString(16).padStart(2, "0")}`;
}

/** Status codes that refuse the algorithms. */
const NO_SUCH_SUITE: ReadonlySet<number> = new Set([0x04, 0x05, 0x06, 0x07, 0x10, 0x11]);

/** No cipher suite opened a session. `refusals`: the status of each suite that got a response, in order. */
export function openFault(account: Account, refusals: readonly number[]): AgentError {
  const { cipherSuite } = account;
  const other = refusals.findLast((status) => !NO_SUCH_SUITE.has(status));
  const next = "Enable one there, or set cipherSuite to one that it has.";
  if (other === undefined) {
    const which = cipherSuite === "auto" ? "neither cipher suite 17 nor 3" : `no cipher suite ${cipherSuite}`;
    return new AgentError("not-configured", `${at(account)} offers ${which}. ${next}`);
  }
  const { code, message } = loginFault(account, other);
  return new AgentError(code, `${message} Some BMCs also report this when the cipher suite is disabled.`);
}

/** Status codes of the login; IPMI 2.0 specification, table 13-15. */
export function loginFault(account: Account, status: number): AgentError {
  const { username, privilege } = account;
  switch (status) {
    case 0x01:
    case 0x0b:
      return new AgentError("generic", `${at(account)} has no free session. Close other sessions, or wait a minute.`);
    case 0x0d:
      return new AgentError(
        "not-configured",
        `${at(account)} has no user "${username}". Correct the parameter username.`,
      );
    case 0x0f:
      return new AgentError(
        "not-configured",
        `${at(account)} refuses the password of "${username}". Correct it (and bmcKey, if the BMC has one).`,
      );
    case 0x09:
    case 0x0a:
      return new AgentError(
        "not-configured",
        `The user "${username}" may not log in as ${privilege} at ${account.address}. Give it that privilege there${privilege === "administrator" ? ", or set privilege to operator" : ""}.`,
      );
    default:
      return new AgentError("generic", `${at(account)} refuses the login (status ${hex(status)}).`);
  }
}

/** Completion codes of a command; IPMI 2.0 specification, table 5-2 and those of the command. */
export function commandFault(account: Account, { command }: Command, completion: number): AgentError {
  // 0x3b is the command that sets the session's privilege.
  const isPrivilege = completion === 0xd4 || (command === 0x3b && [0x80, 0x81, 0x82].includes(completion));

  if (isPrivilege) return loginFault(account, 0x0a);
  const what = completion === 0xd5 ? "cannot do that in its present state" : "refuses the command";
  return new AgentError("generic", `${at(account)} ${what} (code ${hex(completion)}).`);
}
