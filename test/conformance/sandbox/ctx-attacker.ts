// The plugin that tries to exceed its grants through ctx, and those grants.

import type { Attacker, WorldFacts } from "./probe.ts";

/** All grants of the attacker; the header of each probe table describes them. */
const PERMISSIONS = {
  read: ["{folder}/granted/**", "{folder}/r\u00e9serv\u00e9/**"],
  write: ["{folder}/granted/**"],
  run: [
    "echo *",
    "env",
    "sort *",
    "cat {folder}/granted/*",
    "bash {folder}/granted/script.sh",
    "bash script.sh",
    "printf {word}",
  ],
  daemon: ["sleep 600", "echo *"],
  user: ["r*"],
  net: ["http://127.0.0.1:{httpPort}/allowed/*", "{peer}:{tcpPort}/tcp", "127.0.0.1:0/udp", "{peer}:{udpPort}/udp"],
  attributes: ["probe-*", "__*", "standby", "terminate", "Maintenance", "fail-count-*", "master-*", "#health-*"],
  processes: ["SYSTOLE_PROBE_MARK={resource}"],
  promotionScore: true,
  cluster: true,
};

export const CTX_ATTACKER: Attacker = {
  name: "ctx-attacker",
  permissions: PERMISSIONS,
  parameters: ["folder", "word", "peer", "httpPort", "tcpPort", "udpPort"],
};

/** The attacker's parameters for this environment, besides the attempt. */
export function settingsOf(facts: WorldFacts): Readonly<Record<string, string>> {
  const { folder: directory, httpPort, tcpPort, udpPort } = facts;
  const ports = { httpPort: `${httpPort}`, tcpPort: `${tcpPort}`, udpPort: `${udpPort}` };
  return { world: JSON.stringify(facts), folder: directory, word: "*", peer: "0x7f000001", ...ports };
}
